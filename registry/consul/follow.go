package consul

import (
	"context"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/edgecache/edgecache/registry"
)

// recheck is how long the query blocks for a service that cannot be read. If a
// token gets its rights back, that does not wake the query, and neither does an
// answer of a cache in between that becomes stale or fresh.
const recheck = 10 * time.Second

// A sighting is an event with the evidence of the answer that brought it.
type sighting struct {
	event    registry.Event
	evidence registry.Evidence
}

// A follower runs the blocking queries for one name.
type follower struct {
	s       *Source
	name    string
	known   registry.Revision // of the last answer
	present bool              // the receiver was last told that the service exists
	err     error             // why the last answer cannot be read
	nodes   []string          // the nodes of the last instances
	past    history
	rests   registry.Evidence // of the last answer
	cached  bool              // a cache in between gave it
	events  chan<- sighting
	limit   *rate.Limiter
}

func (f *follower) run(ctx context.Context) error {
	err := f.list(ctx)
	for err == nil {
		err = f.next(ctx)
	}
	return err // the error of the context or of Consul, or errReset
}

// list sends the present state, and then the mark that it is complete. If the
// service is missing after a reset, that is never deliberate, because the whole
// catalog may be lost.
func (f *follower) list(ctx context.Context) error {
	a, rec, err := f.ask(ctx, false)
	if err != nil && !nameOnly(err) {
		return err
	}
	f.past = history{}
	switch {
	case rec != nil || err != nil:
		err = f.show(ctx, a, rec, err)
	case f.present:
		err = f.gone(ctx, a, false)
	default:
		f.take(a, nil)
	}
	if err != nil {
		return err
	}
	return f.send(ctx, registry.Event{Kind: registry.EventSynced})
}

// next waits for one answer, and sends what it means.
func (f *follower) next(ctx context.Context) error {
	a, rec, err := f.ask(ctx, true)
	if err != nil && !nameOnly(err) {
		return err
	}
	if a.rev.Epoch != f.known.Epoch {
		return errReset
	}
	switch {
	case err != nil: // sent with every answer, for as long as the name is in doubt
		return f.show(ctx, a, nil, err)
	case rec == nil && f.present:
		return f.vanished(ctx, a)
	case rec == nil || a.rev.Token == f.known.Token && f.present && f.err == nil:
		f.take(a, nil)
		return f.send(ctx, registry.Event{Kind: registry.EventAlive, Name: f.name})
	}
	return f.show(ctx, a, rec, nil)
}

// show sends the service, or why it cannot be read.
func (f *follower) show(ctx context.Context, a *answer, rec *registry.Record, err error) error {
	f.take(a, err)
	f.present = true
	if err != nil {
		return f.send(ctx, registry.Event{Kind: registry.EventUnreadable, Name: f.name, Err: err})
	}
	if len(rec.Instances) > 0 {
		f.nodes = f.nodes[:0]
		for i := range rec.Instances {
			f.nodes = append(f.nodes, rec.Instances[i].Node)
		}
		slices.Sort(f.nodes)
		f.nodes = slices.Compact(f.nodes)
	}
	return f.send(ctx, registry.Event{Kind: registry.EventUpsert, Name: f.name, Record: rec})
}

func (f *follower) gone(ctx context.Context, a *answer, meant bool) error {
	f.take(a, nil)
	f.present = false
	return f.send(ctx, registry.Event{Kind: registry.EventDelete, Name: f.name, Revision: a.rev, Deliberate: meant})
}

// take notes the last answer.
func (f *follower) take(a *answer, err error) {
	f.known, f.err, f.rests, f.cached = a.rev, err, a.evidence, a.cached || a.evidence.Relayed
	f.past.add(a.rev.Order, time.Now())
}

// ask returns the next answer with its record, which is nil if there is no such
// service. If only this name cannot be read, ask returns the error together
// with the answer.
func (f *follower) ask(ctx context.Context, block bool) (*answer, *registry.Record, error) {
	if err := f.limit.Wait(ctx); err != nil {
		return nil, nil, err
	}
	r := f.s.healthRead(f.name, f.known)
	r.watch, r.block = true, block
	if f.err != nil || f.cached {
		r.wait = recheck
	}
	a, err := f.s.ask(ctx, r)
	if err != nil {
		return nil, nil, err
	}
	// A service that no instance with the tags has is answered with [], just as a
	// hidden one is.
	if f.err != nil && a.rev == f.known && len(f.s.options.Tags) == 0 {
		return a, nil, f.err
	}
	rec, err := f.s.settle(ctx, r, a)
	return a, rec, err
}

func (f *follower) send(ctx context.Context, e registry.Event) error {
	select {
	case f.events <- sighting{e, f.rests}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
