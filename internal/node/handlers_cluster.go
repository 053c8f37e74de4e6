package node

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/durable"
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

// lackedHandlers returns the sorted announcements of the handlers that this member lacks and needs: those of
// more than half of the members, and those that it needed before, until it hears members of which none has them.
func lackedHandlers(members []duty.Member, before []string) (needed []string) {
	votes, own, heard := map[string]int{}, map[string]bool{}, 0
	for _, m := range members {
		if m.Said == nil {
			continue
		}
		if !m.Self {
			heard++
		}
		for _, p := range m.Said.Plugins {
			if m.Self {
				own[p.Name] = true
			} else if strings.HasPrefix(p.Name, announcedHandler) {
				votes[p.Name]++
			}
		}
	}
	for text, count := range votes {
		if 2*count > len(members) {
			needed = append(needed, text)
		}
	}
	for _, text := range before {
		if votes[text] > 0 || heard == 0 {
			needed = append(needed, text)
		}
	}
	slices.Sort(needed)
	return slices.DeleteFunc(slices.Compact(needed), func(text string) bool { return own[text] })
}

// handlersByMirror returns the names of the handlers in some announcements.
func handlersByMirror(announced []string) map[string][]string {
	names := map[string][]string{}
	for _, text := range announced {
		if name, mirror, ok := strings.Cut(strings.TrimPrefix(text, announcedHandler), announcedMirror); ok {
			names[mirror] = append(names[mirror], name)
		}
	}
	return names
}

// followPeerHandlers keeps the needs of the mirrors in step with the cluster, until the node closes. They
// are on disk too, or a restart would open a guarded mirror until the node hears the others.
func (n *Node) followPeerHandlers() {
	if n.gossip == nil {
		return
	}
	var saved, used []string
	file := filepath.Join(n.options.DataDir, "needed-handlers.json")
	if text, err := os.ReadFile(file); n.options.DataDir != "" && err == nil && json.Unmarshal(text, &saved) != nil {
		n.log.Warn("the handlers that this member lacks cannot be read; it learns them again from the others", "file", file)
	}
	look := func(context.Context) {
		needed := lackedHandlers(n.gossip.Duties().Members(), saved)
		if !slices.Equal(needed, saved) && n.options.DataDir != "" {
			text, _ := json.Marshal(needed) // strings cannot fail
			if err := durable.WriteFile(file, text); err != nil {
				n.log.Warn("the handlers that this member lacks will not survive a restart", "err", err)
			}
		}
		if saved = needed; slices.Equal(needed, used) {
			return
		}
		n.reloading.Lock()
		defer n.reloading.Unlock()
		used, n.peerHandlers = needed, handlersByMirror(needed)
		n.inherited.Store(n.inheritedOf(n.config))
		n.moveMirrors()
		n.tellLeaves()
	}
	look(context.Background())
	n.repeat(peerHandlersEvery, look)
}
