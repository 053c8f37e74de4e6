package protocol_test

import (
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
)

func TestOnlyJoiningUnitesWithAStranger(t *testing.T) {
	const here = "edge-0:7402"
	own := protocol.Member{ID: 70, Entry: 1, In: true, Name: "other", Address: "other:7402"}
	dead := protocol.Member{ID: 71, Entry: 1, In: true, Name: "edge-0", Address: here}
	common := protocol.Member{ID: 2, Entry: 1, In: true, Name: "edge-1", Address: "edge-1:7402"}
	for name, row := range map[string]struct {
		connected protocol.Connected
		minor     uint16
		members   []protocol.Member
		unites    bool
	}{
		"dialed as a member":            {protocol.Connected{Dialed: true, Redialed: true}, 5, []protocol.Member{own}, false},
		"dialed to join":                {protocol.Connected{Dialed: true}, 5, []protocol.Member{own}, true},
		"it joins":                      {protocol.Connected{}, 5, []protocol.Member{own, dead}, true},
		"an older one joins":            {protocol.Connected{}, 4, []protocol.Member{own}, true},
		"an older one dials its member": {protocol.Connected{}, 4, []protocol.Member{own, dead}, false},
		"an older one of this cluster":  {protocol.Connected{}, 4, []protocol.Member{common, own, dead}, true},
	} {
		c := newCrowd(2)
		e := row.connected
		e.Conn, e.Peer = 9, protocol.Hello{Major: protocol.Major, Minor: row.minor, Node: own.ID, Epoch: 1}
		shown := c.step(e)
		shown += c.step(protocol.Received{Conn: 9, Frame: protocol.State{Full: true, Entered: true, Members: row.members}})
		if united := len(c.core.Members()) > 3; united != row.unites || (shown > 0) != row.unites {
			t.Errorf("%s: united %t, and was shown %d states", name, united, shown)
		}
	}
}

func TestAnUnsyncedStrangerUnitesOnlyIfTheMajorityHolds(t *testing.T) {
	for _, row := range []struct {
		dead              int
		unsynced, entered bool
		unites            bool
	}{{3, true, true, true}, {4, true, true, false}, {2, true, false, true}, {3, true, false, false}, {9, false, true, true}} {
		c, all := several(t, 3)
		members := []protocol.Member{{ID: 70, Entry: 1, In: true, Out: !row.entered}}
		for i := range protocol.NodeID(row.dead) {
			members = append(members, protocol.Member{ID: 71 + i, Entry: 1, In: true})
		}
		n := all[0]
		n.step(protocol.Connected{Conn: c.conns + 2, Peer: protocol.Hello{Major: protocol.Major, Minor: protocol.Minor, Node: 70, Epoch: 1}})
		n.step(protocol.Received{Conn: c.conns + 2, Frame: protocol.State{Full: true, Entered: row.entered, Unsynced: row.unsynced, Members: members}})
		if united := len(n.core.Members()) > 3; united != row.unites {
			t.Errorf("%+v: united %t", row, united)
		}
	}
}
