package rollout

import (
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ownership"
)

// A node that starts is unsure of the wanted versions, since it may have missed a rollout.
// That ends when it has heard them, or finds itself cut off and goes on with what it has.

const orientEvery = 25 * time.Millisecond

// orient asks the peers of a starting member, until it has heard enough or is cut off. A node
// that knows no peers has yet to enter a cluster, or to begin one.
func (m *Member) orient(answered map[uint64]bool) {
	defer m.lookSoon()
	defer m.beSure()
	for giveUp := time.Now().Add(max(m.options.ReadyAfter, lostAfter)); len(m.host.Plugins()) > 0 && time.Now().Before(giveUp); {
		for _, p := range m.askWanted(slices.DeleteFunc(m.reachable(), func(p ownership.Peer) bool { return answered[p.ID] })) {
			answered[p.ID] = true
		}
		peers := m.peers()
		if soon := time.Now().Add(lostAfter); len(peers) > 0 && soon.Before(giveUp) {
			giveUp = soon
		}
		if m.heardEnough(peers, answered) || retry.Sleep(m.ctx, orientEvery) != nil {
			return
		}
	}
}

// heardEnough reports whether all connected peers have answered, and are a majority with this
// node. One of those has then taken part in the last rollout.
func (m *Member) heardEnough(peers []ownership.Peer, answered map[uint64]bool) bool {
	if len(peers) == 0 {
		return m.cluster.Synced() && len(m.peers()) == 0 // It may just have entered a cluster.
	}
	heard := 1
	for _, p := range peers {
		if answered[p.ID] {
			heard++
		} else if p.Connected {
			return false
		}
	}
	return 2*heard > len(peers)+1
}

// followSync asks all peers as soon as a member is synced again, since it may have missed a
// rollout meanwhile. One that refuses lookups while it is not synced goes on refusing until then.
func (m *Member) followSync() {
	setRejoins := func(on bool) {
		m.mu.Lock()
		m.rejoins = on && m.options.RefusesUnsynced
		m.mu.Unlock()
		m.review()
	}
	for retry.Sleep(m.ctx, followEvery) == nil {
		if m.cluster.Synced() || !slices.ContainsFunc(m.host.Plugins(), func(p Plugin) bool { return p.Filter }) {
			continue
		}
		setRejoins(true)
		for !m.cluster.Synced() {
			if retry.Sleep(m.ctx, orientEvery) != nil {
				return
			}
		}
		m.askWanted(m.reachable())
		setRejoins(false)
	}
}

// CutOff tells a leaf that no parent takes it.
func (m *Member) CutOff() { m.beSure() }

func (m *Member) beSure() {
	m.mu.Lock()
	m.unsure = false
	m.mu.Unlock()
	m.review()
}
