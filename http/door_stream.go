package http

import (
	"net"

	"github.com/edgecache/edgecache/internal/netio/door"
)

// A streamGuest is one stream of a connection, and so takes no place among the connections.
type streamGuest struct{ mirrorGuest }

func (g *mirrorGuest) Stream(raw net.Conn, head door.Head) door.Guest {
	return &streamGuest{mirrorGuest{Head: head, door: g.door, raw: raw, secure: g.secure, peer: g.peer, owner: g.owner}}
}

func (g *streamGuest) Move(to door.Mirror) bool {
	g.door = to.(*mirrorDoor)
	return true
}

func (g *streamGuest) Close() {}
