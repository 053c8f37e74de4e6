package gossip

import (
	"maps"

	"github.com/edgecache/edgecache/gossip/internal/keyring"
	"github.com/edgecache/edgecache/gossip/protocol"
)

// kindAgreedKey is the first byte of a frame with the sender's [keyring.DrawnKey].
// Older nodes skip it.
const kindAgreedKey = 0x52

// keySharing has the streams on which this node has told its present key.
type keySharing map[protocol.Conn]bool

// shareKey tells the agreed key to the members that have not heard it from this
// node.
func (d *driver) shareKey() {
	if d.agreed == nil {
		return
	}
	key := d.validKey()
	maps.DeleteFunc(d.keySharing, func(conn protocol.Conn, _ bool) bool { return d.streams[conn] == nil })
	for conn, s := range d.streams {
		if d.keySharing[conn] {
			continue
		}
		if id, ready := d.core.Peer(conn); ready && d.members.stays(id) {
			d.keySharing[conn] = s.Send(key.Append([]byte{kindAgreedKey}))
		}
	}
}

// validKey returns the agreed key. If a member was expelled since the key was
// drawn, it draws another one first.
func (d *driver) validKey() keyring.DrawnKey {
	if expelled := d.members.expelledDigest(); d.agreed.Current().Expelled != expelled {
		d.useKey(keyring.Draw(expelled))
	}
	return d.agreed.Current()
}

func (d *driver) useKey(k keyring.DrawnKey) {
	clear(d.keySharing)
	if err := d.agreed.Use(k); err != nil {
		d.log.Error("gossip: the members' gossip key cannot be used", "err", err)
	}
}

// receiveKey handles the key that a member uses. If the two nodes know of
// different expulsions, it is ignored: the node that learns of one next draws a
// key and tells it.
func (d *driver) receiveKey(conn protocol.Conn, data []byte) {
	from, ready := d.core.Peer(conn)
	theirs, ok := keyring.ParseDrawnKey(data)
	if d.agreed == nil || !ok || !ready || !d.members.stays(from) {
		return
	}
	switch own := d.validKey(); {
	case theirs.Expelled != own.Expelled:
	case own.Beats(theirs):
		delete(d.keySharing, conn) // the member may have had to ignore this node's key before
	default:
		if theirs != own {
			d.useKey(theirs)
		}
		d.agreed.NoteSharedBy(from)
	}
}
