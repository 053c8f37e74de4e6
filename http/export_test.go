package http

import (
	"context"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
)

// SetTick sets how often the server looks for clients that are gone, before it is open.
func (s *Server) SetTick(d time.Duration) { s.tick = d }

// A Route is a route of a port.
type Route struct{ Method, Pattern string }

// Routes returns all routes of the data port and of the admin port.
func (s *Server) Routes() (data, admin []Route) {
	of := func(p *port) (routes []Route) {
		for _, r := range p.table.rows {
			routes = append(routes, Route{r.method, r.pattern})
		}
		return routes
	}
	return of(s.data), of(s.admin)
}

// Grants returns how many grants are held.
func (s *Server) Grants() int {
	s.grants.mu.Lock()
	defer s.grants.mu.Unlock()
	return len(s.grants.byTerms)
}

// SetAskEvery sets how often those who wait ask about unsteady verdicts.
func (s *Server) SetAskEvery(d time.Duration) { s.askEvery.Store(int64(d)) }

// IdleCache returns a real cache whose one registry, file, has no names. Fakes embed it for
// all that their tests are not about. It is not open, so nobody needs to close it.
func IdleCache() *cache.Cache {
	o := cache.Defaults()
	o.Registries = []cache.Registry{{Name: "file", Kind: registry.KindService, Source: registry.SourceFunc(
		func(context.Context, string, *registry.Record) (*registry.Record, error) {
			return nil, registry.ErrNotFound
		})}}
	c, err := cache.New(o)
	if err != nil {
		panic(err)
	}
	return c
}
