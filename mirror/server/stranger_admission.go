package server

import (
	"cmp"
	"context"
	"net/http"
	"net/netip"
	"slices"
	"sync/atomic"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/mirror"
)

// The stranger is admitted like any visitor. An origin may rely on the filters and guards in front of it, and show
// everything to a request that names no user. So the stranger's request meets them as that of any visitor from the Internet
// does, and it goes to the cache only if they admit it.

// checkAdmission returns 0 if filters and guards admit the stranger's request, and otherwise the status of their answer.
func (s *Server) checkAdmission(ctx context.Context, in *anonymousRequest) (status int) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	fetch := &inner{ctx: ctx, cancel: cancel, handed: make(chan struct{})}
	c, err := s.strangerAsAsker(in).open(&order{mirror: s.name, method: http.MethodGet, target: in.target, inherits: true}, fetch)
	if err != nil {
		return http.StatusInternalServerError
	}
	defer c.release()
	go func() { // nobody reads the body of a handler's answer
		select {
		case <-fetch.handed:
			fetch.input.Body.Close()
			cancel()
		case <-ctx.Done():
		}
	}()
	_, err = c.guest.Enter("", "", access.HostConfigured, true)
	if path := c.judged(in.target); err == nil {
		err = cmp.Or(c.guest.Judge(path), c.chain.choose(path))
	}
	if err == nil && c.chain.handler != nil {
		err = c.meetHandlers()
	}
	if err != nil {
		return s.explain(err).status
	}
	return c.status
}

// strangerAsAsker returns the stranger in the role of a handler that fetches, because such a fetch needs no socket. As a trial, it is not
// counted. If a handler's fetch has been the view, the stranger takes that handler's place, which would only fetch again.
func (s *Server) strangerAsAsker(in *anonymousRequest) *asker {
	address := netip.MustParseAddr(in.setup.AddressOfStranger())
	a := &asker{server: s, setup: in.setup, handler: cmp.Or(in.fetcher, new(web.Named)), guest: s.control.Stranger(address),
		fetches: new(atomic.Int32), trial: true, gzip: true, scheme: "http://", host: cmp.Or(in.fields.Get("Host"), s.name)}
	if in.fields.Get(headerProto) == "https" {
		a.scheme = "https://"
	}
	a.fields = append(slices.DeleteFunc(slices.Clone(in.fields), func(f mirror.Field) bool { return !mirror.IsHeader(f) }), mirror.Field{Name: "Accept", Value: mirror.StrangersAccept})
	return a
}
