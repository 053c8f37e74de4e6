package filter

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

const (
	mostDoubts = 64
	doubtLasts = time.Minute // a rollout asks within seconds, and a doubt keeps its record in memory
)

// doubts are the failures of which nobody knows yet whether the former version would have had
// them. If there are too many, the first ones stand for all.
type doubts[Call any] struct {
	rechecking sync.Mutex // held during a recheck; protects the two fields below
	fresh      uint64     // failures that the former version would not have had
	overran    bool       // the former version has run out of time too, so it would have kept others waiting

	mu     sync.Mutex // protects the fields below
	calls  map[doubted]*doubt[Call]
	failed uint64 // also those for which calls had no room
	busy   uint64 // requests that the guest never saw
}

type doubted struct {
	subject registry.Key
	key     key
}

type doubt[Call any] struct {
	call  Call
	count uint64
	last  time.Time
}

// doubt keeps a failure for a recheck.
func (g *generation) doubt(q *question, f *guest.Failure) {
	if f.Kind == "busy" {
		g.doubts.noteBusy()
		return
	}
	g.doubts.note(doubted{q.subject(), q.key}, func() *failedCall { return g.failedCall(q.attrs, q.rec, q.sel, q.doc) })
}

func (d *doubts[Call]) noteBusy() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.busy++
}

// note counts a failure, and keeps its call if that is new and there is room.
func (d *doubts[Call]) note(id doubted, call func() Call) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failed++
	if d.calls == nil {
		d.calls = map[doubted]*doubt[Call]{}
	}
	if d.calls[id] == nil && len(d.calls) < mostDoubts {
		d.calls[id] = &doubt[Call]{call: call()}
	}
	if one := d.calls[id]; one != nil {
		one.count, one.last = one.count+1, time.Now()
	}
}

func (d *doubts[Call]) forget() {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.calls, func(_ doubted, one *doubt[Call]) bool { return time.Since(one.last) > doubtLasts })
}

// Recheck repeats the calls that a filter has failed since the last recheck, with the former
// version that some options stand for. It returns how many of all failures of the running
// version the former one would not have had.
func (c *Chain) Recheck(ctx context.Context, o Options, m *guest.Module) (uint64, error) {
	runs := *c.runs.Load()
	at := slices.IndexFunc(runs, func(f *Filter) bool { return f.name == o.Name })
	if at < 0 {
		return 0, registry.ErrNotFound
	}
	if h := runs[at].handler.Load(); h != nil {
		return h.recheck(ctx, &o, m)
	}
	g := runs[at].current.Load()
	if g == nil {
		return 0, errClosed
	}
	o.Pool = 1
	former, err := newGeneration(&o, m, c.logger, &guest.Stats{})
	if err != nil {
		return 0, err
	}
	defer former.close()
	ctx, cancel := context.WithTimeout(ctx, guest.TrialTime/2)
	defer cancel()
	p := probe{gen: former}
	defer p.close()
	return g.doubts.settle(ctx, func(c *failedCall) error { return p.call(c.repeat) }), nil
}

// errUnknown says that a call cannot be repeated, so the others stand for it.
var errUnknown = errors.New("the call cannot be repeated")

// settle repeats calls until ctx ends, and returns the new value of d.fresh.
func (d *doubts[Call]) settle(ctx context.Context, repeat func(Call) error) uint64 {
	d.rechecking.Lock()
	defer d.rechecking.Unlock()
	d.mu.Lock()
	calls, failed, busy := d.calls, d.failed, d.busy
	d.calls, d.failed, d.busy = nil, 0, 0
	d.mu.Unlock()
	var repeated, answered uint64
	for _, one := range calls {
		err := repeat(one.call)
		if errors.Is(err, errUnknown) {
			continue
		}
		if repeated += one.count; err == nil {
			answered += one.count
		}
		if d.overran = d.overran || isOverrun(err); ctx.Err() != nil {
			break
		}
	}
	if repeated > 0 {
		failed = failed * answered / repeated
	}
	if d.fresh += failed; !d.overran {
		d.fresh += busy
	}
	return d.fresh
}

// repeat makes the call in an instance of any version.
func (c *failedCall) repeat(i *instance) (err error) {
	if c.document != nil {
		_, err = i.probeRewrite(c.rec, c.document, &c.request)
		return err
	}
	_, err = i.probe(c.rec, &registry.Selection{All: c.sel.All, Picks: slices.Clone(c.sel.Picks)}, &c.request)
	return err
}
