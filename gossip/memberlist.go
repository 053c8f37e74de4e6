package gossip

import (
	"cmp"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/edgecache/edgecache/gossip/protocol"
)

type memberBroadcast = memberlist.Broadcast

// A memberlistNode is this node's part in memberlist: a second path for invalidations, a
// failure detector beside the heartbeats on streams, and an address book. Nothing
// depends on what it says. Only streams decide who is a member and what is
// confirmed.
type memberlistNode struct {
	node *Node
	log  *slog.Logger
	list *memberlist.Memberlist
	name string // this node's name in memberlist, see openMemberlist
	at   string // the host:port at which others reach it

	queue      memberlist.TransmitLimitedQueue
	recent     recentRecords
	unreadable sync.Once
	ended      sync.Once
	unmet      sync.Once
	misled     atomic.Bool // a node was logged that took the port for another, see mistaken

	received, bad, refused, dropped atomic.Uint64

	mu    sync.Mutex                // protects alive
	alive map[string]protocol.Hello // the other nodes, by their names in memberlist
}

// A MemberlistStats counts the messages of memberlist since the start.
type MemberlistStats struct {
	Received uint64 // messages
	Bad      uint64 // messages that could not be read, or were forged
	Refused  uint64 // packets and connections with another key or label, or of another protocol
	Dropped  uint64 // messages that found a full queue
}

// Memberlist runs at shorter intervals than its defaults. That costs
// little, because it sends nothing while nothing is queued.
const (
	gossipEvery       = 50 * time.Millisecond
	gossipNodes       = 4
	retransmits       = 8 // times the logarithm of the number of nodes
	packetBytes       = 1400
	probeEvery        = time.Second
	probeTimeout      = 500 * time.Millisecond
	pushPullEvery     = 30 * time.Second
	memberlistTimeout = 2 * time.Second // of a connection
	leaveTimeout      = 200 * time.Millisecond
)

// startMemberlist starts memberlist, if the node is to run it.
func (n *Node) startMemberlist() error {
	if n.opts.Listen == "" {
		return nil
	}
	m, err := n.openMemberlist(n.opts.Listen)
	if err != nil {
		return err
	}
	n.memberlist.Store(m)
	n.wg.Go(m.joinPeers)
	return nil
}

// openMemberlist opens the sockets and joins memberlist.
func (n *Node) openMemberlist(address string) (*memberlistNode, error) {
	m := &memberlistNode{node: n, log: n.log, alive: map[string]protocol.Hello{}}
	logger := log.New(&memberlistLog{log: n.log, refused: &m.refused, dropped: &m.dropped}, "", 0)
	sockets, err := listenMemberlist(address, logger)
	if err != nil {
		return nil, err
	}
	sockets.cut, sockets.shuns, sockets.mistaken = &n.isolated, m.shuns, m.mistaken
	h := n.hello()
	c := memberlist.DefaultLANConfig()
	c.Transport, c.Logger, c.Label = sockets, logger, n.opts.Label
	c.AdvertiseAddr, c.AdvertisePort = n.memberlistHost(sockets), sockets.GetAutoBindPort()
	m.at = net.JoinHostPort(c.AdvertiseAddr, strconv.Itoa(c.AdvertisePort))
	// The name contains the epoch and the address, so that a node which has moved,
	// or runs on a copied disk, does not collide with another one in memberlist.
	m.name = fmt.Sprintf("%x-%x-%s", uint64(h.Node), h.Epoch, m.at)
	c.Name = m.name
	if c.Keyring = n.keys.Memberlist(); n.agreed != nil {
		c.Keyring = n.agreed.Memberlist()
	}
	c.Delegate, c.Events, c.Alive = m, m, m
	c.GossipInterval, c.GossipNodes, c.RetransmitMult = gossipEvery, gossipNodes, retransmits
	c.ProbeInterval, c.ProbeTimeout, c.PushPullInterval, c.TCPTimeout = probeEvery, probeTimeout, pushPullEvery, memberlistTimeout
	c.GossipToTheDeadTime = 0 // the address may be a non-member's by now, and joinPeers finds a member that is back
	c.UDPBufferSize, c.EnableCompression = packetBytes, false
	m.queue.RetransmitMult = retransmits
	m.queue.NumNodes = func() int { return m.others() + 1 }
	if m.list, err = memberlist.Create(c); err != nil {
		return nil, errors.Join(err, sockets.Shutdown())
	}
	return m, nil
}

// reopenMemberlist restarts memberlist after the node's address has changed, because
// memberlist keeps the address with which it began.
func (n *Node) reopenMemberlist() {
	n.memberlistChange.Lock()
	defer n.memberlistChange.Unlock()
	old := n.memberlist.Load()
	if old == nil || n.ctx.Err() != nil {
		return
	}
	n.memberlist.Store(nil)
	if err := errors.Join(old.close(), n.startMemberlist()); err != nil {
		n.log.Warn("gossip: gossip.listen cannot be used: this node works with its streams alone", "err", err)
	}
}

func (n *Node) closeMemberlist() error {
	n.memberlistChange.Lock()
	defer n.memberlistChange.Unlock()
	if m := n.memberlist.Load(); m != nil {
		return m.close()
	}
	return nil
}

// close leaves memberlist. It tells the other nodes first, so that they do not have
// to find out.
func (m *memberlistNode) close() (err error) {
	m.ended.Do(func() {
		if err := m.list.Leave(leaveTimeout); err != nil {
			m.log.Debug("gossip: the others are not told in time that this node ends", "err", err)
		}
		err = m.list.Shutdown()
	})
	return err
}

// announce tells the other nodes that this node has another id or epoch.
func (m *memberlistNode) announce() {
	if err := m.list.UpdateNode(memberlistTimeout); err != nil {
		m.log.Debug("gossip: not told in time that this node began anew", "err", err)
	}
}

// memberlistHost returns the IP address at which peers reach this node's memberlist.
func (n *Node) memberlistHost(sockets *memberlistSockets) string {
	own := withHost(&net.TCPAddr{IP: sockets.ip, Port: 1}, n.address.host())
	at := cmp.Or(n.opts.Advertise, own)
	host, _, _ := net.SplitHostPort(at)
	if ip, err := hostIP(host); err == nil {
		return ip.String()
	}
	n.log.Warn("gossip: the host of gossip.advertise cannot be looked up: peers reach gossip.listen at this machine's own address", "advertise", at)
	host, _, _ = net.SplitHostPort(own)
	return host
}

// NotifyJoin implements memberlist.EventDelegate.
func (m *memberlistNode) NotifyJoin(n *memberlist.Node) {
	h, err := parseMeta(n.Meta)
	if err != nil || n.Name == m.name {
		return
	}
	h.Gossip = n.Address()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.alive[n.Name] = h
}

// NotifyUpdate implements memberlist.EventDelegate.
func (m *memberlistNode) NotifyUpdate(n *memberlist.Node) { m.NotifyJoin(n) }

// NotifyLeave implements memberlist.EventDelegate.
func (m *memberlistNode) NotifyLeave(n *memberlist.Node) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.alive, n.Name)
}

func (m *memberlistNode) others() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.alive)
}

func (m *memberlistNode) alone() bool { return m.others() == 0 }

// nodes returns what the other live nodes say of themselves.
func (m *memberlistNode) nodes() []protocol.Hello {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(maps.Values(m.alive))
}

// GetBroadcasts implements memberlist.Delegate.
func (m *memberlistNode) GetBroadcasts(overhead, limit int) [][]byte {
	return m.queue.GetBroadcasts(overhead, limit)
}

// NodeMeta implements memberlist.Delegate.
func (m *memberlistNode) NodeMeta(limit int) []byte { return appendMeta(nil, m.node.hello(), limit) }

// LocalState implements memberlist.Delegate. The nodes exchange no state, since
// streams do that.
func (m *memberlistNode) LocalState(bool) []byte { return nil }

// MergeRemoteState implements memberlist.Delegate.
func (m *memberlistNode) MergeRemoteState([]byte, bool) {}

// broadcast sends an invalidation to some peers. It may get lost, which does no
// harm, because streams carry it, too.
func (m *memberlistNode) broadcast(r protocol.Record) {
	if r.Change != nil || m.alone() {
		return
	}
	if m.queue.NumQueued() >= mostQueued {
		m.dropped.Add(1)
		return
	}
	m.queue.QueueBroadcast(message(appendMessage(nil, r, longestSent-len(m.node.opts.Label))))
}

// Memberlist returns the counters of memberlist.
func (n *Node) Memberlist() MemberlistStats {
	m := n.memberlist.Load()
	if m == nil {
		return MemberlistStats{}
	}
	return MemberlistStats{Received: m.received.Load(), Bad: m.bad.Load(), Refused: m.refused.Load(), Dropped: m.dropped.Load()}
}

// GossipAddress returns the host:port of memberlist, or "" if there is none.
func (n *Node) GossipAddress() string {
	if m := n.memberlist.Load(); m != nil {
		return m.at
	}
	return ""
}
