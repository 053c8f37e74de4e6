package node

import (
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/model/ownership"
)

// Kubernetes has one probe for two questions: may this pod get clients, and may a rolling update stop
// the next pod? So a member waits for its copies only before its first clients, and only while others serve them.

// These limits count from the start of the node.
const (
	copiesWaitLimit  = 5 * time.Minute
	clusterWaitLimit = 30 * time.Second // without its cluster, a member gets no copies
)

// A copiesWait is the wait of a member that has started. Once it is over, it never begins again.
type copiesWait struct {
	mu   sync.Mutex // protects over, and orders the announcements of it
	over bool
}

// copiedOnce reports whether the wait is over. It does not end while the node is unready for another reason.
func (n *Node) copiedOnce(ready bool) bool {
	w := &n.copiesWait
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.over && ready {
		w.over = !n.isReplica() || n.endsCopiesWait()
	}
	n.announce(func(a *ownership.Announcement) { a.Starting = !w.over })
	return w.over
}

func (n *Node) endsCopiesWait() bool {
	f := startFacts{uptime: time.Since(n.started), synced: n.synced()}
	for _, m := range n.Members() {
		if m.State == "alive" {
			f.alive++
		}
	}
	f.heard, f.settled = n.gossip.Ownership().Members(), n.copied()
	over, early := f.endsWait()
	if early != "" {
		n.log.Info("ready before the copies have settled", "because", early, "queued", n.cache.Replication().Queued)
	}
	return over
}

// startFacts are what decides whether a member goes on waiting. Both counts of members include it.
type startFacts struct {
	uptime          time.Duration
	synced, settled bool
	alive           int
	heard           []ownership.Member
}

// endsWait also says why, if the wait ends without the copies.
func (f startFacts) endsWait() (over bool, early string) {
	joined := f.synced && len(f.heard) >= f.alive
	switch {
	case joined && f.settled:
		return true, ""
	case f.uptime >= copiesWaitLimit:
		return true, "they take more than " + copiesWaitLimit.String()
	case !joined && f.uptime < clusterWaitLimit:
		return false, ""
	case !f.synced:
		return true, "the node is not synced"
	case 2*f.othersServing() < len(f.heard):
		return true, "fewer than half of the members serve clients"
	}
	return false, ""
}

func (f startFacts) othersServing() (count int) {
	for _, m := range f.heard {
		if !m.Self && !m.Said.Starting && !m.Said.Draining {
			count++
		}
	}
	return count
}
