package http

import (
	"net"

	"github.com/edgecache/edgecache/internal/netio/access"
)

// A streamGuest is one stream of a connection, and so takes no place among the connections.
type streamGuest struct{ mirrorGuest }

func (g *mirrorGuest) Stream(raw net.Conn, head access.Head) access.Guest {
	return &streamGuest{mirrorGuest{Head: head, control: g.control, raw: raw, secure: g.secure, peer: g.peer, owner: g.owner}}
}

func (g *streamGuest) Move(to access.Mirror) bool {
	g.control = to.(*mirrorControl)
	return true
}

func (g *streamGuest) Close() {}
