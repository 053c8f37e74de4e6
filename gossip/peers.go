package gossip

import (
	"maps"
	"net/netip"
	"sync"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/internal/netio/transfer"
)

// peers has the streams of this node, and what the nodes at their other ends
// say of themselves.
type peers struct {
	mu        sync.Mutex // protects the fields below
	byStream  map[*transport.Stream]peer
	last      protocol.Conn                      // the number of the newest stream
	nodes     map[protocol.NodeID]int            // how many streams lead to each node
	addresses map[string]int                     // how many streams lead to nodes that give an address as their own
	hellos    map[protocol.NodeID]protocol.Hello // the last one of each connected node, and of members that are away
	answered  map[string]protocol.NodeID         // which node last answered at an address that was dialed
}

// A peer is what is known of one stream.
type peer struct {
	conn   protocol.Conn
	hello  protocol.Hello
	bodies *transfer.Mux
}

func newPeers() *peers {
	return &peers{byStream: map[*transport.Stream]peer{}, nodes: map[protocol.NodeID]int{}, addresses: map[string]int{},
		hellos: map[protocol.NodeID]protocol.Hello{}, answered: map[string]protocol.NodeID{}}
}

// add gives a new stream its number.
func (p *peers) add(s *transport.Stream, hello protocol.Hello, bodies *transfer.Mux) protocol.Conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.last++
	p.byStream[s] = peer{p.last, hello, bodies}
	p.countLocked(hello, 1)
	p.hellos[hello.Node] = hello
	if address := s.Address(); address != "" {
		p.answered[address] = hello.Node
	}
	return p.last
}

// remove forgets a stream. It keeps the hello of a node that is or was a
// member, or that has another stream.
func (p *peers) remove(s *transport.Stream, isMember func(protocol.NodeID) bool) (peer, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	of, ok := p.byStream[s]
	if !ok {
		return of, false
	}
	delete(p.byStream, s)
	p.countLocked(of.hello, -1)
	if p.nodes[of.hello.Node] == 0 && !isMember(of.hello.Node) {
		delete(p.hellos, of.hello.Node)
	}
	return of, true
}

// keepOnly forgets the nodes that are neither connected nor in the list of members.
func (p *peers) keepOnly(listed func(protocol.NodeID) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.hellos, func(id protocol.NodeID, _ protocol.Hello) bool { return p.nodes[id] == 0 && !listed(id) })
}

func (p *peers) countLocked(hello protocol.Hello, by int) {
	count(p.nodes, hello.Node, by)
	count(p.addresses, hello.Address, by)
}

func count[K comparable](counts map[K]int, of K, by int) {
	if counts[of] += by; counts[of] == 0 {
		delete(counts, of)
	}
}

// of returns what is known of a stream.
func (p *peers) of(s *transport.Stream) (peer, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	of, ok := p.byStream[s]
	return of, ok
}

// hasAddress reports whether a node at an address is connected: one that gives
// it as its own address, or the one that last answered there. The latter may be
// this node itself.
func (p *peers) hasAddress(address string, self func() protocol.NodeID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.addresses[address] > 0 {
		return true
	}
	id, ok := p.answered[address]
	return ok && (p.nodes[id] > 0 || id == self())
}

// at returns the nodes that may be at an address: those that are connected and give it as their
// own, and the one that last answered there, if that is connected or this node itself.
func (p *peers) at(address string, self protocol.NodeID) (list []protocol.NodeID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, of := range p.byStream {
		if of.hello.Address == address {
			list = append(list, of.hello.Node)
		}
	}
	if id, ok := p.answered[address]; ok && (p.nodes[id] > 0 || id == self) {
		list = append(list, id)
	}
	return list
}

// answeredAt returns the node that last answered at an address that was dialed.
func (p *peers) answeredAt(address string) protocol.NodeID {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.answered[address]
}

// connectedTo reports whether a stream leads to a node.
func (p *peers) connectedTo(id protocol.NodeID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.nodes[id] > 0
}

// met reports whether another node has ever answered, or is connected to this
// one.
func (p *peers) met(self protocol.NodeID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, id := range p.answered {
		if id != self {
			return true
		}
	}
	return len(p.byStream) > 0
}

// connected returns the hellos of the peers of all streams.
func (p *peers) connected() []protocol.Hello {
	p.mu.Lock()
	defer p.mu.Unlock()
	list := make([]protocol.Hello, 0, len(p.byStream))
	for _, of := range p.byStream {
		list = append(list, of.hello)
	}
	return list
}

// closeStreams closes all streams, and returns how many there were.
func (p *peers) closeStreams() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	for s := range p.byStream {
		s.Close()
	}
	return len(p.byStream)
}

// allHellos returns the last hellos of peers, and of members that are away.
func (p *peers) allHellos() map[protocol.NodeID]protocol.Hello {
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.hellos)
}

// localHosts returns this machine's address on each stream to another node.
func (p *peers) localHosts(self protocol.NodeID) (list []netip.Addr) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for s, of := range p.byStream {
		if of.hello.Node != self {
			list = append(list, hostOf(s.LocalAddr().String()))
		}
	}
	return list
}

// others returns how many other nodes are connected.
func (p *peers) others(self protocol.NodeID) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.nodes) - min(p.nodes[self], 1)
}
