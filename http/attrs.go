package http

import (
	"cmp"
	"maps"
	"net/netip"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/registry"
)

// fixedAttrs are a copy of a request's attributes. Several goroutines may use
// them, and they stay valid after the handler has returned.
type fixedAttrs struct {
	headers map[string]string // the names are in lower case
	params  []param
	sender  netip.Addr // see [call.senderIP]
	addr    netip.Addr // the client's
	zone    string
	network string // the zone without the header
	token   string
	may     *registry.Reads
}

// fix copies the attributes of the call that filters may read.
func (c *call) fix() *fixedAttrs {
	a := &fixedAttrs{sender: c.senderIP(), addr: c.ClientIP(), zone: strings.Clone(c.ClientZone()), network: c.NetworkZone(), token: c.ClientToken(), may: c.reads(), headers: map[string]string{}}
	all := map[string][]string{}
	for key, line := range c.ctx.Request.Header.All() {
		name := strings.ToLower(string(key))
		all[name] = append(all[name], string(line))
	}
	for name, lines := range all {
		a.headers[name] = headers.Join(name, lines)
	}
	for _, name := range parsedHeaders {
		if value, ok := c.Header(name); ok {
			a.headers[name] = strings.Clone(value)
		}
	}
	for _, p := range c.params {
		a.params = append(a.params, param{strings.Clone(p.key), strings.Clone(p.value)})
	}
	return a
}

// rezoned returns the attributes with the zone that is configured for the client now.
func (a *fixedAttrs) rezoned(s *Server) *fixedAttrs {
	now := *a
	now.network = s.ZoneOf(a.sender)
	now.zone = cmp.Or(a.headers["edgecache-zone"], now.network)
	return &now
}

// Header returns all lines of a header as one value.
func (a *fixedAttrs) Header(name string) (string, bool) {
	v, ok := a.headers[strings.ToLower(name)]
	return v, ok
}

// HeaderNames implements [registry.ListedAttrs].
func (a *fixedAttrs) HeaderNames() []string { return slices.Collect(maps.Keys(a.headers)) }

// Query returns the first parameter with this name.
func (a *fixedAttrs) Query(name string) (string, bool) {
	for _, p := range a.params {
		if p.key == name {
			return p.value, true
		}
	}
	return "", false
}

// ClientIP returns the client's address.
func (a *fixedAttrs) ClientIP() netip.Addr { return a.addr }

// ClientZone returns the client's zone.
func (a *fixedAttrs) ClientZone() string { return a.zone }

// NetworkZone implements [registry.ZoneAttrs].
func (a *fixedAttrs) NetworkZone() string { return a.network }

// ClientToken returns the name of the client's token.
func (a *fixedAttrs) ClientToken() string { return a.token }

func (a *fixedAttrs) reads() *registry.Reads { return a.may }

// guardWorker must be deferred by each goroutine that works for a request. If
// the goroutine panics, only its own part of the answer fails.
func (s *Server) guardWorker() {
	if cause := recover(); cause != nil {
		s.counters.panics.Add(1)
		s.deps.Logger.Error("worker panicked", "panic", cause, "stack", string(debug.Stack()))
	}
}
