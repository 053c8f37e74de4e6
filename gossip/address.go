package gossip

import (
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// addressEvery is how often a node checks its address, apart from whenever a
// stream opens.
const addressEvery = 2 * time.Second

// An address is that of this machine's addresses which the node advertises for
// listeners on all interfaces.
type address struct {
	chosen       atomic.Pointer[netip.Addr] // the zero Addr: others can reach none
	streamOpened chan struct{}
}

func (a *address) host() netip.Addr {
	if host := a.chosen.Load(); host != nil {
		return *host
	}
	return netip.Addr{}
}

func (a *address) lookAgain() {
	select {
	case a.streamOpened <- struct{}{}:
	default:
	}
}

// chooseHost returns the address that this machine has on most of its streams.
// Without streams to other machines, it returns the present address if the
// machine still has it, or else its first one that others can reach, IPv4 before
// IPv6. The present address wins a tie.
func chooseHost(present netip.Addr, streams []netip.Addr, interfaces func() ([]net.Addr, error)) netip.Addr {
	best, uses := present, map[netip.Addr]int{}
	for _, host := range streams {
		if host.IsGlobalUnicast() {
			uses[host]++
		}
	}
	for _, host := range streams {
		if uses[host] > uses[best] {
			best = host
		}
	}
	if len(uses) > 0 {
		return best
	}
	all, err := interfaces()
	if err != nil {
		return present
	}
	var own []netip.Addr
	for _, a := range all {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil && prefix.Addr().Unmap().IsGlobalUnicast() {
			own = append(own, prefix.Addr().Unmap())
		}
	}
	switch {
	case slices.Contains(own, present):
		return present
	case len(own) == 0:
		return netip.Addr{}
	}
	return own[max(slices.IndexFunc(own, netip.Addr.Is4), 0)]
}

// withHost returns the host:port at which peers reach a listener. If it listens
// on all interfaces, that is at host, or without one at the loopback.
func withHost(listener net.Addr, host netip.Addr) string {
	at, err := netip.ParseAddrPort(listener.String())
	switch {
	case err != nil || !at.Addr().Unmap().IsUnspecified():
		return listener.String()
	case host.IsValid():
	case at.Addr().Unmap().Is4():
		host = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	default:
		host = netip.IPv6Loopback()
	}
	return netip.AddrPortFrom(host, at.Port()).String()
}

// hostOf returns the IP address in a host:port, or the zero Addr.
func hostOf(address string) netip.Addr {
	at, _ := netip.ParseAddrPort(address)
	return at.Addr().Unmap()
}

// Neighbors returns how many other members run on this machine. Those that are away count too.
func (n *Node) Neighbors() int {
	if !n.driven.Load() { // it has no address yet
		return 0
	}
	var addresses []string
	for _, hello := range n.peers.allHellos() {
		addresses = append(addresses, hello.Address)
	}
	return countNeighbors(n.reachedAt(), addresses)
}

// countNeighbors counts the different addresses that have the host of own, or are of the loopback.
func countNeighbors(own string, addresses []string) int {
	here, _, _ := net.SplitHostPort(own)
	near := map[string]bool{}
	for _, address := range addresses {
		host, _, err := net.SplitHostPort(address)
		if err == nil && address != own && (host == here || hostOf(address).IsLoopback()) {
			near[address] = true
		}
	}
	return len(near)
}

// guessAddress chooses an address before there are streams. The one by which the
// members know this node is the best guess.
func (n *Node) guessAddress() {
	last := hostOf(n.transport.Addr().String())
	members, _ := n.journal.members()
	for _, m := range members {
		if m.ID == n.self() && last.IsUnspecified() {
			last = hostOf(m.Address)
		}
	}
	host := chooseHost(last, nil, net.InterfaceAddrs)
	n.address.chosen.Store(&host)
}

// followAddress renews the advertised address until the node is closed, unless
// the configuration names it.
func (n *Node) followAddress() {
	if n.opts.Advertise != "" || !hostOf(n.transport.Addr().String()).IsUnspecified() {
		return
	}
	tick := time.NewTicker(addressEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-n.address.streamOpened:
		case <-n.ctx.Done():
			return
		}
		present := n.address.host()
		if host := chooseHost(present, n.peers.localHosts(n.self()), net.InterfaceAddrs); host != present && host.IsValid() {
			n.move(host)
		}
	}
}

// move advertises another address. The streams are opened again, because each
// has told its peer the old one.
func (n *Node) move(host netip.Addr) {
	was := n.reachedAt()
	n.address.chosen.Store(&host)
	n.log.Info("gossip: peers reach this node", "at", n.reachedAt(), "instead_of", was)
	n.post(protocol.Moved{Address: n.reachedAt()})
	n.reopenMemberlist()
	n.peers.closeStreams()
}
