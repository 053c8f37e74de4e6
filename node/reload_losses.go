package node

import (
	"fmt"
	"slices"
	"time"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/upstream"
	"github.com/edgecache/edgecache/node/config"
)

// countingLimit bounds how long the count of one mirror's entries may hold up a reload.
const countingLimit = 5 * time.Second

// lossesOf returns a warning for each mirror whose entries a configuration would make stale or useless. The
// warnings go to other members, so they quote no setting. The caller holds n.reloading.
func (n *Node) lossesOf(next *config.Config) (warnings []string) {
	for _, r := range n.config.Registries {
		running, isMirror := n.sources[r.Name].Adapter.(*upstream.Source)
		if !isMirror {
			continue
		}
		if lost := n.lossOf(r.Name, running, next); lost.stale+lost.useless > 0 {
			warnings = append(warnings, "mirror "+r.Name+": "+lost.String())
		}
	}
	return warnings
}

func (n *Node) lossOf(name string, running *upstream.Source, next *config.Config) entryLoss {
	at := slices.IndexFunc(next.Registries, func(r config.Registry) bool { return r.Name == name && r.Mirror() != nil })
	if at < 0 {
		return n.countLoss(name, running, nil)
	}
	opened, err := n.openSource(next, &next.Registries[at])
	successor, isMirror := opened.Adapter.(*upstream.Source)
	if err != nil || !isMirror { // the reload itself reports the error
		return entryLoss{}
	}
	defer successor.Close()
	switch {
	case opened.settings == n.sources[name].settings:
		return entryLoss{}
	case successor.Naming().PreserveHost != running.Naming().PreserveHost: // every request gets another name
		return n.countLoss(name, running, nil)
	}
	return n.countLoss(name, running, successor)
}

// countLoss counts the responses that are worth less under a successor. If that is nil, it can use none of them.
func (n *Node) countLoss(name string, running, successor *upstream.Source) (lost entryLoss) {
	deadline := time.Now().Add(countingLimit)
	for rec := range n.cache.AllRecords(name) {
		if time.Now().After(deadline) {
			lost.isPartial = true
			break
		}
		if mirror.Status(rec) == 0 {
			continue
		}
		lost.counted++
		after := upstream.Useless
		if successor != nil {
			after = successor.StandingOf(rec)
		}
		switch {
		case after == upstream.Kept, after <= running.StandingOf(rec):
		case after == upstream.Stale:
			lost.stale++
		default:
			lost.useless++
		}
	}
	return lost
}

// An entryLoss says what a reload does to the entries of one mirror on this node.
type entryLoss struct {
	counted, stale, useless int
	isPartial               bool // the mirror has more entries than were counted
}

func (l entryLoss) String() string {
	whole := fmt.Sprintf("its %d entries", l.counted)
	if l.isPartial {
		whole = fmt.Sprintf("its first %d entries", l.counted)
	}
	switch {
	case l.useless == 0:
		return fmt.Sprintf("the change makes %d of %s stale, so their next reads go to the origin", l.stale, whole)
	case l.stale == 0:
		return fmt.Sprintf("the change makes %d of %s useless, even in an outage", l.useless, whole)
	}
	return fmt.Sprintf("the change makes %d of %s useless, even in an outage, and %d stale", l.useless, whole, l.stale)
}
