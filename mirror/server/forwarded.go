package server

import (
	"slices"

	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/mirror"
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

// fieldsForOrigin returns the headers of the request for the origin.
func (c *conn) fieldsForOrigin() mirror.Fields {
	if !c.getsAddress() {
		return c.request.fields
	}
	fields := slices.Clone(c.request.fields)
	fields.Set(mirror.Field{Name: headerFor, Value: c.guest.ClientIP().String()})
	return fields
}

// selectingFields is [conn.fieldsForOrigin] without an allocation. The result is valid until the next call.
func (t *transaction) selectingFields(guest access.Guest) mirror.Fields {
	if !t.getsAddress() {
		return t.request.fields
	}
	t.selecting, t.address = append(t.selecting[:0], t.request.fields...), guest.ClientIP().AppendTo(t.address[:0])
	t.selecting.Set(mirror.Field{Name: headerFor, Value: asString(t.address)})
	return t.selecting
}
