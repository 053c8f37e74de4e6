package server

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A browser asks for a page, then for its styles, and then for their images. If each of those requests waited for
// itself, a silent origin would cost a view half a minute. So once a visitor has waited in vain while
// nobody got an answer, the next ones wait only for [headStart]. One answer ends that.

// silenceLasts bounds how long a wait in vain counts, since an idle site may have come back long ago.
const silenceLasts = 30 * time.Second

// A silence is what the reads of a web site have shown of its origin.
type silence struct {
	mu              sync.Mutex // protects the fields below
	answered, until time.Time
	replaced        time.Time // when a copy last stood in for a page
	trying          bool
}

func (s *silence) noteAnswer() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answered, s.until = time.Now(), time.Time{}
}

// noteWait follows a request that has used up its patience. If another was answered meanwhile, only its URL is slow.
func (s *silence) noteWait(began time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.answered.Before(began) {
		s.until = time.Now().Add(silenceLasts)
	}
}

func (s *silence) holds() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Now().Before(s.until)
}

func (s *silence) notePageReplaced() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.replaced = time.Now()
}

// hasJustFailed reports whether a copy has just stood in for a page, and nobody has got an answer since.
func (s *silence) hasJustFailed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.replaced.After(s.answered) && time.Since(s.replaced) < mirror.LeastPatience
}

// setTrying reports whether that is a change.
func (s *silence) setTrying(to bool) (changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	changed, s.trying = s.trying != to, to
	return changed
}

// awaitSitesCopy follows a silence of [headStart]. It returns the copy once the visitor is to wait no longer, or nil.
func (c *conn) awaitSitesCopy(ctx context.Context, why mirror.Reason) *registry.Answer {
	began := time.Now().Add(-headStart)
	spare := c.spareInSilence(ctx, why)
	switch {
	case spare != nil:
		return spare
	case why == reasonCredentials:
		spare = c.awaitPublicCopy(ctx, why)
	case retry.Sleep(ctx, mirror.LeastPatience-headStart) == nil:
		spare = c.awaitCopy(ctx, why)
	}
	if spare != nil {
		c.server.silence.noteWait(began)
	}
	return spare
}

// spareInSilence returns the copy at once if the origin is known to be silent, or else nil. The visitor's own request
// is then given up, so the copy is fetched as a try: the origin may be back, and only slower than headStart.
func (c *conn) spareInSilence(ctx context.Context, why mirror.Reason) *registry.Answer {
	s := c.server
	if !s.silence.holds() {
		return nil
	}
	spare := c.spareCopy(ctx, why, mirror.ToFallBack)
	if spare == nil {
		return nil
	}
	if try := c.makerOf(spare); try != nil && s.silence.setTrying(true) {
		s.start(func() {
			defer s.silence.setTrying(false)
			if began := time.Now(); s.isSilentFor(s.serving, try) {
				s.silence.noteWait(began)
			} else {
				s.silence.noteAnswer()
			}
		})
	}
	return spare
}

// makerOf returns the request that renews a spare copy, or nil.
func (c *conn) makerOf(spare *registry.Answer) *standIn {
	if in := c.stranger(); in != nil && in.name == spare.Record.Key.Name {
		return in
	}
	in := c.anonymous()
	if in != nil {
		in.name = strings.Clone(c.query.Name) // with the request's own variant
	}
	return in
}

// isSilentFor makes a request that has a copy, and reports whether the cache has fallen back on that.
func (s *Server) isSilentFor(ctx context.Context, in *standIn) bool {
	got := s.runErrand(ctx, in, mirror.Errand{Seen: 1}, true)
	return ctx.Err() == nil && got.err == nil && got.Details&registry.DetailSIE != 0
}
