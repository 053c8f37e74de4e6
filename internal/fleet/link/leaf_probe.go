package link

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
)

// A Probe is what one address of a parent has said.
type Probe struct {
	Address, Name string
	Good          bool  // it is synced, and does not stop
	Err           error // why it does not take the leaf; advice follows after a semicolon
}

// Probe greets each address once, and opens no stream. It changes nothing on the disk,
// and needs no call of Open.
func (l *Leaf) Probe(ctx context.Context) []Probe {
	var (
		mu     sync.Mutex // protects probes
		probes []Probe
		wg     sync.WaitGroup
	)
	note := func(p Probe) {
		mu.Lock()
		defer mu.Unlock()
		probes = append(probes, p)
	}
	greet := func(t target) {
		o, err := l.dial(ctx, l.setup.Options, t)
		if err != nil {
			note(Probe{Address: t.String(), Err: err})
			return
		}
		o.socket.Close()
		note(Probe{Address: t.String(), Name: o.welcome.Name, Good: o.welcome.Place.Good})
	}
	for _, name := range l.setup.Options.Address {
		wg.Go(func() {
			o := resolve(ctx, WithPort(name))
			if o.err != nil {
				note(Probe{Address: name, Err: errors.Unwrap(o.err)})
			}
			for _, t := range o.found {
				wg.Go(func() { greet(t) })
			}
		})
	}
	wg.Wait()
	slices.SortFunc(probes, func(a, b Probe) int { return strings.Compare(a.Address, b.Address) })
	return probes
}
