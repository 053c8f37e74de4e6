package cache

import (
	"context"
	"encoding/binary"
	"hash/fnv"
	"hash/maphash"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
	"golang.org/x/time/rate"
)

// A 401 for a client's credential becomes a hard invalidation of its tag, see [mirror.Options.Revokes]. Anybody
// can make credentials up, so only a node that has entries of the credential invalidates. Any other
// tells the members of the refusal, in a few messages a second at most.

const (
	// refusedName is the name in a message whose Headers have the tags of refused credentials.
	refusedName = "#refused"
	// maxToldAtOnce, tellPause and maxUntold bound what made-up credentials cost the network and the memory.
	maxToldAtOnce = 256
	tellPause     = 250 * time.Millisecond
	maxUntold     = 1 << 16
	// scanTimeout is how long a 401 waits until the node knows the credentials on its disk.
	scanTimeout = time.Second
	// leastCredentials is how many credentials are noted at least between two scans.
	leastCredentials = 1 << 18
)

// heldCredentials are the credentials of which a mirror may have entries on this node. The order lock protects them.
type heldCredentials struct {
	hashes  map[uint64]struct{}
	scanned chan struct{} // is closed once hashes has those on disk too; nil: no scan has begun
	kept    int           // by the last scan
}

var credentialSeed = maphash.MakeSeed()

func (ms *mirrors) credentialsLocked(registryName string) *heldCredentials {
	held := ms.credentials[registryName]
	if held == nil || len(held.hashes) > 2*held.kept+leastCredentials && held.isSettled() { // most entries have been evicted
		held = &heldCredentials{hashes: map[uint64]struct{}{}}
		ms.credentials[registryName] = held
	}
	return held
}

// isSettled reports whether no scan is under way.
func (h *heldCredentials) isSettled() bool { return h.scanned == nil || h.isComplete() }

func (h *heldCredentials) isComplete() bool {
	select {
	case <-h.scanned:
		return true
	default:
		return false
	}
}

// noteCredentialLocked notes a record of this node, which may be nil, and which invalidations of a mode cover.
func (ms *mirrors) noteCredentialLocked(key registry.Key, rec *registry.Record, m registry.Mode) {
	own := mirror.NameTag(key.Name)
	if own == "" || rec == nil || m == registry.ModeHard || mirror.IsNegative(rec) {
		return
	}
	held := ms.credentialsLocked(key.Registry)
	held.hashes[maphash.String(credentialSeed, own)] = struct{}{}
	for _, tag := range rec.Tags {
		if mirror.IsCredentialTag(tag) {
			held.hashes[maphash.String(credentialSeed, tag)] = struct{}{}
			ms.addTraceLocked(traceHash(key.Registry, tag)) // a leaf may keep the entry for longer
		}
	}
}

// forgetCredentialLocked follows a hard invalidation of a tag, and reports whether the tag may have had entries.
func (ms *mirrors) forgetCredentialLocked(registryName, tag string) bool {
	held, hash := ms.credentialsLocked(registryName), maphash.String(credentialSeed, tag)
	_, had := held.hashes[hash]
	delete(held.hashes, hash)
	return ms.endTraceLocked(registryName, tag) || had
}

// mayGetTag reports whether a fetch of a name may bring a tag, which may be "". So a revocation voids no shared fetch.
func mayGetTag(name, tag string) bool {
	return tag != "" && (!mirror.IsCredentialTag(tag) || mirror.IsPrivate(name))
}

// scanCredentials has the entries read that came before the notes, unless that has begun. It returns a channel that is closed at the end.
func (ms *mirrors) scanCredentials(u *upstream) <-chan struct{} {
	ms.order.Lock()
	defer ms.order.Unlock()
	held := ms.credentialsLocked(u.Name)
	if held.scanned != nil {
		return held.scanned
	}
	held.scanned = make(chan struct{})
	scan := func() {
		defer close(held.scanned)
		for e := range ms.mem.all() {
			if e.key.Registry == u.Name && u.personal(e.key.Name) {
				ms.order.Lock()
				ms.noteCredentialLocked(e.key, e.rec, ms.modeOfLocked(e))
				ms.order.Unlock()
			}
		}
		if ms.disk != nil {
			ms.scanStoredCredentials(u)
		}
		ms.order.Lock()
		held.kept = len(held.hashes)
		ms.order.Unlock()
	}
	switch {
	case ms.disk == nil && !ms.closed:
		ms.wg.Go(scan)
	case ms.disk == nil, !ms.disk.spawnLocked(scan):
		close(held.scanned)
	}
	return held.scanned
}

func (ms *mirrors) scanStoredCredentials(u *upstream) {
	err := ms.disk.scanPages(u.Name, nil, func(page []*registry.Stored) error {
		ms.order.Lock()
		defer ms.order.Unlock()
		for _, s := range page {
			if u.personal(s.Name) {
				ms.noteCredentialLocked(s.Key, s.Record, max(s.Mode, ms.gens.ModeSince(s.Key, tagsOf(s.Record), s.AsOf())))
			}
		}
		return nil
	})
	if err != nil && ms.ctx.Err() == nil {
		ms.disk.warn("entries not read from disk", err)
	}
}

// Revoke ends the entries with a [mirror.Options.CredentialTag], because the origin has refused a request that
// passed the cache. It returns once this node no longer serves them.
func (c *Cache) Revoke(registryName, tag string) {
	if u := c.ups.Load().byName[registryName]; u != nil && u.mirror != nil {
		if tags := []string{tag}; !c.mirrors.endCredentials(u, tags, true) {
			c.mirrors.passOnRefusals(u, tags)
		}
	}
}

// heedRevocation takes the tags of a credential that a fetch has seen refused. The parent of a leaf has seen that too.
func (ms *mirrors) heedRevocation(u *upstream, tags []string) {
	if !ms.endCredentials(u, tags, true) && u.parentSource == nil {
		ms.passOnRefusals(u, tags)
	}
}

// whomToTell returns the ids of the other members. The parent of a leaf has none, and counts as 0.
func (ms *mirrors) whomToTell() []uint64 {
	switch {
	case ms.opts.Members != nil:
		return ms.opts.Members.Others()
	case ms.opts.Parent != nil:
		return []uint64{0}
	}
	return nil
}

func (ms *mirrors) passOnRefusals(u *upstream, tags []string) {
	for _, member := range ms.whomToTell() {
		if to := (refusalsFor{member, u.Name}); ms.untold.add(to, tags) {
			ms.spawn(func() { ms.tellOfRefusals(to) })
		}
	}
}

// endCredentials invalidates the tags of which this node has entries, and reports whether there are any. together
// says that the tags are of one credential, and so are invalidated together.
func (ms *mirrors) endCredentials(u *upstream, tags []string, together bool) bool {
	end := func() bool {
		var held, all []registry.Selector
		ms.order.Lock()
		for _, tag := range tags {
			s := registry.Selector{Key: registry.Key{Registry: u.Name}, Tag: tag}
			if all = append(all, s); ms.forgetCredentialLocked(u.Name, tag) {
				held = append(held, s)
			}
		}
		ms.order.Unlock()
		if together && len(held) > 0 {
			held = all
		}
		ms.purgePaced(held)
		return len(held) > 0
	}
	if together && end() {
		return true
	}
	scanned := ms.scanCredentials(u)
	if to := (refusalsFor{ownScan, u.Name}); !ms.awaitDone(ms.ctx, scanned, ms.now()+scanTimeout) && ms.untold.add(to, tags) {
		ms.spawn(func() {
			for ms.awaitDone(ms.ctx, scanned, forever) {
				left := ms.untold.take(to, maxUntold)
				if len(left) == 0 {
					return
				}
				ms.endCredentials(u, left, false)
			}
		})
	}
	return end()
}

// hearOfRefusals is the other end of tellOfRefusals. What a leaf has told goes on to the other nodes.
func (ms *mirrors) hearOfRefusals(registryName, text string, fromLeaf bool) {
	u := ms.ups.Load().byName[registryName]
	if u == nil || u.mirror == nil {
		return
	}
	tags := slices.DeleteFunc(strings.Fields(text), func(tag string) bool { return !mirror.IsCredentialTag(tag) })
	if ms.endCredentials(u, tags, false); fromLeaf {
		ms.passOnRefusals(u, tags)
	}
}

// tellOfRefusals sends a member its tags, until none is left or it has left the cluster.
func (ms *mirrors) tellOfRefusals(to refusalsFor) {
	for {
		tags := ms.untold.take(to, maxToldAtOnce)
		if len(tags) == 0 {
			return
		}
		if !ms.sendRefusals(to, strings.Join(tags, " ")) && slices.Contains(ms.whomToTell(), to.member) {
			ms.untold.add(to, tags)
		}
		if retry.Sleep(ms.ctx, tellPause) != nil {
			return
		}
	}
}

// sendRefusals reports whether the member, or the parent of a leaf, has answered.
func (ms *mirrors) sendRefusals(to refusalsFor, text string) (answered bool) {
	ctx, cancel := context.WithTimeout(ms.ctx, scanTimeout+travelTimeout)
	defer cancel()
	key := registry.Key{Registry: to.registry, Name: refusedName}
	if parent := ms.opts.Parent; parent != nil {
		_, err := parent.Ask(ctx, ask.Question{Key: key, Timeout: scanTimeout, Headers: text})
		return err == nil
	}
	_, answered = ms.opts.Members.CopiesOf(ctx, to.member, registry.Ask{Key: key, Younger: -1, Any: true, ImplicitPurge: true, Headers: text})
	return answered
}

// untoldRefusals are the tags that wait for a member, or for this node's scan.
type untoldRefusals struct {
	mu   sync.Mutex                          // protects tags and its values
	tags map[refusalsFor]map[string]struct{} // each has a goroutine that takes them
}

type refusalsFor struct {
	member   uint64
	registry string
}

// ownScan stands in refusalsFor for this node.
const ownScan = ^uint64(0)

// add reports whether it has begun a set, which the caller must then take until it is empty.
func (all *untoldRefusals) add(to refusalsFor, tags []string) (first bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if first = all.tags[to] == nil; first {
		all.tags[to] = map[string]struct{}{}
	}
	for _, tag := range tags {
		if len(all.tags[to]) < maxUntold {
			all.tags[to][tag] = struct{}{}
		}
	}
	return first
}

// take removes some tags. If it returns none, the set has ended.
func (all *untoldRefusals) take(to refusalsFor, most int) (tags []string) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for tag := range all.tags[to] {
		if tags = append(tags, tag); len(tags) == most {
			break
		}
	}
	for _, tag := range tags {
		delete(all.tags[to], tag)
	}
	if len(tags) == 0 {
		delete(all.tags, to)
	}
	return tags
}

// Any client of a mirror can cause some hard invalidations again and again. These are paced,
// and those that wait for their turn share one record of the journal.
const (
	pacedPerSecond = 1
	pacedBurst     = 100
	// maxPacedSelectors keeps a record small enough for the link to a leaf's parent.
	maxPacedSelectors = 1024
)

type pacedPurges struct {
	turns *rate.Limiter

	mu      sync.Mutex // protects the fields below
	waiting map[registry.Selector]struct{}
	done    chan struct{} // is closed once waiting is invalidated; nil: nothing waits
}

// purgePaced returns once the selectors are invalidated with hard, which takes up to a second longer in a flood.
func (ms *mirrors) purgePaced(selectors []registry.Selector) {
	if len(selectors) == 0 {
		return
	}
	p := &ms.paced
	p.mu.Lock()
	leads := p.done == nil
	if leads {
		p.waiting, p.done = map[registry.Selector]struct{}{}, make(chan struct{})
	}
	for _, s := range selectors {
		p.waiting[s] = struct{}{}
	}
	done := p.done
	p.mu.Unlock()
	if !leads {
		<-done
		return
	}
	defer close(done)
	_ = p.turns.Wait(ms.ctx) // a node that closes must still log them
	p.mu.Lock()
	all := slices.Collect(maps.Keys(p.waiting))
	p.waiting, p.done = nil, nil
	p.mu.Unlock()
	for some := range slices.Chunk(all, maxPacedSelectors) {
		ms.purge(some...)
	}
}

// purge invalidates with hard what an origin has withdrawn.
func (ms *mirrors) purge(selectors ...registry.Selector) registry.Position {
	position, err := ms.invalidate(ms.ctx, &registry.Invalidation{Mode: registry.ModeHard, Selectors: selectors, By: "a withdrawal by the origin"})
	if err != nil {
		ms.opts.Logger.Warn("a response that the origin has deleted may come back after a restart", "registry", selectors[0].Key.Registry, "err", err)
	}
	return position
}

// An invalidation reaches the disks of all nodes, so its selectors leave out the secrets of URLs.

// withoutSecrets returns selectors that cover at least as much. It does not change its argument.
func (c *Cache) withoutSecrets(selectors []registry.Selector) (list []registry.Selector) {
	hasMirror := slices.ContainsFunc(c.ups.Load().all, func(u *upstream) bool { return u.mirror != nil })
	if !hasMirror {
		return selectors
	}
	for _, s := range selectors {
		switch {
		case c.isMirror(s.Key.Registry):
			list = append(list, mirror.WithoutSecrets(s, true)...)
		case s.Key.Registry == "" && !s.ByKey(): // it covers other registries too, whose names have no digests
			list = append(list, mirror.WithoutSecrets(s, false)...)
		default:
			list = append(list, s)
		}
	}
	return list
}

// OfWrite returns the selectors for what a write through a mirror has changed, as they may reach a disk.
func (c *Cache) OfWrite(changed []registry.Selector) []registry.Selector {
	changed = c.withoutSecrets(mirror.WithHashedURLs(changed))
	if c.IsLeaf() && len(changed) > 0 {
		changed = append(slices.Clip(changed), mirror.WriteMark(changed[0].Key.Registry))
	}
	return changed
}

func shownTag(tag string) string { return mirror.ShownTag(tag) }

// prefixText names the selector of a prefix for people.
func prefixText(prefix string) string {
	if mirror.MayBeHashedURL(prefix) {
		return "its URL"
	}
	return "prefix " + prefix
}

// An implicit purge becomes an invalidation only for a URL that has had content, because clients can invent others. But no
// search finds the copy of a leaf, that of a member which is away, or each of very many variants. So a member
// keeps a trace of all content that it has held, and a trace stands in for such copies until one invalidation ends it.

const (
	// tracesKey is the key under which the store keeps the traces, see listKey.
	tracesKey = "/traces"
	// tracesEvery is how often they are written.
	tracesEvery = 2 * time.Minute
	// A node keeps one trace for so many bytes of its memory, which takes about a thirtieth of that.
	memoryPerTrace = 512
	maxTraces      = 1 << 20
	// traceAge makes a trace older than any implicit purge.
	traceAge = 365 * 24 * time.Hour
)

// traces have the hashes of what [mirror.TraceOf] returns, and of the tags of credentials. The order lock protects them.
type traces struct {
	hashes  map[uint64]struct{}
	changed bool // since they were written
}

func traceHash(registryName, name string) uint64 {
	h := fnv.New64a() // it must be the same after a restart
	h.Write([]byte(registryName))
	h.Write([]byte{0})
	h.Write([]byte(name))
	return h.Sum64()
}

func (ms *mirrors) addTraceLocked(hash uint64) {
	t := &ms.traces
	if _, has := t.hashes[hash]; has {
		return
	}
	if len(t.hashes) >= min(int(ms.mem.limit.Load())/memoryPerTrace, maxTraces) {
		for other := range t.hashes { // a random one
			delete(t.hashes, other)
			break
		}
	}
	t.hashes[hash], t.changed = struct{}{}, true
}

// noteTraceLocked notes an entry that is about to get into memory.
func (ms *mirrors) noteTraceLocked(u *upstream, e *entry) {
	if u.parentSource != nil || e.rec == nil || e.mode() == registry.ModeHard {
		return
	}
	if name := mirror.TraceOf(e.rec); name != "" {
		ms.addTraceLocked(traceHash(u.Name, name))
	}
}

// endTraceLocked reports whether there was a trace.
func (ms *mirrors) endTraceLocked(registryName, name string) bool {
	hash := traceHash(registryName, name)
	_, had := ms.traces.hashes[hash]
	delete(ms.traces.hashes, hash)
	ms.traces.changed = ms.traces.changed || had
	return had
}

// standIn returns a record for the copies of a request that may exist although no search finds them, or nil.
func (ms *mirrors) standIn(u *upstream, name string) *registry.Record {
	trace := mirror.TraceName(name)
	ms.order.Lock()
	_, has := ms.traces.hashes[traceHash(u.Name, trace)]
	ms.order.Unlock()
	if !has {
		return nil
	}
	return u.naming().StandIn(registry.Key{Registry: u.Name, Name: trace})
}

// keepTraces reads the traces from before the restart. Then it writes them now and then, and when the disk closes.
func (ms *mirrors) keepTraces() {
	d := ms.disk
	kept, _ := d.store.Identity(tracesKey) // a store that fails has none
	ms.order.Lock()
	changed := ms.traces.changed
	for data := []byte(kept); len(data) >= 8; data = data[8:] {
		ms.addTraceLocked(binary.BigEndian.Uint64(data))
	}
	ms.traces.changed = changed
	ms.order.Unlock()
	tick := time.NewTicker(tracesEvery)
	defer tick.Stop()
	for closing := false; !closing; {
		select {
		case <-tick.C:
		case <-d.quit:
			closing = true
		}
		if data, changed := ms.encodeTraces(); changed {
			if err := d.store.SetIdentity(tracesKey, string(data)); err != nil {
				d.warn("traces of responses not written to disk", err)
			}
		}
	}
}

func (ms *mirrors) encodeTraces() (data []byte, changed bool) {
	ms.order.Lock()
	defer ms.order.Unlock()
	if changed, ms.traces.changed = ms.traces.changed, false; changed {
		data = make([]byte, 0, 8*len(ms.traces.hashes))
		for hash := range ms.traces.hashes {
			data = binary.BigEndian.AppendUint64(data, hash)
		}
	}
	return data, changed
}
