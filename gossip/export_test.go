package gossip

import (
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// CutStreams closes all streams of the node and lets it open no others. Its
// memberlist goes on.
func (n *Node) CutStreams() {
	n.streamsCut.Store(true)
	n.peers.closeStreams()
}

// MessageOf returns the message that memberlist sends for a record.
func (n *Node) MessageOf(r protocol.Record) []byte {
	return appendMessage(nil, r, longestSent-len(n.opts.Label))
}

// Met returns how many other nodes memberlist knows.
func (n *Node) Met() int { return n.memberlist.Load().others() }

// Owners returns how many nodes may own keys.
func Owners(n *Node) (count int) {
	for _, m := range n.Ownership().Members() {
		if m.Synced {
			count++
		}
	}
	return count
}

// AcceptWithin changes how long the owner of a key may take to answer, until
// restore is called. That holds for all nodes, so the test must not be parallel.
func AcceptWithin(d time.Duration) (restore func()) {
	old := acceptWithin
	acceptWithin = d
	return func() { acceptWithin = old }
}

// Renewed keeps the node's driver busy while change runs. After that, the driver
// looks first whether the journal has another id or epoch.
func Renewed(n *Node, change func()) {
	done := make(chan struct{})
	n.onDriver(func(d *driver) { change(); d.followJournal(); close(done) })
	<-done
}

// Waiting returns how many callers wait for records, and how many of them the
// core knows.
func Waiting(n *Node) (callers, core int) {
	done := make(chan struct{})
	n.onDriver(func(d *driver) { callers, core = len(d.waiters.byToken), d.core.Waiting(); close(done) })
	<-done
	return callers, core
}

// Ready returns how many streams are in use with their peers, and how many
// streams there are.
func Ready(n *Node) (ready, streams int) {
	done := make(chan struct{})
	n.onDriver(func(d *driver) {
		defer close(done)
		streams = len(d.streams)
		for conn := range d.streams {
			if _, ok := d.core.Peer(conn); ok {
				ready++
			}
		}
	})
	<-done
	return ready, streams
}

// AgreedKeys returns the keys that open packets of the node's memberlist, the one in
// use first.
func (n *Node) AgreedKeys() [][]byte { return n.agreed.Memberlist().GetKeys() }

// JoinMemberlist makes the node's memberlist exchange its state with the one at an address,
// as it does with a member whose death it has not noticed.
func (n *Node) JoinMemberlist(address string) (int, error) {
	return n.memberlist.Load().list.Join([]string{address})
}

// Silence returns for how long a member counts as silent.
func (n *Node) Silence(id uint64) time.Duration {
	out := make(chan time.Duration, 1)
	n.onDriver(func(d *driver) { out <- d.silence.total[protocol.NodeID(id)] })
	return <-out
}

// CloseStreams closes the node's streams, which it then opens again.
func (n *Node) CloseStreams() { n.peers.closeStreams() }

// ReconnectTimeout sets reconnectTimeout until restore is called.
func ReconnectTimeout(d time.Duration) (restore func()) {
	was := reconnectTimeout
	reconnectTimeout = d
	return func() { reconnectTimeout = was }
}
