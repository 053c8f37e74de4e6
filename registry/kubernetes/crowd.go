package kubernetes

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/registry"
)

const (
	// leastCrowd is how many single services the source asks for in crowdTime
	// before it lists everything instead, which then costs the API server less. If
	// there are many services, it is one for every crowdShare of them.
	leastCrowd = 50
	crowdShare = 20
	crowdTime  = 10 * time.Second
	// keepFor is how long it answers from such a list, as long as so many come.
	keepFor = 10 * time.Second
)

// A crowd answers lookups that come in great numbers, as at the start of a node
// that loads all services, from a copy that is kept for a short time.
type crowd struct {
	copy atomic.Pointer[mirror] // nil: there is none
	turn chan struct{}          // holds a value while somebody makes the next copy

	mu     sync.Mutex // protects the fields below
	began  time.Time  // when the count did
	count  int
	forget *time.Timer // drops the copy
}

func newCrowd() crowd { return crowd{turn: make(chan struct{}, 1)} }

// tooMany counts a lookup, and reports whether there were too many lately for the
// number of services that there are.
func (c *crowd) tooMany(services int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := time.Now(); now.Sub(c.began) > crowdTime {
		c.began, c.count = now, 0
	}
	c.count++
	return c.count > max(leastCrowd, services/crowdShare)
}

func (c *crowd) keep(m *mirror) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.copy.Store(m)
	if c.forget != nil {
		c.forget.Stop()
	}
	c.forget = time.AfterFunc(keepFor, func() { c.copy.CompareAndSwap(m, nil) })
}

func (c *crowd) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.forget != nil {
		c.forget.Stop()
	}
}

// everything returns a copy of all services that suits the caller. Callers that
// come at the same time share it.
func (s *Source) everything(ctx context.Context) (*mirror, error) {
	select {
	case s.crowd.turn <- struct{}{}:
		defer func() { <-s.crowd.turn }()
	case <-ctx.Done():
		return nil, s.api.failed(ctx.Err())
	}
	if f := s.full.coming.Load(); f != nil {
		f.wait(ctx)
	}
	if m := s.copy(ctx, &s.full); m != nil {
		return m, nil
	}
	if m := s.crowd.copy.Load(); m != nil && m.suits(registry.WantedSince(ctx), keepFor) {
		return m, nil
	}
	m, err := s.gather(ctx, false)
	if err == nil {
		s.crowd.keep(m)
	}
	return m, err
}

// wait waits until a follower is ready, or ctx ends.
func (f *follower) wait(ctx context.Context) {
	select {
	case <-f.ready:
	case <-ctx.Done():
	}
}

// gather lists all services once, or only their names.
func (s *Source) gather(ctx context.Context, bare bool) (*mirror, error) {
	for {
		began := time.Now()
		f, err := s.follower(ctx, bare)
		if err != nil {
			return nil, err
		}
		errs := make([]error, len(f.feeds))
		var lists sync.WaitGroup
		for i, d := range f.feeds {
			lists.Go(func() { errs[i] = d.once(ctx) })
		}
		lists.Wait()
		for _, err := range errs {
			if err != nil {
				return nil, err
			}
		}
		if _, _, _, err = f.take(); err == nil {
			f.mirror.complete(began)
			return f.mirror, nil
		}
		if !errors.Is(err, errRights) { // with these rights, other objects must be listed
			return nil, err
		}
	}
}

// once fills the feed's part of the mirror.
func (d *feed) once(ctx context.Context) error {
	err := d.relist(ctx)
	if errors.Is(err, errExpired) && d.whole {
		err = d.relist(ctx)
	}
	if d.plural == services().plural && statusOf(err) == http.StatusForbidden {
		d.f.see(d.namespace, err)
		return nil
	}
	return err
}
