package node

import (
	"slices"

	"github.com/edgecache/edgecache/internal/model/ownership"
)

// A new member that finds no majority cannot count the handlers of its cluster. It then takes the word of an
// older member, which vouches for each mirror that it serves itself with just the handlers that it announces.
// The new member also needs every handler of which it hears, so it admits no request that the older one would stop.
// It stays new until it is synced, and so vouches for nothing itself.

// servedMirrors returns the mirrors for which this member vouches. The caller holds n.reloading, or the node does not run yet.
func (n *Node) servedMirrors() (names []string) {
	if n.gossip == nil || isUnheard(n.peerHandlers) {
		return nil
	}
	for _, m := range n.inherited.Load().Mirrors {
		refuses := n.reloads.former.refuses(m.Name) || unmet(m.Handlers, n.plugins.Handlers(), m.Name) != nil
		if !refuses && !n.lacksModule(m.Name) {
			names = append(names, m.Name)
		}
	}
	return names
}

// afterVouching adds what a new member hears to the facts that it lacks, and to the mirrors that were
// vouched for. Both last when their source falls silent, so an outage neither opens nor closes a mirror.
func afterVouching(heard []ownership.Member, own handlerChains, lacked []handlerFact, vouched []string) ([]handlerFact, []string) {
	lacked, vouched = slices.Clone(lacked), slices.Clone(vouched)
	for _, m := range heard {
		if !m.Self {
			lacked, vouched = append(lacked, announcedChains(m.Said).facts()...), append(vouched, m.Said.Serves...)
		}
	}
	lacked = slices.DeleteFunc(lacked, own.holds)
	slices.SortFunc(lacked, handlerFact.compare)
	slices.Sort(vouched)
	return slices.Compact(lacked), slices.Compact(vouched)
}

// followVouching is [Node.compareHandlers] for a new member that is not synced.
func (n *Node) followVouching(heard []ownership.Member) {
	n.reloading.Lock()
	defer n.reloading.Unlock()
	lacked, vouched := afterVouching(heard, chainsOf(n.plugins.Handlers(), n.config), n.peerHandlers, n.vouched)
	if !slices.Equal(lacked, n.peerHandlers) || !slices.Equal(vouched, n.vouched) {
		n.vouched = vouched
		n.setPeerHandlers(lacked)
	}
}

// awaitsHandlers reports whether this member is new, and nobody has told it the handlers of a mirror.
// The caller holds n.reloading, or the node does not run yet.
func (n *Node) awaitsHandlers(mirror string) bool {
	return isUnheard(n.peerHandlers) && !slices.Contains(n.vouched, mirror)
}
