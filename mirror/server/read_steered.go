package server

import (
	"github.com/edgecache/edgecache/mirror"
)

// isSteered reports whether a fresh copy would be from the wrong instances for this client.
func (c *conn) isSteered() (bool, error) {
	o, r := c.setup, &c.request
	if o.Service == nil {
		return false, nil
	}
	return o.upstream.Steers(c.server.base, &o.Options, mirror.Sender{Target: r.target, Fields: r.fields, Address: c.guest.ClientIP(), Token: c.guest.ClientToken()})
}
