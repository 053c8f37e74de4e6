package gossip

import (
	"cmp"
	"maps"
	"slices"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/internal/model/ownership"
)

// announcements has what was said on each stream. An announcement is sent when
// it changes, and holds as long as its stream lives and its sender answers
// heartbeats. So the heartbeats renew all leases, and an idle cluster sends nothing
// more.
type announcements struct {
	heard map[protocol.Conn]*ownership.Announcement
	told  map[protocol.Conn]*ownership.Announcement
}

func newAnnouncements() announcements {
	return announcements{heard: map[protocol.Conn]*ownership.Announcement{}, told: map[protocol.Conn]*ownership.Announcement{}}
}

// noteOwners sends this node's announcement to the peers that lack it, and makes
// a new table if anything has changed.
func (d *driver) noteOwners() {
	a, own, workers := &d.announcements, d.announced(), d.core.Workers()
	member := func(id protocol.NodeID, name, zone string, said *ownership.Announcement) ownership.Member {
		_, works := slices.BinarySearch(workers, id)
		return ownership.Member{ID: uint64(id), Node: name, Zone: zone, Self: id == d.identity.Node, Synced: works, Starved: d.core.IsStarved(id), Said: said}
	}
	members := append(make([]ownership.Member, 0, 1+len(d.streams)), member(d.identity.Node, d.opts.Name, d.opts.Zone, own))
	var frame []byte
	for conn, s := range d.streams {
		id, ready := d.core.Peer(conn)
		of, known := d.peers.of(s)
		if !ready || !known {
			continue
		}
		if a.told[conn] != own {
			if frame == nil {
				frame = appendAnnouncement(nil, own)
			}
			if s.Send(frame) {
				a.told[conn] = own
			}
		}
		if said := a.heard[conn]; said != nil {
			members = append(members, member(id, of.hello.Name, of.hello.Zone, said))
		}
	}
	closed := func(conn protocol.Conn, _ *ownership.Announcement) bool { return d.streams[conn] == nil }
	maps.DeleteFunc(a.heard, closed)
	maps.DeleteFunc(a.told, closed)
	slices.SortFunc(members, func(a, b ownership.Member) int { return cmp.Compare(a.ID, b.ID) })
	if !slices.Equal(d.Ownership().Members(), members) {
		d.owners.table.Store(ownership.Choose(members))
	}
}

// receiveOwnershipFrame handles a frame about ownership.
func (d *driver) receiveOwnershipFrame(conn protocol.Conn, data []byte) {
	s := d.streams[conn]
	if s == nil {
		return
	}
	frame, err := parseOwnershipFrame(data)
	if err != nil {
		d.log.Warn("gossip: a peer breaks the protocol: its stream is closed", "peer", s.RemoteAddr(), "err", err)
		s.Close()
		return
	}
	peer, ready := d.core.Peer(conn)
	switch f := frame.(type) {
	case *ownership.Announcement:
		d.announcements.heard[conn] = f
		d.owners.noteReturn(uint64(peer), f.Returns)
	case ownership.Request:
		if l := d.links[conn]; l != nil && ready {
			d.sendSoon(l, outgoing{frame: appendReply(nil, d.local.WatchFor(f))})
		}
	case ownership.Reply:
		if ready {
			d.local.NoteWatchLeases(uint64(peer), f)
		}
	}
}
