package cache

import (
	"context"
	"hash/maphash"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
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
	// scanPatience is how long a 401 waits until the node knows the credentials on its disk.
	scanPatience = time.Second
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
	if !ms.endCredentials(u, tags, true) && u.heir == nil {
		ms.passOnRefusals(u, tags)
	}
}

// passOnRefusals has the other members told, or the parent of a leaf.
func (ms *mirrors) passOnRefusals(u *upstream, tags []string) {
	if ms.opts.Cluster == nil {
		return
	}
	for _, member := range ms.members().Others() {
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
	if to := (refusalsFor{ownScan, u.Name}); !ms.awaitDone(ms.ctx, scanned, ms.now()+scanPatience) && ms.untold.add(to, tags) {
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
		if !ms.sendRefusals(to, strings.Join(tags, " ")) && slices.Contains(ms.members().Others(), to.member) {
			ms.untold.add(to, tags)
		}
		if retry.Sleep(ms.ctx, tellPause) != nil {
			return
		}
	}
}

// sendRefusals reports whether the member, or the parent of a leaf, has answered.
func (ms *mirrors) sendRefusals(to refusalsFor, text string) (answered bool) {
	ctx, cancel := context.WithTimeout(ms.ctx, scanPatience+travelPatience)
	defer cancel()
	key := registry.Key{Registry: to.registry, Name: refusedName}
	if parent, isLeaf := ms.opts.Cluster.(parentCluster); isLeaf {
		_, err := parent.Ask(ctx, ask.Question{Key: key, Patience: scanPatience, Headers: text})
		return err == nil
	}
	_, answered = ms.members().CopiesOf(ctx, to.member, registry.Ask{Key: key, Younger: -1, Any: true, Withdrawn: true, Headers: text})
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
