package server

import (
	"slices"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/plugin/web"
)

// vouchForWorker gives a request the headers that Cloudflare would have set, in place of those that the client has sent.
// The origin then gets the true ones, however the Worker passes the request on. What an earlier handler has set stays.
func (c *conn) vouchForWorker() {
	r := &c.request
	c.address = c.guest.ClientIP().AppendTo(c.address[:0])
	kept := r.fields[:0]
	for _, f := range r.fields {
		name := withDashes(f.Name)
		switch shown := web.ForWorker(name); {
		case shown == name, slices.ContainsFunc(c.set, func(s setField) bool { return s.Field == f && !s.copied }):
			kept = append(kept, f)
		case shown == web.HeaderClient && name == f.Name:
			kept = append(kept, mirror.Field{Name: f.Name, Value: asString(c.address)})
		}
	}
	r.fields = kept
	for _, name := range web.AddressHeaders {
		if !r.has(name) {
			r.fields = append(r.fields, mirror.Field{Name: name, Value: asString(c.address)})
		}
	}
}
