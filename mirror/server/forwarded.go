package server

import (
	"slices"

	"github.com/edgecache/edgecache/internal/netio/access"
	"github.com/edgecache/edgecache/mirror"
)

// The origin must take no client for somebody more trusted. Who the client is depends on the request's sender,
// which is the node's peer, or whom the trusted proxies in front name:
//
//	the sender                                    the client
//	names nobody, or has a public address         is the sender
//	names somebody, and has a private address     is unknown
//
// [mirror.MayHideClient] has the reason. Filters and guards judge the same address that the origin does.

const headerFor, headerProto = "X-Forwarded-For", "X-Forwarded-Proto"

// vouch leaves in a request only those forwarded headers that the origin may believe. It runs before
// filters and handlers, which believe them too.
func (c *conn) vouch() error {
	r := &c.request
	if c.inner == nil && r.fields.NameClient() { // a handler has only seen true addresses
		c.vouchForAddress()
	}
	if !c.setup.Website {
		return nil
	}
	if r.lists("Connection", headerProto) {
		return malformed("Connection names " + headerProto + ", which the origin needs; leave it out")
	}
	if c.inner == nil || !c.inner.asker.setup.Website {
		r.fields = r.fields.WithoutForged(c.guest.FromTrustedProxy())
	}
	scheme, _ := c.schemeAndHost()
	r.replace(headerProto, scheme[:len(scheme)-len("://")])
	return nil
}

// vouchForAddress finds the client of a request that names one.
func (c *conn) vouchForAddress() {
	sender, isFirstHop := c.guest.Sender()
	if mirror.MayHideClient(sender, isFirstHop) {
		c.guest.SetClientIP(c.setup.unknownClient)
		c.noteUnknownClient(sender)
	}
	if !c.guest.FromTrustedProxy() {
		c.vouched = c.guest.ClientIP().AppendTo(c.vouched[:0])
		c.request.fields = c.request.fields.WithClient(asString(c.vouched))
	}
}

// getsAddress reports whether the origin gets the client's address from the node. It is
// added only on the way to the origin, so that a hit allocates nothing.
func (t *transaction) getsAddress() bool { return t.setup.Website || t.request.has(headerFor) }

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
