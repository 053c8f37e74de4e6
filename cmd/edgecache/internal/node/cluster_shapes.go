package node

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/config"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/duty"
)

// Members of 019b8db8 count a registry's own fallback_ttl in its shape, and share records only
// with equal fingerprints. So while a node hears such a member, it counts that key too.

const olderMembersEvery = time.Second // the time between two looks for such members

// followOlderMembers keeps the node's fingerprints in step with its cluster, until the node closes.
func (n *Node) followOlderMembers() {
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for used := false; retry.Sleep(ctx, olderMembersEvery) == nil; {
			needed := slices.ContainsFunc(n.gossip.Duties().Members(), func(m duty.Member) bool { return m.Said != nil && !m.Said.NewShapes })
			if needed == used {
				continue
			}
			if err := n.useFormerShapes(needed); err != nil {
				n.log.Warn("members of another version may not share records with this one until a reload", "err", err)
			}
			used = needed
		}
	})
	n.onClose(func() { stop(); running.Wait() })
}

// useFormerShapes changes the fingerprints of the registries that have a former shape. All
// sources and entries stay.
func (n *Node) useFormerShapes(on bool) error {
	n.reloading.Lock()
	defer n.reloading.Unlock()
	n.formerShapes = on
	if !slices.ContainsFunc(n.config.Registries, func(r config.Registry) bool { return r.FormerShape() != r.Shape() }) {
		return nil
	}
	return n.useFingerprints(n.sources)
}

// useFingerprints gives the cache, the feeds and the other members the fingerprints that
// follow from the running sources. The caller holds n.reloading.
func (n *Node) useFingerprints(running sources) error {
	feeds, err := n.openFeeds(n.config, n.registries(n.config, running))
	if err != nil {
		return err
	}
	if err := n.useSources(n.config, running); err != nil {
		return err
	}
	n.startFeeds(feeds)
	n.announcePlugins()
	return nil
}
