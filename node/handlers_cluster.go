package node

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/internal/base/durable"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
)

// A member refuses a mirror if most members answer it through a handler that it lacks, or has for
// fewer paths or in another order. If one member were enough, the first reload that adds a handler
// would take out all others. A new member cannot know what it lacks, so it refuses all mirrors until
// it has heard the cluster once. Its disk keeps what it has heard, and no later outage makes it refuse.
// handlers_former.go covers the handlers that the member has had itself, and handlers_vouch.go a new member without a majority.

const (
	peerHandlersEvery = time.Second           // the time between two looks at the others' handlers
	firstLookEvery    = 20 * time.Millisecond // the same for a new member, whose clients wait
	// joinTimeout is how long a member that is new, or has dropped a handler, keeps its ports closed.
	// That usually suffices to enter a cluster, so clients that ignore /readyz get no refusal.
	joinTimeout = 2 * time.Second

	neededHandlersFile = "needed-handlers.json"

	// A member announces "handler NAME of mirror NAME", with the JSON of its globs as the
	// fingerprint. A handler's name has no space.
	announcedHandler, announcedMirror = "handler ", " of mirror "
)

// handlerFingerprints returns what a member announces of its handlers.
func handlerFingerprints(handlers []web.Named, mirrors []string) (list []ownership.Plugin) {
	for _, h := range handlers {
		globs, _ := json.Marshal(slices.Sorted(slices.Values(orAll(h.Services)))) // strings cannot fail
		for _, mirror := range mirrors {
			if registry.MatchAny(h.Registries, mirror) {
				list = append(list, ownership.Plugin{Name: announcedHandler + h.Name + announcedMirror + mirror, Fingerprint: string(globs)})
			}
		}
	}
	return list
}

// handlerChains has a member's handlers for each mirror, in their order.
type handlerChains map[string][]neededPlugin

func announcedChains(said *ownership.Announcement) handlerChains {
	chains := handlerChains{}
	for _, p := range said.Plugins {
		text, isHandler := strings.CutPrefix(p.Name, announcedHandler)
		name, mirror, _ := strings.Cut(text, announcedMirror)
		h := neededPlugin{Name: name}
		if isHandler && json.Unmarshal([]byte(p.Fingerprint), &h.Services) == nil {
			chains[mirror] = append(chains[mirror], h)
		}
	}
	return chains
}

// chainsOf returns the chains of this node, as the other members will see them.
func chainsOf(handlers []web.Named, cfg *config.Config) handlerChains {
	return announcedChains(&ownership.Announcement{Plugins: handlerFingerprints(handlers, cfg.MirrorNames())})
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

func indexOfHandler(chain []neededPlugin, name string) int {
	return slices.IndexFunc(chain, func(h neededPlugin) bool { return h.Name == name })
}

// A handlerFact says that a mirror has a handler, and at most one more thing about that handler. Each fact
// has its own majority, since members that differ elsewhere may agree on it. Its JSON is on disk.
// The zero value stands for all that a new member has not heard yet. Release 0.5 finds no mirror for it.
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

// isWitness reports whether another member can show that the cluster has given up a fact. A node
// that has only just come, while the members with the handler are down, cannot.
func (f handlerFact) isWitness(m ownership.Member) bool {
	return !m.Self && (m.Synced || slices.Contains(m.Said.Serves, f.Mirror))
}

// addTo changes a chain so that the fact holds.
func (f handlerFact) addTo(chain []neededPlugin) []neededPlugin {
	at := indexOfHandler(chain, f.Handler)
	if at < 0 {
		at, chain = len(chain), append(chain, neededPlugin{Name: f.Handler})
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
// of the members, and those that it lacked before, until it hears a witness and they hold for no member that it hears.
func lackedFacts(members []ownership.Member, before []handlerFact) []handlerFact {
	var own handlerChains
	var peers []handlerChains
	for _, m := range members {
		if m.Self {
			own = announcedChains(m.Said)
		} else {
			peers = append(peers, announcedChains(m.Said))
		}
	}
	quorums, majority := map[handlerFact]int{}, len(members)/2+1
	if isUnheard(before) { // it has served nothing yet, so it has no vote against the members that have
		majority, before = (len(members)-1)/2+1, nil
	}
	for _, peer := range peers {
		for _, f := range peer.facts() {
			quorums[f] = majority
		}
	}
	for _, f := range before {
		// A member tells its leaves what it needs, so it must not keep to an order that most have reversed.
		reverse := handlerFact{Mirror: f.Mirror, Handler: f.Before, Before: f.Handler}
		if reverse.votes(own)+reverse.votes(peers...) < max(majority, 2) {
			if quorums[f] = 0; slices.ContainsFunc(members, f.isWitness) {
				quorums[f] = 1
			}
		}
	}
	for _, f := range own.facts() { // equal members then compare no globs
		delete(quorums, f)
	}
	maps.DeleteFunc(quorums, func(f handlerFact, quorum int) bool { return own.holds(f) || f.votes(peers...) < quorum })
	return slices.SortedFunc(maps.Keys(quorums), handlerFact.compare)
}

// isUnheard reports whether the lacked facts are those of a member that has never heard its cluster.
func isUnheard(lacked []handlerFact) bool { return slices.Contains(lacked, handlerFact{}) }

// readPeerHandlers loads the node's memory of its own handlers, and returns the facts that it lacks of
// the others. A member whose memory is damaged does not know what it has dropped, so it counts as new.
func (n *Node) readPeerHandlers(cfg *config.Config) []handlerFact {
	former := &n.reloads.former
	err := former.read(cfg.InDataDir(formerHandlersFile))
	former.handlerMemory = former.after(chainsOf(n.plugins.Handlers(), cfg), n.handlerVote)
	former.refuse(former.dropped)
	if err != nil && cfg.Clustered() {
		n.log.Warn("the handlers that this member had cannot be read; it refuses its mirrors until it has heard the others", "file", former.file, "err", err)
		return []handlerFact{{}}
	}
	return n.readLackedFacts(cfg)
}

// readLackedFacts returns the facts that a member lacked before its restart. A disk without that
// file is new, unless a release without that file has had it in a cluster, or has served a mirror alone.
func (n *Node) readLackedFacts(cfg *config.Config) (lacked []handlerFact) {
	if !cfg.Clustered() || n.disk == nil {
		return nil
	}
	file := cfg.InDataDir(neededHandlersFile)
	text, err := os.ReadFile(file)
	if err == nil {
		if err = json.Unmarshal(text, &lacked); err == nil {
			return lacked
		}
	}
	if !errors.Is(err, fs.ErrNotExist) {
		n.log.Warn("the handlers that this member lacks cannot be read; it learns them again from the others", "file", file, "err", err)
	}
	hasCopies := func(mirror string) bool {
		name, _ := n.disk.FirstName(registry.Key{Registry: mirror}) // a disk that fails has none to serve
		return name != ""
	}
	if n.disk.Members() != nil || slices.ContainsFunc(cfg.MirrorNames(), hasCopies) {
		return nil
	}
	return []handlerFact{{}}
}

func (n *Node) savePeerHandlers(lacked []handlerFact) {
	text, _ := json.Marshal(lacked) // strings cannot fail
	if err := durable.WriteFile(filepath.Join(n.options.DataDir, neededHandlersFile), text); err != nil {
		n.log.Warn("what this member knows of the others' handlers will not survive a restart", "err", err)
	}
}

// hearsCluster reports whether this member is synced, and has the announcement of each member that answers.
// Being synced is not enough, because announcements follow a moment later.
func (n *Node) hearsCluster(ctx context.Context, heard []ownership.Member) bool {
	if !slices.ContainsFunc(heard, func(m ownership.Member) bool { return m.Self && m.Synced }) {
		return false
	}
	members := n.gossip.Members(ctx)
	for _, m := range members {
		if m.State == "alive" && indexOfMember(heard, m.ID) < 0 {
			return false
		}
	}
	return len(members) > 0
}

func indexOfMember(heard []ownership.Member, id string) int {
	return slices.IndexFunc(heard, func(m ownership.Member) bool { return protocol.NodeID(m.ID).String() == id })
}

// compareHandlers brings the needs of the mirrors in step with what the members have announced.
func (n *Node) compareHandlers(heard []ownership.Member) (lacked []handlerFact) {
	n.reloading.Lock()
	defer n.reloading.Unlock()
	// The member's own announcement follows a reload a moment later, so it may still name a handler that has gone.
	own := ownership.Member{Self: true, Said: &ownership.Announcement{Plugins: handlerFingerprints(n.plugins.Handlers(), n.config.MirrorNames())}}
	members := append(slices.DeleteFunc(slices.Clone(heard), func(m ownership.Member) bool { return m.Self }), own)
	former := &n.reloads.former
	dropped := former.dropped
	former.handlerMemory = former.after(announcedChains(own.Said), n.handlerVote)
	former.save(n.log)
	if lacked = lackedFacts(members, n.peerHandlers); slices.Equal(lacked, n.peerHandlers) && slices.Equal(dropped, former.dropped) {
		return lacked
	}
	n.setPeerHandlers(lacked)
	return lacked
}

// setPeerHandlers puts the lacked facts into effect. They go to the disk first, or a restart would open
// a guarded mirror until the node hears the others. The caller holds n.reloading.
func (n *Node) setPeerHandlers(lacked []handlerFact) {
	n.savePeerHandlers(lacked)
	n.peerHandlers = lacked
	n.inherited.Store(n.inheritedOf(n.config))
	n.moveMirrors()
	n.reloads.former.refuse(n.reloads.former.dropped)
	n.tellLeaves()
	n.announcePlugins()
}

// followPeerHandlers stores the handlers of the start, and compares those of the members again and again, until the node closes.
func (n *Node) followPeerHandlers() {
	n.reloading.Lock()
	n.reloads.former.save(n.log)
	mirrors := n.config.MirrorNames()
	n.reloading.Unlock()
	if n.gossip == nil {
		return
	}
	lacked := n.peerHandlers // only look changes it
	patient := true          // a majority knows the handlers better than one member that vouches
	look := func(ctx context.Context) {
		if heard := n.gossip.Ownership().Members(); !isUnheard(lacked) || n.hearsCluster(ctx, heard) {
			lacked = n.compareHandlers(heard)
		} else if !patient {
			n.followVouching(heard)
		}
	}
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	n.onClose(func() { stop(); running.Wait() })
	awaitsOthers := func() bool {
		return n.inherited.Load().awaitsCluster() || slices.ContainsFunc(mirrors, n.reloads.former.refuses)
	}
	look(ctx)
	for began := time.Now(); awaitsOthers() && time.Since(began) < joinTimeout; look(ctx) {
		time.Sleep(firstLookEvery)
	}
	patient = false
	look(ctx)
	running.Go(func() {
		for isUnheard(lacked) && retry.Sleep(ctx, firstLookEvery) == nil {
			look(ctx)
		}
		for retry.Sleep(ctx, peerHandlersEvery) == nil {
			look(ctx)
		}
	})
}

func unheardMirror(name string) string {
	return "mirror " + name + ": this member is new, and refuses all requests until it has learned the handlers of its cluster"
}
