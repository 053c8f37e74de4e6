package consul

import (
	"cmp"
	"context"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

// recheck is how long the query blocks for a service that cannot be read. If a
// token gets its rights back, that does not wake the query, and neither does an
// answer of a cache in between that becomes stale or fresh.
const recheck = 10 * time.Second

// rereadEvery is the longest time for which a follower relies on the dump alone. The dump
// lacks the locality of nodes, and the order that Options.Near gives.
const rereadEvery = 5 * time.Minute

// A sighting is an event with the evidence of the answer that brought it.
type sighting struct {
	event    registry.Event
	evidence registry.Evidence
}

// A follower follows one name: with blocking queries of its own, or through the dump if
// these would have to take turns.
type follower struct {
	s       *Source
	name    string
	known   registry.Revision // of the last answer
	order   uint64            // known.Order or, if a download gave that answer, its index
	present bool              // the receiver was last told that the service exists
	err     error             // why the last answer cannot be read
	nodes   []string          // the nodes of the last instances
	past    history
	rests   registry.Evidence // of the last answer
	cached  bool              // a cache in between gave it
	events  chan<- sighting
	limit   *rate.Limiter

	digest uint64     // of the last answer
	heard  time.Time  // when that answer came, or the dump last confirmed it
	dump   *dumpWatch // nil: the follower does not use the dump
	blocks bool       // it runs queries of its own
	alone  time.Time  // until then it does not believe the dump
}

func (f *follower) run(ctx context.Context) error {
	defer f.setBlocking(false)
	defer f.leaveDump()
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
	epoch := f.s.epoch.Load()
	a, rec, err := f.first(ctx)
	if err != nil && !nameOnly(err) {
		return err
	}
	if a.rev.Epoch != epoch { // the round ends, and the next would send the state again
		return errReset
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
	a, rec, err := f.await(ctx)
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

// await returns the next answer, like ask, when the service may have changed or when it is
// time for a sign of life.
func (f *follower) await(ctx context.Context) (*answer, *registry.Record, error) {
	credible := f.err == nil && !f.cached && time.Now().After(f.alone)
	if !credible || !f.s.outnumbered() {
		f.leaveDump()
	} else if f.dump == nil {
		f.dump = f.s.joinDump(ctx)
	}
	if f.setBlocking(f.dump == nil); f.blocks {
		return f.ask(ctx, true)
	}
	d, err := f.awaitDump(ctx)
	switch {
	case err != nil:
		return nil, nil, err
	case d == nil:
		return f.ask(ctx, false)
	case d.failed, !f.s.outnumbered():
		f.leaveDump()
		return f.await(ctx)
	}
	// Only the leader is sure to be as far as the server that gave the dump.
	a, rec, err := f.ask(registry.ReadThrough(ctx), false)
	if err == nil && a.rev.Order <= d.rev.Order && !d.agrees(f.name, rec != nil, digestHealth(a.body)) {
		f.alone = time.Now().Add(f.s.options.Wait)
	}
	return a, rec, err
}

// awaitDump returns a dump that has failed, is no longer needed or shows a change of the service, or nil if it
// is time to read the service anyway. Meanwhile it sends the other dumps as signs of life.
func (f *follower) awaitDump(ctx context.Context) (*dump, error) {
	wait := f.s.options.Wait
	reread, silence := time.NewTimer(retry.Jitter(rereadEvery, 0.5)), time.NewTimer(wait)
	defer reread.Stop()
	defer silence.Stop()
	for {
		d := f.dump.newest.Load()
		switch {
		case d.failed, !f.s.outnumbered():
			return d, nil
		case d.digests == nil || d.rev.Epoch != f.known.Epoch || d.rev.Order < f.order:
		case !d.agrees(f.name, f.present, f.digest):
			return d, nil
		case d.came.Sub(f.heard) >= wait/4:
			f.heard, f.rests = d.came, d.evidence
			f.past.add(f.order, d.came)
			silence.Reset(wait)
			if err := f.send(ctx, registry.Event{Kind: registry.EventAlive, Name: f.name}); err != nil {
				return nil, err
			}
		}
		select {
		case <-d.replaced:
		case <-reread.C:
			return nil, nil
		case <-silence.C:
			return nil, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (f *follower) leaveDump() {
	if f.dump != nil {
		f.s.leaveDump(f.dump)
		f.dump = nil
	}
}

// setBlocking notes whether the follower wants a place for its own queries.
func (f *follower) setBlocking(blocks bool) {
	if blocks == f.blocks {
		return
	}
	n := 1
	if f.blocks = blocks; !blocks {
		n = -1
	}
	f.s.want(n)
	f.s.resting.Add(int64(-n))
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
	f.digest, f.heard = digestHealth(a.body), time.Now()
	f.order = cmp.Or(a.rev.Order, a.downloaded)
	f.past.add(f.order, f.heard)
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
	// The same [] may have another meaning by now: no instance has the tags, or the list of
	// a cache in between has dropped the name.
	unambiguous := len(f.s.options.Tags) == 0 && !f.cached
	if f.err != nil && a.rev == f.known && unambiguous {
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
