package gossip

import (
	"context"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/internal/base/retry"
)

// seekMost is the longest pause between two tries at an address in gossip.join.
// A node that has answered there once is a member, and redial dials members
// more often.
const seekMost = 4 * time.Second

// A seed is an address in gossip.join.
type seed struct {
	address string
	found   atomic.Pointer[[]string] // the addresses of its host; nil: not looked up yet

	lookedUp time.Time // when found was set; only seek uses this and misses
	misses   int       // how many tries in a row found that a stream is missing
}

// joins reports whether an address is one at which gossip.join looks for nodes.
func (n *Node) joins(address string) bool {
	return slices.ContainsFunc(n.seeds, func(s *seed) bool {
		found := s.found.Load()
		return found != nil && slices.Contains(*found, address)
	})
}

// joinsOnlyItself reports whether gossip.join names no other node than this one. It is true without gossip.join.
func (n *Node) joinsOnlyItself() bool {
	isOther := func(address string) bool { return !n.peers.hasAddress(address, n.self) }
	return !slices.ContainsFunc(n.seeds, func(s *seed) bool {
		found := s.found.Load()
		mayBeOther := found == nil || len(*found) == 0 || slices.ContainsFunc(*found, isOther)
		return mayBeOther && s.address != n.opts.Advertise
	})
}

// looksNowhere reports whether each address in gossip.join is known to be this node's own.
// Such a node is one at which the others look for their cluster.
func (n *Node) looksNowhere() bool {
	silent, _ := n.countSeeds(func(id protocol.NodeID) bool { return id == n.self() })
	return silent == 0
}

// seeking reports whether this node and its fellow members answer at no more than half of the
// addresses in gossip.join.
func (n *Node) seeking() bool {
	silent, all := n.countSeeds(func(id protocol.NodeID) bool { return id == n.self() || n.members.has(id) })
	return silent > 0 && 2*silent >= all
}

// countSeeds returns at how many addresses in gossip.join none of some nodes answers, and how many
// addresses there are.
func (n *Node) countSeeds(wanted func(protocol.NodeID) bool) (silent, all int) {
	answers := func(address string) bool {
		return address == n.reachedAt() || slices.ContainsFunc(n.peers.at(address, n.self()), wanted)
	}
	all = len(n.seedsWithout(func(string) bool { return false }))
	if slices.Contains(n.opts.Join, n.reachedAt()) {
		all++ // seedsWithout never returns it
	}
	return len(n.seedsWithout(answers)), all
}

// seek dials the addresses of a seed until the node is closed.
func (d *dialer) seek(s *seed) {
	for pause := time.Duration(0); retry.Sleep(d.ctx, pause) == nil; {
		pause = d.seekOnce(s)
	}
}

// seekOnce dials the addresses of a seed to which there is no stream. It
// returns how long to wait before the next call. It looks the host up again at
// each call, but only now and then if no stream is missing.
func (d *dialer) seekOnce(s *seed) (pause time.Duration) {
	missing, known := d.missing(s)
	if !known || len(missing) > 0 || time.Since(s.lookedUp) >= seekMost {
		found := d.resolve(s.address)
		s.found.Store(&found)
		s.lookedUp = time.Now()
		missing, _ = d.missing(s)
	}
	if !d.streamless() {
		var dialing sync.WaitGroup
		for _, address := range missing {
			dialing.Go(func() { d.dial(d.ctx, address) })
		}
		dialing.Wait()
	}
	if s.misses++; len(missing) == 0 {
		s.misses = 0
	}
	return retry.Backoff{Min: dialEvery, Max: seekMost, Jitter: 0.4}.After(s.misses)
}

// missing returns the addresses of a seed to which there is no stream. known is
// false until the seed's host has been looked up.
func (d *dialer) missing(s *seed) (list []string, known bool) {
	found := s.found.Load()
	if found == nil {
		return nil, false
	}
	for _, address := range *found {
		if !d.peers.hasAddress(address, d.self) {
			list = append(list, address)
		}
	}
	return list, true
}

// metSeeds reports whether there are streams to all addresses in gossip.join.
func (d *dialer) metSeeds() bool {
	for _, s := range d.seeds {
		if missing, known := d.missing(s); !known || len(missing) > 0 {
			return false
		}
	}
	return true
}

// silentSeeds returns the addresses in gossip.join at which this node has met nobody.
func (n *Node) silentSeeds() []string {
	return n.seedsWithout(func(address string) bool { return n.peers.hasAddress(address, n.self) })
}

// seedsWithout returns the addresses in gossip.join that give no answer. Of a host with IPv4
// and IPv6, it counts the family in which fewer are silent, because a node may listen on only one.
func (n *Node) seedsWithout(answers func(address string) bool) (silent []string) {
	for _, s := range n.seeds {
		found := s.found.Load()
		switch {
		case s.address == n.reachedAt(): // behind NAT, a node may not reach itself there
		case found == nil:
			silent = append(silent, s.address)
		default:
			silent = append(silent, silentAmong(*found, answers)...)
		}
	}
	slices.Sort(silent)
	return slices.Compact(silent)
}

func silentAmong(addresses []string, answers func(string) bool) []string {
	byFamily := map[bool][]string{}
	for _, address := range addresses {
		v6 := strings.HasPrefix(address, "[")
		silent := byFamily[v6]
		if !answers(address) {
			silent = append(silent, address)
		}
		byFamily[v6] = silent
	}
	v4, hasV4 := byFamily[false]
	if v6, hasV6 := byFamily[true]; !hasV4 || hasV6 && len(v6) < len(v4) {
		return v6
	}
	return v4
}

// met returns how many nodes are connected, including this one.
func (n *Node) met() int { return n.peers.others(n.self()) + 1 }

// refused reports whether a refusal forbids this node to begin a cluster. Nodes that
// have no cluster themselves forbid it only to a minority, so that two groups with
// different keys do not begin one each.
func (n *Node) refused(silent int) bool {
	attached, unattached := n.unreached.byNodes()
	outnumbered := unattached && n.met() <= silent
	return attached || outnumbered || n.refusals.ofThis() != "" || len(n.outdated.recent()) > 0
}

// resolve returns all addresses of a host. If they cannot be looked up, it
// returns the address as it was given.
func (d *dialer) resolve(address string) []string {
	host, port, err := net.SplitHostPort(address)
	if err != nil || net.ParseIP(host) != nil {
		return []string{address}
	}
	ctx, cancel := context.WithTimeout(d.ctx, dialLimit)
	defer cancel()
	ips, err := net.DefaultResolver.LookupHost(ctx, host)
	if err != nil || len(ips) == 0 {
		return []string{address}
	}
	var list []string
	for _, ip := range ips {
		list = append(list, net.JoinHostPort(ip, port))
	}
	return list
}
