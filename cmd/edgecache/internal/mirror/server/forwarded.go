package server

import (
	"slices"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/netio/door"
)

const headerProto = "X-Forwarded-Proto"

// vouch leaves in a request to a web site only those forwarded headers that the origin may believe, and
// adds the scheme. It runs before filters and handlers, which believe them too. The client's address is
// added only on the way to the origin, so that a hit allocates nothing.
func (c *conn) vouch() error {
	r := &c.request
	if r.lists("Connection", headerProto) {
		return malformed("Connection names " + headerProto + ", which the origin needs; leave it out")
	}
	vouched := c.inner != nil && c.inner.asker.setup.Website // a handler of a site has only seen true ones
	if !vouched {
		r.fields = r.fields.WithoutForged(c.guest.FromTrustedProxy())
	}
	scheme, _ := c.schemeAndHost()
	r.replace(headerProto, scheme[:len(scheme)-len("://")])
	return nil
}

// fieldsFrom returns the headers of the request for the origin. As in a request that passes, the client
// cannot make up its address.
func (t *transaction) fieldsFrom(guest door.Guest) mirror.Fields {
	const name = "X-Forwarded-For"
	keeps := !t.request.has(name) || slices.Contains(t.setup.Forward, name)
	if keeps && !t.setup.Website {
		return t.request.fields
	}
	others := slices.DeleteFunc(slices.Clone(t.request.fields), func(f mirror.Field) bool { return f.Name == name })
	return append(others, mirror.Field{Name: name, Value: guest.ClientIP().String()})
}

func (c *conn) fieldsForOrigin() mirror.Fields { return c.fieldsFrom(c.guest) }
