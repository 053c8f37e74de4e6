package server

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/base/silence"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/registry"
)

// Requests that pass share the cache's meter of the origin's silence, so each learns from the other's waits.
//
// A web site needs more. A user must not get the public page because some other URL hangs, so the node
// first asks for that page too. Once a public page has not come, the silence is confirmed, and visitors
// wait only for [headStart]: a browser asks for a page, then for its styles, and then for their images.

// headStart is how long a user waits for their own page although the origin seems to be down. It may have just come back.
const headStart = time.Second

// A siteSilence is what the reads of a web site have shown since the origin's last answer.
type siteSilence struct {
	passing atomic.Bool // a request is under way as a try, see [conn.sendOrTry]; any mirror has these

	mu        sync.Mutex // protects the fields below
	confirmed time.Time  // when a public page has last failed to come
	replaced  time.Time  // when a copy last stood in for a page
	trying    bool
}

func (s *siteSilence) noteAnswer() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.confirmed, s.replaced = time.Time{}, time.Time{}
}

func (s *siteSilence) confirm() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.confirmed = time.Now()
}

// isConfirmed reports that of a silence of this length.
func (s *siteSilence) isConfirmed(length time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return length >= silence.Patience && time.Since(s.confirmed) < length
}

func (s *siteSilence) notePageReplaced() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.replaced = time.Now()
}

// hasJustFailed reports whether a copy has just stood in for a page, and nobody has got an answer since.
func (s *siteSilence) hasJustFailed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.replaced) < mirror.LeastPatience
}

// setTrying reports whether that is a change.
func (s *siteSilence) setTrying(to bool) (changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	changed, s.trying = s.trying != to, to
	return changed
}

// A passWait is the wait of a request for which a copy may stand in. Its times are those of the cache.
type passWait struct {
	meter *silence.Meter
	now   func() time.Duration
	began time.Duration
}

// sleep returns true when the wait is over, or false if ctx ends first.
func (w passWait) sleep(ctx context.Context, patience, usual time.Duration) bool {
	for {
		pause := w.meter.Next(w.now(), silence.Wait{Began: w.began, Patience: patience, Brief: silence.Brief(usual)})
		if pause == 0 || retry.Sleep(ctx, pause) != nil {
			return ctx.Err() == nil
		}
	}
}

// watchSilence calls abort once the patience for a copy is over. stop then returns that copy.
func (c *conn) watchSilence(ctx context.Context, why mirror.Reason, abort func()) (stop func() *registry.Answer) {
	cache := c.setup.cache
	w := passWait{meter: cache.Silence(c.setup.Name), now: cache.Time, began: cache.Time()}
	// An aborted request cannot show that the origin is back. If those that wait only briefly kept the
	// silence from lapsing, an origin that has come back slower would never be heard again. So in a
	// silence only the tries count, see [conn.sendOrTry].
	counts := w.meter.Length(w.began) < silence.Patience
	call := w.meter.Begin(w.began)
	waiting, cancel := context.WithCancel(ctx)
	result := make(chan *registry.Answer, 1)
	await := c.awaitCopy
	if c.setup.Website && !c.query.Private {
		await = c.awaitSitesCopy
	}
	timer := time.AfterFunc(headStart, func() {
		defer close(result)
		if stale := await(waiting, why, w); stale != nil {
			abort()
			result <- stale
		}
	})
	return func() (stale *registry.Answer) {
		if cancel(); !timer.Stop() {
			stale = <-result
		}
		if counts && (stale != nil || ctx.Err() != nil) {
			w.meter.Unanswered(w.now(), call)
		} else {
			w.meter.Forget(call)
		}
		return stale
	}
}

// awaitCopy returns the copy once the patience for that is over, or nil.
func (c *conn) awaitCopy(ctx context.Context, why mirror.Reason, w passWait) *registry.Answer {
	if !w.sleep(ctx, mirror.LeastPatience, 0) {
		return nil
	}
	stale := c.staleIfError(ctx, why, mirror.ToFallBack)
	if stale == nil || !w.sleep(ctx, mirror.Patience(stale.Record), mirror.UsualDuration(stale.Record)) {
		return nil
	}
	return stale
}

// awaitSitesCopy follows a silence of [headStart]. It returns the copy once the visitor is to wait no longer, or nil.
func (c *conn) awaitSitesCopy(ctx context.Context, why mirror.Reason, w passWait) *registry.Answer {
	stale := c.spareInSilence(ctx, why, w)
	switch {
	case stale != nil:
		return stale
	case why == reasonCredentials:
		stale = c.awaitPublicCopy(ctx, why, w)
	default:
		stale = c.awaitCopy(ctx, why, w)
	}
	if stale != nil {
		c.server.silence.confirm()
	}
	return stale
}

// awaitPublicCopy returns the public copy once a visitor would get that too, or nil.
// Unless the origin seems to be down, the user's own page first has the usual patience.
func (c *conn) awaitPublicCopy(ctx context.Context, why mirror.Reason, w passWait) *registry.Answer {
	stale := c.staleIfError(ctx, why, mirror.ToFallBackIfDown)
	if stale == nil {
		stale = c.awaitCopy(ctx, why, w)
	}
	if stale == nil || !c.originIsSilent(ctx, stale) {
		return nil
	}
	return stale
}

// spareInSilence returns the copy at once if the origin is known to be silent, or else nil. The visitor's own request
// is then given up, so the copy is fetched as a try: the origin may be back, and only slower than headStart.
func (c *conn) spareInSilence(ctx context.Context, why mirror.Reason, w passWait) *registry.Answer {
	s := c.server
	if !s.silence.isConfirmed(w.meter.Length(w.now())) {
		return nil
	}
	stale := c.staleIfError(ctx, why, mirror.ToFallBack)
	if stale == nil {
		return nil
	}
	if try := c.makerOf(stale); try != nil && s.silence.setTrying(true) {
		s.start(func() {
			defer s.silence.setTrying(false)
			if s.isSilentFor(s.serving, try) {
				s.silence.confirm()
			} else {
				s.silence.noteAnswer()
			}
		})
	}
	return stale
}

// makerOf returns the request that renews a copy, or nil.
func (c *conn) makerOf(stale *registry.Answer) *anonymousRequest {
	if in := c.stranger(); in != nil && in.name == stale.Record.Key.Name {
		return in
	}
	in := c.anonymous()
	if in != nil {
		in.name = strings.Clone(c.query.Name) // with the request's own variant
	}
	return in
}

// isSilentFor makes a request that has a copy, and reports whether the cache has fallen back on that.
func (s *Server) isSilentFor(ctx context.Context, in *anonymousRequest) bool {
	got := s.runErrand(ctx, in, mirror.Errand{Seen: 1}, true)
	return ctx.Err() == nil && got.err == nil && got.Details&registry.DetailSIE != 0
}
