package server

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/base/silence"
	"github.com/edgecache/edgecache/mirror"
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
	trying  atomic.Bool // so is a fetch, see [Server.tryBehind]

	mu        sync.Mutex // protects the fields below
	confirmed time.Time  // when a public page has last failed to come
}

func (s *siteSilence) noteAnswer() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.confirmed = time.Time{}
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
	return length >= silence.DefaultTimeout && time.Since(s.confirmed) < length
}

// A passWait is the wait of a request for which a copy may stand in. Its times are those of the cache.
type passWait struct {
	meter *silence.Meter
	now   func() time.Duration
	began time.Duration
}

// sleep returns true when the wait is over, or false if ctx ends first.
func (w passWait) sleep(ctx context.Context, timeout, usual time.Duration) bool {
	for {
		pause := w.meter.Next(w.now(), silence.Wait{Began: w.began, Timeout: timeout, Brief: silence.Brief(usual)})
		if pause == 0 || retry.Sleep(ctx, pause) != nil {
			return ctx.Err() == nil
		}
	}
}

// watchSilence calls abort once the timeout for a copy is over. stop then returns that copy.
func (c *conn) watchSilence(ctx context.Context, ofUser bool, abort func()) (stop func() *registry.Answer) {
	cache := c.setup.cache
	w := passWait{meter: cache.Silence(c.setup.Name), now: cache.Time, began: cache.Time()}
	// An aborted request cannot show that the origin is back. If those that wait only briefly kept the
	// silence from lapsing, an origin that has come back slower would never be heard again. So in a
	// silence only the tries count, see [conn.sendOrTry].
	counts := w.meter.Length(w.began) < silence.DefaultTimeout
	call := w.meter.Begin(w.began)
	waiting, cancel := context.WithCancel(ctx)
	result := make(chan *registry.Answer, 1)
	timer := time.AfterFunc(headStart, func() {
		defer close(result)
		if stale := c.awaitCopy(waiting, ofUser, w); stale != nil {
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

// awaitCopy follows a silence of [headStart]. It returns the copy once the client is to wait no longer, or nil.
// ofUser says that the client waits for a page of its own, for which the public one may stand in.
func (c *conn) awaitCopy(ctx context.Context, ofUser bool, w passWait) (stale *registry.Answer) {
	s, isSite := c.server, c.setup.Website && !c.query.Private
	if isSite && s.silence.isConfirmed(w.meter.Length(w.now())) {
		if stale = c.staleIfError(ctx, mirror.ToFallBack); stale != nil {
			s.tryBehind(c.makerOf(stale))
			return stale
		}
	}
	if ofUser {
		stale = c.staleIfError(ctx, mirror.ToFallBackIfDown)
	}
	if stale == nil {
		if !w.sleep(ctx, mirror.LeastFallbackTimeout, 0) {
			return nil
		}
		if stale = c.staleIfError(ctx, mirror.ToFallBack); stale == nil || !w.sleep(ctx, mirror.FallbackTimeout(stale.Record), mirror.UsualDuration(stale.Record)) {
			return nil
		}
	}
	if ofUser && !s.isSilentFor(ctx, c.makerOf(stale)) { // only the user's own page is slow
		return nil
	}
	if isSite {
		s.silence.confirm()
	}
	return stale
}

// tryBehind fetches a copy for which a visitor's own request was given up. The origin may be back, and only slower than [headStart].
func (s *Server) tryBehind(in *anonymousRequest) {
	if in == nil || !s.silence.trying.CompareAndSwap(false, true) {
		return
	}
	s.start(func() {
		defer s.silence.trying.Store(false)
		if s.isSilentFor(s.serving, in) {
			s.silence.confirm()
		} else {
			s.silence.noteAnswer()
		}
	})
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

// isSilentFor makes a request that has a copy, and reports whether the cache has fallen back on that. in may be nil.
func (s *Server) isSilentFor(ctx context.Context, in *anonymousRequest) bool {
	if in == nil {
		return false
	}
	got := s.runCommand(ctx, in, mirror.Command{}, true)
	return ctx.Err() == nil && got.err == nil && got.Details&registry.DetailSIE != 0
}
