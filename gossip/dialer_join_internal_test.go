package gossip

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// within reports whether a pause is the given wait with its jitter.
func within(pause, wait time.Duration) bool { return pause >= wait*3/5 && pause <= wait }

// An address that is not reached is tried at longer and longer intervals. Once
// a node there is connected, no matter who dialed, and is then lost, the
// intervals begin with the shortest again.
func TestSeekingBeginsAnewOnceAllAreMet(t *testing.T) {
	d := &dialer{Node: &Node{peers: newPeers()}}
	d.Isolate(true) // so that it dials nobody
	s := &seed{address: "127.0.0.1:1"}
	seek := func(what string, waits ...time.Duration) {
		t.Helper()
		for _, want := range waits {
			if pause := d.seekOnce(s); !within(pause, want) {
				t.Errorf("%s: the next try after %s, want about %s", what, pause, want)
			}
		}
	}
	seek("at first", dialEvery, 2*dialEvery, 4*dialEvery, 8*dialEvery, seekMost, seekMost)
	peer := protocol.Hello{Node: 2, Address: s.address}
	d.peers.countLocked(peer, 1)
	d.peers.countLocked(peer, 1) // both nodes dialed
	d.peers.countLocked(peer, -1)
	seek("met", dialEvery, dialEvery)
	d.peers.countLocked(peer, -1)
	seek("lost", dialEvery, 2*dialEvery)
}
