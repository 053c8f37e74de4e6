package server

import (
	"context"

	"github.com/edgecache/edgecache/mirror"
)

// A steeringUpstream is an [Upstream] whose servers may be chosen by filters.
type steeringUpstream interface {
	// Steers reports whether filters send a client's read to other servers than the fetch of its copy.
	Steers(ctx context.Context, naming *mirror.Options, client mirror.Sender) (bool, error)
}

// isSteered reports whether a fresh copy would be from the wrong instances for this client.
func (c *conn) isSteered() (bool, error) {
	o, r := c.setup, &c.request
	if o.Service == nil {
		return false, nil
	}
	origin, ok := o.upstream.(steeringUpstream)
	if !ok { // a leaf has not learned the mirror
		return false, nil
	}
	return origin.Steers(c.server.base, &o.Options, mirror.Sender{Target: r.target, Fields: r.fields, Address: c.guest.ClientIP(), Token: c.guest.ClientToken()})
}
