package tools

import (
	"context"
	"slices"
	"sync"

	"github.com/edgecache/edgecache/registry"
)

// untilMoved returns a context that also ends when Options.From has replaced all addresses
// of a server. While one of them stays, only replicas have come or gone. The caller must
// call stop.
func (s *Source) untilMoved(ctx context.Context, name string) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	if s.options.From == "" {
		return ctx, cancel
	}
	changes := s.options.Engine().Subscribe(registry.Subscribe{Registry: s.options.From, Names: []string{name}})
	known := s.remotesNow(ctx, name)
	var following sync.WaitGroup
	following.Go(func() {
		defer cancel()
		for {
			select {
			case <-changes.Wake():
			case <-ctx.Done():
				return
			}
			changes.Take(nil)
			now := s.remotesNow(ctx, name)
			if len(now) == 0 {
				continue
			}
			if len(known) > 0 && !slices.ContainsFunc(now, func(at remote) bool { return slices.Contains(known, at) }) {
				return
			}
			known = now
		}
	})
	return ctx, func() {
		cancel()
		following.Wait()
		changes.Close()
	}
}

// remotesNow returns nil if the addresses of a server are not known.
func (s *Source) remotesNow(ctx context.Context, name string) []remote {
	to, err := s.find(ctx, name)
	if err != nil {
		return nil
	}
	return to.remotes
}
