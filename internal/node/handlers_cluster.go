package node

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/duty"
	"github.com/edgecache/edgecache/registry"
)

// A member refuses a mirror if most members answer it through a handler that it lacks. If one
// member were enough, the first reload that adds a handler would take out all others.

const (
	peerHandlersEvery = time.Second // the time between two looks at the others' handlers

	// A member announces "handler NAME of mirror NAME". A handler's name has no space.
	announcedHandler, announcedMirror = "handler ", " of mirror "
)

// handlerFingerprints returns what this member announces of its handlers. The caller holds n.reloading.
func (n *Node) handlerFingerprints() (list []duty.Plugin) {
	for _, h := range n.plugins.Handlers() {
		for _, mirror := range n.config.MirrorNames() {
			if registry.MatchAny(h.Registries, mirror) {
				list = append(list, duty.Plugin{Name: announcedHandler + h.Name + announcedMirror + mirror})
			}
		}
	}
	return list
}

// handlersOfMost returns, by mirror, the sorted names of the handlers that more than half of some
// members have, without counting this node among those that do.
func handlersOfMost(members []duty.Member) map[string][]string {
	votes := map[string]int{}
	for _, m := range members {
		if m.Said == nil || m.Self {
			continue
		}
		for _, p := range m.Said.Plugins {
			if text, ok := strings.CutPrefix(p.Name, announcedHandler); ok {
				votes[text]++
			}
		}
	}
	common := map[string][]string{}
	for _, text := range slices.Sorted(maps.Keys(votes)) {
		if name, mirror, ok := strings.Cut(text, announcedMirror); ok && 2*votes[text] > len(members) {
			common[mirror] = append(common[mirror], name)
		}
	}
	return common
}

// followPeerHandlers keeps the needs of the mirrors in step with the cluster, until the node closes.
func (n *Node) followPeerHandlers() {
	if n.gossip == nil {
		return
	}
	var used map[string][]string
	look := func(context.Context) {
		common := handlersOfMost(n.gossip.Duties().Members())
		if maps.EqualFunc(common, used, slices.Equal) {
			return
		}
		n.reloading.Lock()
		defer n.reloading.Unlock()
		used, n.peerHandlers = common, common
		n.inherited.Store(n.inheritedOf(n.config))
		n.moveMirrors()
		n.tellLeaves()
	}
	look(context.Background())
	n.repeat(peerHandlersEvery, look)
}
