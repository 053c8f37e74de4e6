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

const headerFor = "X-Forwarded-For"

// getsAddress reports whether the origin gets the client's address from the node. As in a request that passes, the client cannot make that up.
func (t *transaction) getsAddress() bool {
	return t.setup.Website || t.request.has(headerFor) && !slices.Contains(t.setup.Forward, headerFor)
}

// fieldsFrom returns the headers of the request for the origin.
func (t *transaction) fieldsFrom(guest door.Guest) mirror.Fields {
	if !t.getsAddress() {
		return t.request.fields
	}
	fields := slices.Clone(t.request.fields)
	fields.Set(mirror.Field{Name: headerFor, Value: guest.ClientIP().String()})
	return fields
}

func (c *conn) fieldsForOrigin() mirror.Fields { return c.fieldsFrom(c.guest) }

// selectingFields is fieldsForOrigin for a hit. The result is valid until the next call.
func (c *conn) selectingFields() mirror.Fields {
	if !c.getsAddress() {
		return c.request.fields
	}
	c.selecting, c.address = append(c.selecting[:0], c.request.fields...), c.guest.ClientIP().AppendTo(c.address[:0])
	c.selecting.Set(mirror.Field{Name: headerFor, Value: asString(c.address)})
	return c.selecting
}
