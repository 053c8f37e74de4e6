package adapter

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	shared "github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A module without a lookup can only download its whole registry. Its lookups and lists read the state
// of the watch. If there is none, or an invalidation is newer, they wait for the poller.

// A poller makes the polls without a cursor for such a module, one at a time. Lookups, lists and
// the start of a watch share them. A poll belongs to no caller, so it has its whole minute however
// soon they leave.
type poller struct {
	gen *generation
	wg  sync.WaitGroup // only added to under mu, before the generation ends

	mu      sync.Mutex    // protects the fields below
	count   uint64        // of the polls that have begun; it orders polls and callers, for which a clock is too coarse
	running *fullPoll     // the one that callers wait for; nil: none
	overdue *fullPoll     // one that has counted as failed, and goes on in case the registry is only slow
	state   *state        // of the last poll; nil: that has failed, or is too old
	last    *pollResult   // nil: a watch or the next poll has taken it
	watches int           // how many wait to take it
	usual   time.Duration // the longest silence within a recent poll; 0: none has succeeded
	hangs   bool          // the last poll has timed out
}

// A fullPoll is one poll without a cursor.
type fullPoll struct {
	number uint64
	began  time.Time
	pulse  pulse

	done  chan struct{} // closed after one of the fields below is set
	state *state
	err   error
}

// A pollResult has what a watch needs to go on from a poll. That includes the instance, because a
// guest may remember more than its cursor, such as a login.
type pollResult struct {
	*fullPoll
	instance *instance
	call     *call
	wait     int32
	ended    time.Time
}

func (r *pollResult) evidence() registry.Evidence {
	return r.call.asSent.And(registry.Evidence{Asked: r.began})
}

// retrySilence replaces the timeout while the registry hangs, so that a new connection soon shows its return.
const retrySilence = 2 * time.Second

// read returns a state that is new enough for the caller, and attests its age.
func (p *poller) read(ctx context.Context) (*state, error) {
	p.mu.Lock()
	for came := p.count; ; p.mu.Lock() {
		for _, s := range []*state{p.gen.watched.Load(), p.state} {
			if evidence, ok := s.current(ctx); ok {
				p.mu.Unlock()
				registry.Attest(ctx, evidence)
				registry.Spare(ctx)
				return s, nil
			}
		}
		shares := p.running != nil
		f := p.joinLocked(ctx)
		p.mu.Unlock()
		if err := f.await(ctx); err != nil {
			return nil, err
		}
		inTime := f.number > came || heedsAge(ctx) && f.began.After(registry.WantedSince(ctx))
		fromCache := f.state.evidence.Relayed && !f.state.latest && registry.IsReadThrough(ctx)
		if inTime && !fromCache {
			if registry.Attest(ctx, f.state.evidence); shares {
				registry.Spare(ctx)
			}
			return f.state, nil
		}
	}
}

// take returns the first poll of a watch, which began after the given time. One that has ended will
// do for as long as it took: after an outage, a lookup often finds the registry just before the watch.
func (p *poller) take(ctx context.Context, since time.Time, anyAge bool) (*pollResult, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.watches++
	defer func() { p.watches-- }()
	for came, at := p.count, time.Now(); ; {
		if r := p.last; r != nil {
			recent := heedsAge(ctx) && r.began.After(since) && at.Sub(r.ended) < r.ended.Sub(r.began)
			if r.number > came || recent || anyAge {
				p.last = nil
				return r, nil
			}
		}
		f := p.joinLocked(ctx)
		p.mu.Unlock()
		err := f.await(ctx)
		if p.mu.Lock(); err != nil {
			return nil, err
		}
	}
}

func (f *fullPoll) await(ctx context.Context) error {
	select {
	case <-f.done:
		return f.err
	case <-ctx.Done():
		return noState(ctx)
	}
}

// joinLocked returns the running poll, and begins one with the values of ctx if there is none.
func (p *poller) joinLocked(ctx context.Context) *fullPoll {
	if p.running != nil {
		return p.running
	}
	p.count++
	f := &fullPoll{number: p.count, began: time.Now(), done: make(chan struct{})}
	if p.running = f; p.gen.ending.Err() != nil {
		p.answerLocked(f, nil, errReplaced)
		return f
	}
	var idle *instance
	if p.last != nil && p.watches == 0 {
		idle, p.last = use(p.last.instance.Instance), nil
	}
	ctx, _ = registry.MeterAge(context.WithoutCancel(ctx)) // each caller attests for itself
	p.wg.Go(func() { p.run(ctx, f, idle) })
	return f
}

func (p *poller) answerLocked(f *fullPoll, s *state, err error) {
	f.state, f.err, p.state, p.running = s, err, s, nil
	close(f.done)
}

// run makes a poll. idle is the instance of the last one, or nil.
func (p *poller) run(ctx context.Context, f *fullPoll, idle *instance) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(p.gen.ending, func() { cancel(errReplaced) })()
	_ = awaitTurn(ctx) // the call notices the end too
	f.pulse.restart()
	p.wg.Go(func() { p.timeOut(ctx, f, cancel) })
	r, err := p.call(ctx, f, idle)
	var s *state
	if err == nil {
		s = &state{latest: registry.IsReadThrough(ctx)}
		s.apply(r.call, r.evidence())
		s.expect(p.gen.options.Poll, 0)
		p.learn(f.pulse.longestSilence())
	} else if p.gen.ending.Err() != nil {
		err = errReplaced
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if p.overdue == f {
		p.overdue = nil
	}
	switch {
	case p.running == f:
		p.hangs = err != nil && time.Since(f.began) >= pollTime
		p.answerLocked(f, s, err)
	case err != nil:
	case p.hangs:
		p.state, p.hangs = s, false
	default: // a later poll has overtaken it
		r.instance.Close()
		return
	}
	if err == nil {
		p.keepLocked(r)
	}
}

// call calls the guest. A guest stands still between calls, so servers close its connections. If that
// may have failed the idle instance, a new one tries again.
func (p *poller) call(ctx context.Context, f *fullPoll, i *instance) (_ *pollResult, err error) {
	if i != nil && i.Grown() {
		p.gen.Stats.Recycled.Add(1)
		i.Close()
		i = nil
	}
	if i != nil && i.hasMovedSockets(ctx) {
		i.Close()
		i = nil
	}
	if i == nil {
		if i, err = p.gen.instantiate(); err != nil {
			return nil, err
		}
	}
	c, wait, err := i.pollFrom(ctx, nil, nil, &f.pulse)
	if err == nil {
		err = p.gen.admit(c, true, nil)
	}
	if err = p.gen.sign(i, err); err == nil {
		return &pollResult{f, i, c, wait, time.Now()}, nil
	}
	i.Close()
	if i.spoiled(err) && i.reused && !c.late {
		return p.call(ctx, f, nil)
	}
	return nil, err
}

// timeOut fails the callers of a poll during which the registry is silent for too long. One such
// poll goes on, and further ones are cancelled.
func (p *poller) timeOut(ctx context.Context, f *fullPoll, cancel context.CancelCauseFunc) {
	for left := p.maxSilence(); left > 0; left = p.maxSilence() - f.pulse.silence() {
		if retry.Sleep(ctx, min(left, retrySilence)) != nil { // the limit may fall meanwhile
			return
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.running != f {
		return
	}
	said := &codeError{guest.CodeTimeout, fmt.Sprintf("TIMEOUT: its poll has got no answer for %s", f.pulse.silence().Round(100*time.Millisecond))}
	p.answerLocked(f, nil, guest.Fail("guest", &outage{error: said, network: context.DeadlineExceeded}))
	if p.hangs = true; p.overdue == nil {
		p.overdue = f
	} else {
		cancel(context.DeadlineExceeded)
	}
}

// maxSilence returns for how long a poll may get no answer.
func (p *poller) maxSilence() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	timeout := cmp.Or(p.gen.options.Timeout, pollTime)
	switch {
	case p.hangs:
		timeout = min(timeout, retrySilence)
	case p.usual == 0: // nothing tells yet how slow the registry is when it works
		timeout = pollTime
	}
	return shared.Overdue(timeout, p.usual)
}

// learn notes the longest silence of a poll that has succeeded, and has not waited for a change.
func (p *poller) learn(silence time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.usual = max(silence, p.usual*3/4, 1)
}

// distrust gives a first poll the usual timeout instead of its minute.
func (p *poller) distrust() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.usual = max(p.usual, 1)
}

// keepLocked replaces the last result by r, which may be nil.
func (p *poller) keepLocked(r *pollResult) {
	if p.last != nil {
		p.last.instance.Close()
	}
	p.last = r
}

// outdate keeps later callers from reading the state of a poll that has ended.
func (p *poller) outdate() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.state = nil
}

// trim frees what no caller would use any more.
func (p *poller) trim() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.state != nil && time.Since(p.state.until) > pollTime {
		p.state = nil
	}
	if p.last != nil && time.Since(p.last.ended) > pollTime {
		p.keepLocked(nil)
	}
}

// close waits for the polls of a generation that has ended.
func (p *poller) close() {
	p.outdate() // once the lock was free, no further poll begins
	p.wg.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.keepLocked(nil)
}
