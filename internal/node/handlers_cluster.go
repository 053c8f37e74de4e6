package node

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/durable"
	"github.com/edgecache/edgecache/internal/duty"
	"github.com/edgecache/edgecache/internal/plugin/web"
	"github.com/edgecache/edgecache/registry"
)

// A member refuses a mirror if most members answer it through a handler that it lacks, or has for
// fewer paths or in another order. If one member were enough, the first reload that adds a handler
// would take out all others.

const (
	peerHandlersEvery = time.Second // the time between two looks at the others' handlers

	// A member announces "handler NAME of mirror NAME", with the JSON of its globs as the
	// fingerprint. A handler's name has no space.
	announcedHandler, announcedMirror = "handler ", " of mirror "
)

// handlerFingerprints returns what a member announces of its handlers.
func handlerFingerprints(handlers []web.Named, mirrors []string) (list []duty.Plugin) {
	for _, h := range handlers {
		globs, _ := json.Marshal(slices.Sorted(slices.Values(orAll(h.Services)))) // strings cannot fail
		for _, mirror := range mirrors {
			if registry.MatchAny(h.Registries, mirror) {
				list = append(list, duty.Plugin{Name: announcedHandler + h.Name + announcedMirror + mirror, Fingerprint: string(globs)})
			}
		}
	}
	return list
}

// handlerChains has a member's handlers for each mirror, in their order.
type handlerChains map[string][]neededHandler

func announcedChains(said *duty.Announcement) handlerChains {
	chains := handlerChains{}
	for _, p := range said.Plugins {
		text, isHandler := strings.CutPrefix(p.Name, announcedHandler)
		name, mirror, _ := strings.Cut(text, announcedMirror)
		h := neededHandler{Name: name}
		if isHandler && json.Unmarshal([]byte(p.Fingerprint), &h.Services) == nil {
			chains[mirror] = append(chains[mirror], h)
		}
	}
	return chains
}

// facts returns all that other members may be held to.
func (c handlerChains) facts() (list []handlerFact) {
	for mirror, chain := range c {
		for i, h := range chain {
			list = append(list, handlerFact{Mirror: mirror, Handler: h.Name})
			for _, glob := range h.Services {
				list = append(list, handlerFact{Mirror: mirror, Handler: h.Name, Covers: glob})
			}
			for _, later := range chain[i+1:] {
				list = append(list, handlerFact{Mirror: mirror, Handler: h.Name, Before: later.Name})
			}
		}
	}
	return list
}

func (c handlerChains) holds(f handlerFact) bool {
	chain := c[f.Mirror]
	switch at := indexOfHandler(chain, f.Handler); {
	case at < 0:
		return false
	case f.Covers != "":
		return coversAll(chain[at].Services, []string{f.Covers})
	default:
		return f.Before == "" || at < indexOfHandler(chain, f.Before)
	}
}

func indexOfHandler(chain []neededHandler, name string) int {
	return slices.IndexFunc(chain, func(h neededHandler) bool { return h.Name == name })
}

// A handlerFact says that a mirror has a handler, and at most one more thing about that handler. Each fact
// has its own majority, since members that differ elsewhere may agree on it. Its JSON is on disk.
type handlerFact struct {
	Mirror, Handler string
	Covers          string `json:",omitempty"` // a glob
	Before          string `json:",omitempty"` // another handler
}

// compare puts the facts about order last, so that [handlerFact.addTo] finds both handlers.
func (f handlerFact) compare(g handlerFact) int {
	return cmp.Or(cmp.Compare(f.Before, g.Before), cmp.Compare(f.Mirror, g.Mirror), cmp.Compare(f.Handler, g.Handler), cmp.Compare(f.Covers, g.Covers))
}

func (f handlerFact) votes(members ...handlerChains) (count int) {
	for _, m := range members {
		if m.holds(f) {
			count++
		}
	}
	return count
}

// addTo changes a chain so that the fact holds.
func (f handlerFact) addTo(chain []neededHandler) []neededHandler {
	at := indexOfHandler(chain, f.Handler)
	if at < 0 {
		at, chain = len(chain), append(chain, neededHandler{Name: f.Handler})
	}
	chain[at].byPeers = true
	h := chain[at]
	if f.Covers != "" {
		chain[at].Services = append(slices.Clip(h.Services), f.Covers)
	}
	if later := indexOfHandler(chain[:at], f.Before); later >= 0 {
		chain[later].byPeers = true
		return slices.Insert(slices.Delete(chain, at, at+1), later, h)
	}
	return chain
}

// lackedFacts returns the sorted facts that must hold for this member and do not: those of more than half
// of the members, and those that it lacked before, until it hears members for none of which they hold.
func lackedFacts(members []duty.Member, before []handlerFact) []handlerFact {
	var own handlerChains
	var peers []handlerChains
	for _, m := range members {
		if m.Said != nil && m.Self {
			own = announcedChains(m.Said)
		} else if m.Said != nil {
			peers = append(peers, announcedChains(m.Said))
		}
	}
	quorums, majority := map[handlerFact]int{}, len(members)/2+1
	for _, peer := range peers {
		for _, f := range peer.facts() {
			quorums[f] = majority
		}
	}
	for _, f := range before {
		// A member tells its leaves what it needs, so it must not keep to an order that most have reversed.
		reverse := handlerFact{Mirror: f.Mirror, Handler: f.Before, Before: f.Handler}
		if reverse.votes(own)+reverse.votes(peers...) < max(majority, 2) {
			quorums[f] = min(len(peers), 1)
		}
	}
	for _, f := range own.facts() { // equal members then compare no globs
		delete(quorums, f)
	}
	maps.DeleteFunc(quorums, func(f handlerFact, quorum int) bool { return own.holds(f) || f.votes(peers...) < quorum })
	return slices.SortedFunc(maps.Keys(quorums), handlerFact.compare)
}

// followPeerHandlers keeps the needs of the mirrors in step with the cluster, until the node closes. They
// are on disk too, or a restart would open a guarded mirror until the node hears the others.
func (n *Node) followPeerHandlers() {
	if n.gossip == nil {
		return
	}
	var saved, used []handlerFact
	file := filepath.Join(n.options.DataDir, "needed-handlers.json")
	if text, err := os.ReadFile(file); n.options.DataDir != "" && err == nil && json.Unmarshal(text, &saved) != nil {
		n.log.Warn("the handlers that this member lacks cannot be read; it learns them again from the others", "file", file)
	}
	look := func(context.Context) {
		needed := lackedFacts(n.gossip.Duties().Members(), saved)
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
		used, n.peerHandlers = needed, needed
		n.inherited.Store(n.inheritedOf(n.config))
		n.moveMirrors()
		n.tellLeaves()
	}
	look(context.Background())
	n.repeat(peerHandlersEvery, look)
}
