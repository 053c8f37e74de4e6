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
	probes := probeEach(l.setup.Options.Address, func(name string) []Probe { return l.probeName(ctx, WithPort(name)) })
	slices.SortFunc(probes, func(a, b Probe) int { return strings.Compare(a.Address, b.Address) })
	return probes
}

// probeName tries the ways to an entry of parent.address. One that works is enough.
func (l *Leaf) probeName(ctx context.Context, name string) []Probe {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	working := make(chan []Probe, 1)
	all := probeEach(l.setup.Options.ways(&l.names, name), func(find func(context.Context) outcome) []Probe {
		o := find(ctx)
		if o.err != nil {
			return []Probe{{Address: name, Err: errors.Unwrap(o.err)}}
		}
		probes := probeEach(o.found, func(t target) []Probe { return []Probe{l.probe(ctx, t)} })
		if slices.ContainsFunc(probes, func(p Probe) bool { return p.Err == nil }) {
			select {
			case working <- probes:
				cancel()
			default:
			}
		}
		return probes
	})
	if len(working) > 0 {
		return <-working
	}
	return all
}

func (l *Leaf) probe(ctx context.Context, t target) Probe {
	o, err := l.dial(ctx, l.setup.Options, t, false)
	if err != nil {
		return Probe{Address: t.String(), Err: err}
	}
	o.socket.Close()
	return Probe{Address: t.String(), Name: o.welcome.Name, Good: o.welcome.Place.Good}
}

// probeEach probes all items side by side.
func probeEach[T any](items []T, probe func(T) []Probe) []Probe {
	var wg sync.WaitGroup
	probes := make([][]Probe, len(items))
	for i, item := range items {
		wg.Go(func() { probes[i] = probe(item) })
	}
	wg.Wait()
	return slices.Concat(probes...)
}
