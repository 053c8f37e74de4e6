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
	clock interface{ Time() time.Duration }
	began time.Duration
}

// sleep returns true when the wait is over, or false if ctx ends first.
func (w passWait) sleep(ctx context.Context, timeout, usual time.Duration) bool {
	for {
		pause := w.meter.Next(w.clock.Time(), silence.Wait{Began: w.began, Timeout: timeout, Brief: silence.Brief(usual)})
		if pause == 0 || retry.Sleep(ctx, pause) != nil {
			return ctx.Err() == nil
		}
	}
}

// A silenceWatch gives up a request for a copy once the timeout for that is over. Nearly all answers come
// within [headStart], so until then it is only a timer.
type silenceWatch struct {
	passWait
	allowed context.Context // see [conn.hold]
	call    silence.Call
	counts  bool
	timer   *time.Timer

	searching sync.WaitGroup
	stale     *registry.Answer // the result of the search

	mu        sync.Mutex // protects the fields below
	stopped   bool
	endSearch func() // nil: none has begun
	endHold   func() // nil: it has been called
}

// watchSilence takes over the results of [conn.hold], and gives a request up by releasing that. The caller must call stop, and at last release.
func (c *conn) watchSilence(allowed context.Context, release func(), ofUser bool) *silenceWatch {
	cache := c.setup.cache
	w := &silenceWatch{passWait: passWait{cache.Silence(c.setup.Name), cache, cache.Time()}, allowed: allowed, endHold: release}
	// An aborted request cannot show that the origin is back. If those that wait only briefly kept the
	// silence from lapsing, an origin that has come back slower would never be heard again. So in a
	// silence only the tries count, see [conn.sendOrTry].
	w.counts = w.meter.Length(w.began) < silence.DefaultTimeout
	w.call = w.meter.Begin(w.began)
	w.searching.Add(1)
	w.timer = time.AfterFunc(headStart, func() {
		defer w.searching.Done()
		if w.stale = c.awaitCopy(w.beginSearch(), ofUser, w.passWait); w.stale != nil {
			w.release()
		}
	})
	return w
}

// beginSearch returns a context that stop ends.
func (w *silenceWatch) beginSearch() (ctx context.Context) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if ctx, w.endSearch = context.WithCancel(w.allowed); w.stopped {
		w.endSearch()
	}
	return ctx
}

// stop returns the copy for which the request was given up, or nil.
func (w *silenceWatch) stop() *registry.Answer {
	w.mu.Lock()
	if w.stopped = true; w.endSearch != nil {
		w.endSearch()
	}
	w.mu.Unlock()
	if w.timer.Stop() {
		w.searching.Done()
	}
	if w.searching.Wait(); w.counts && w.allowed.Err() != nil {
		w.meter.Unanswered(w.clock.Time(), w.call)
	} else {
		w.meter.Forget(w.call)
	}
	return w.stale
}

// release ends the hold, and with it the exchange, unless it has done so before.
func (w *silenceWatch) release() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.endHold != nil {
		w.endHold()
		w.endHold = nil
	}
}

// awaitCopy follows a silence of [headStart]. It returns the copy once the client is to wait no longer, or nil.
// ofUser says that the client waits for a page of its own, for which the public one may stand in.
func (c *conn) awaitCopy(ctx context.Context, ofUser bool, w passWait) (stale *registry.Answer) {
	s, isSite := c.server, c.setup.Website && !c.query.Private
	if isSite && s.silence.isConfirmed(w.meter.Length(w.clock.Time())) {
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
