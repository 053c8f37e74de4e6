package consul

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/registry"
)

// The places of one source. Over HTTPS there is no other limit, because the
// queries share connections (HTTP/2).
const (
	ownWatches, ownLookups = 4096, 512

	// A query blocks for scarceWait when places get scarce, and for turnWait
	// when there are more watches than places. Then the watches take turns.
	scarceWait = 10 * time.Second
	turnWait   = time.Second

	// A watch polls this often while queries that were given up hold its place. A
	// reload gives up all of them, and they may last for a minute.
	pollEvery = turnWait / 2
)

var errPlacesHeld = errors.New("queries that were given up hold the places")

// slots are places for queries under way. The query that has waited longest gets
// the next free place, but those for names in use or for the latest state go first.
type slots struct {
	free     chan struct{}
	first    chan struct{} // hands a place to a query for a name in use that is waiting
	size     atomic.Int64
	excess   atomic.Int64 // places beyond size, which go when they are released
	released atomic.Uint64
}

// One of fairTurn places goes to the query that has waited longest, so that names
// in use cannot keep all others from being watched.
const fairTurn = 4

// newSlots returns a number of slots, which may grow to most.
func newSlots(most, now int) *slots {
	s := &slots{free: make(chan struct{}, most), first: make(chan struct{})}
	s.resize(now)
	return s
}

// resize changes the number of places. Queries under way keep theirs. Calls must not overlap.
func (s *slots) resize(n int) {
	more := int64(n) - s.size.Swap(int64(n))
	s.excess.Add(max(0, -more))
	for range more {
		s.release()
	}
	for range -more {
		select {
		case <-s.free:
			s.release()
		default:
		}
	}
}

func (s *slots) acquire(ctx context.Context) error {
	var first chan struct{}
	if watch.InUse(ctx) || registry.IsReadThrough(ctx) {
		first = s.first
	}
	select {
	case <-s.free:
		return nil
	case <-first:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *slots) release() {
	for n := s.excess.Load(); n > 0; n = s.excess.Load() {
		if s.excess.CompareAndSwap(n, n-1) {
			return
		}
	}
	if s.released.Add(1)%fairTurn != 0 {
		select {
		case s.first <- struct{}{}:
			return
		default:
		}
	}
	s.free <- struct{}{}
}

// enter waits until the query has its places. leave gives them back. If a query
// was given up, the agent may still work on it, so its place at the agent stays
// taken for a while. A blocking query may get errPlacesHeld.
func (s *Source) enter(ctx context.Context, r read, a *agent) (leave func(after time.Duration), err error) {
	own := s.lookups
	if r.block {
		own = s.watches
	}
	if err := own.acquire(ctx); err != nil {
		return nil, s.busy(err)
	}
	if a == nil {
		return func(time.Duration) { own.release() }, nil
	}
	a.begin()
	if s.options.Neighbors != nil {
		a.shareWith(s.options.Neighbors())
	}
	shared := a.lookups
	switch {
	case r.block:
		shared = a.watches
	case r.watch:
		shared = a.reads
	}
	if r.block && a.wanted.Load() <= a.allowed.Load() { // with more watches, all queries are short, and polls would be many
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, pollEvery, errPlacesHeld)
		defer cancel()
	}
	if shared.acquire(ctx) != nil {
		own.release()
		if errors.Is(context.Cause(ctx), errPlacesHeld) {
			return nil, errPlacesHeld
		}
		return nil, s.busy(ctx.Err())
	}
	return func(after time.Duration) {
		own.release()
		if after > 0 {
			time.AfterFunc(after, shared.release)
			return
		}
		shared.release()
	}, nil
}

// busy returns the error of a call that got no place before its context ended.
// The call was not made, or had too little time left, so the error says nothing
// about the registry.
func (s *Source) busy(err error) error {
	return &registry.UpstreamError{
		Registry: s.options.Name, Timeout: errors.Is(err, context.DeadlineExceeded), Harmless: true,
		Err: fmt.Errorf("not asked: too many queries are under way: %w", err),
	}
}

// wait returns how long the next query at an agent may block. a is nil for an
// agent that is asked over HTTPS.
func (s *Source) wait(a *agent) time.Duration {
	coming := int64(0)
	if s.dumpError() != nil {
		coming = s.resting.Load()
	}
	switch crowd := s.crowding(a, coming); {
	case crowd <= 0.5:
		return s.options.Wait
	case crowd <= 1:
		return min(s.options.Wait, scarceWait)
	}
	return min(s.options.Wait, turnWait)
}

// outnumbered reports whether the watches would take turns if each follower of this
// source had a query of its own.
func (s *Source) outnumbered() bool {
	return s.crowding(s.agents[hostPort(s.client.Address())], s.resting.Load()) > 1
}

// crowding returns how many blocking queries want each place, if some more come. a is nil
// for an agent that is asked over HTTPS.
func (s *Source) crowding(a *agent, more int64) float64 {
	crowd := float64(s.watching.Load()+more) / float64(s.watches.size.Load())
	if a != nil {
		crowd = max(crowd, float64(a.wanted.Load()+more)/float64(a.watches.size.Load()))
	}
	return crowd
}

// PlainWatches returns how many blocking queries can run over plain HTTP, and whether the source has such an address.
func (s *Source) PlainWatches() (most int, plain bool) { return maxWatches, len(s.agents) > 0 }

// Crowded returns why changes may be late if the watches take turns, or nil.
func (s *Source) Crowded() error {
	const turns = "%d watches take turns at %d places, so changes can be %d s late; names in use go first; %s"
	tell := func(wanted, places *atomic.Int64, advice string) error {
		if n, most := int(wanted.Load()), int(places.Load()); n > most {
			if err := s.dumpError(); err != nil {
				advice += fmt.Sprintf(", or let them share %s, which fails: %v", dumpPath, err)
			}
			return fmt.Errorf(turns, n, most, (n-1)/most*int(turnWait/time.Second), advice)
		}
		return nil
	}
	if a := s.agents[hostPort(s.client.Address())]; a != nil && a.allowed.Load() < s.watches.size.Load() {
		return tell(&a.wanted, &a.allowed, "use an https address")
	}
	return tell(&s.watching, &s.watches.size, "raise blocking")
}

// logCrowding logs when the watches begin to take turns, and when that ends.
func (s *Source) logCrowding() {
	err := s.Crowded()
	switch was := s.crowded.Swap(err != nil); {
	case err != nil && !was:
		s.options.Logger.Warn("watches take turns, so changes can be late", "registry", s.options.Name, "because", err)
	case err == nil && was:
		s.options.Logger.Info("watches no longer take turns", "registry", s.options.Name)
	}
}
