package cache

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"time"

	"github.com/edgecache/edgecache/cache/internal/precedence"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// Nodes give each other copies of their entries. The sender first notes which
// invalidations it has logged, and then reads the entry, so the entry considers
// all of these. The receiver finds the first invalidation that it has applied
// itself and the sender had not logged. It treats the copy as if it had been
// fetched just before that one.

// Copy returns this node's entry of a key, for a peer. ok is false if there is
// none that may be served.
func (c *Cache) Copy(a registry.Ask) (cp registry.Copy, ok bool) {
	if cp, ok = c.wholeCopy(a); ok && a.Brief && cp.Record != nil && cp.Record.Kind == registry.KindResponse {
		cp.Record = withDocument(cp.Record, nil)
	}
	return cp, ok
}

func (c *Cache) wholeCopy(a registry.Ask) (cp registry.Copy, ok bool) {
	if a.ImplicitPurge {
		return c.mirrors.copyToPurge(a)
	}
	u := c.peers.sameRegistry(a)
	if u == nil {
		return cp, false
	}
	if a.Replica {
		return c.mirrors.copyAtReplica(u, a)
	}
	if a.Negotiates() {
		return c.mirrors.copyOfVariant(u, a)
	}
	if cp, ok = c.copyFor(a, u, c.mem.peek(a.Key)); ok && cp.Suits(a) || !u.can.Exact {
		return cp, ok
	}
	if a.Any { // two members that asked everybody could each go on with the other's download
		return cp, ok
	}
	if arriving, usable := c.copyOf(u, c.mirrors.offering(a.Key)); usable {
		return arriving, true
	}
	return cp, ok
}

// MostSending returns how many bytes of responses may wait to be sent to one peer. Evicting them frees nothing meanwhile.
func (c *Cache) MostSending() int { return int(c.mem.limit.Load() / 2) }

// copyFor is copyOf for a question. A spare copy that this node has just fetched counts as fresh, or no
// peer would take it. But a peer that asks for an age wants no copy whose changes nobody has followed.
func (c *Cache) copyFor(a registry.Ask, u *upstream, e *entry) (cp registry.Copy, ok bool) {
	cp, ok = c.copyOf(u, e)
	if ok && !cp.Fresh && a.Younger < 0 {
		cp.Fresh = u.justSwept(e, c.evaluate(u, e, c.now()))
	}
	cp.Proved = cp.Fresh && u.pollsHere(c.now())
	if !ok && !a.Any && e.record() == nil {
		return u.absenceForPeer(a.Key, c.now())
	}
	return cp, ok
}

// Lacks reports whether this node surely has no response for a peer, and would fetch none. The peer
// then gets its answer without [Cache.Fill], as in most misses of a cluster. It never waits for the disk.
func (c *Cache) Lacks(a registry.Ask) bool {
	u := c.peers.sameRegistry(a)
	if u == nil || !u.can.Exact || a.ImplicitPurge || a.Negotiates() {
		return false
	}
	if _, isClaim := mirror.ClaimedName(a.Name); isClaim || a.Younger >= 0 { // see knownReusable
		return false
	}
	c.order.Lock()
	defer c.order.Unlock()
	if c.mem.peek(a.Key) != nil || c.flights[a.Key] != nil {
		return false
	}
	return c.disk == nil || c.disk.findLocked(a.Key) == nil && c.disk.lacksLocked(a.Key)
}

// Recall brings the entry of a key from the disk into memory, where [Cache.Copy] finds it until ctx ends.
func (c *Cache) Recall(ctx context.Context, a registry.Ask) {
	switch u := c.peers.sameRegistry(a); {
	case a.ImplicitPurge && a.Name == refusedName:
		c.mirrors.hearOfRefusals(a.Registry, a.Headers, false)
	case a.ImplicitPurge:
		c.mirrors.recallToPurge(ctx, a)
	case u == nil:
	case a.Replica:
		c.mirrors.recallAtReplica(ctx, u, a)
	case a.Negotiates():
		c.mirrors.recallVariant(ctx, u, a)
	default:
		c.retain(ctx, a.Key)
		c.disk.lookup(ctx, u, a.Name, true, c.now()+u.Timeout)
	}
}

// sameRegistry returns the registry that a peer asks for, or nil if this node
// does not have it with the same fingerprint, or shares no records of it.
func (ps *peers) sameRegistry(a registry.Ask) *upstream {
	u := ps.ups.Load().byName[a.Registry]
	if !u.mayHold(a.Name) || u.fingerprint != a.Source {
		return nil
	}
	if u.private() || u.local(a.Name) {
		return nil
	}
	return u
}

// anyPeer is the client, in the queue for calls to a registry, that stands for
// the clients of all other nodes. If its turn here would come later than after
// peerTimeout, the peer asks the registry itself. No real client equals it,
// because ratelimit.ClientOf clears the last 64 bits of an address.
var anyPeer = netip.IPv6LinkLocalAllNodes()

const peerTimeout = 50 * time.Millisecond

// Fill fetches a key from the registry for a peer, unless the disk has a copy that suits the peer.
// It returns false if the fetch fails, or if ctx ends first. Until ctx ends, the entry is not evicted.
func (c *Cache) Fill(ctx context.Context, a registry.Ask) bool {
	ok, _ := c.FillOrFail(ctx, a)
	return ok
}

// FillOrFail is [Cache.Fill], and also returns how the origin of a mirror has failed, if that has answered.
func (c *Cache) FillOrFail(ctx context.Context, a registry.Ask) (ok bool, failure registry.OriginFailure) {
	u := c.peers.sameRegistry(a)
	if u == nil || c.ctx.Err() != nil {
		return false, failure
	}
	if a.Replica {
		c.Recall(ctx, a)
		return true, failure
	}
	if grant, isClaim := u.grantToPeer(a); isClaim {
		return false, grant
	}
	c.retain(ctx, a.Key)
	held, disk := c.disk.lookup(ctx, u, a.Name, u.can.Exact, c.now()+replicaTimeout)
	if cp, ok := c.copyFor(a, u, held); ok && cp.Fresh && cp.Suits(a) {
		return true, failure
	}
	if held != nil {
		disk = diskUnasked // memory may lose it again
	}
	if u.can.Exact && !c.mirrors.knownReusable(a) {
		return false, failure
	}
	ctx = mirror.WithRelayed(ctx, a.Name, a.Headers)
	f, _, _ := c.fills.join(ctx, u, a.Name, wanted{disk: disk, direct: true, seen: c.unsuitable(a), client: anyPeer, until: c.now() + peerTimeout})
	defer c.fills.leave(f)
	if !f.direct || f.delegated.Load() {
		return false, failure // that flight asks a peer in turn
	}
	select {
	case <-f.done:
	case <-ctx.Done():
		return false, failure
	}
	if err := f.out.err; err != nil && u.can.Exact && mirror.IsFailure(err.Status) {
		failure = registry.OriginFailure{Status: err.Status, RetryAfter: err.RetryAfter}
	}
	return f.out.err == nil, failure
}

// unsuitable returns the value of wanted.seen with which join fetches a key
// unless this node has the copy that the peer asks for.
func (c *Cache) unsuitable(a registry.Ask) *entry {
	if a.Younger >= 0 {
		return mustFetch
	}
	e := c.mem.peek(a.Key)
	if cp, ok := c.Copy(a); ok && cp.Suits(a) {
		return nil
	}
	return e
}

// Began returns the position just before the first invalidation that this node
// has applied and the sender of a copy lacks. For each epoch, upto returns the
// sequence up to which the sender has logged everything. ok is false if this
// node no longer knows the position.
func (c *Cache) Began(upto func(origin, epoch uint64) uint64) (asOf registry.Position, ok bool) {
	return c.BeganOn(new(uint64), upto)
}

// BeganOn is Began for a sender that never loses what it has logged. The caller
// keeps one memo for that sender, at first 0, which spares the comparison of all
// epochs for each copy.
func (c *Cache) BeganOn(memo *uint64, upto func(origin, epoch uint64) uint64) (asOf registry.Position, ok bool) {
	c.order.Lock()
	defer c.order.Unlock()
	first, ok := c.peers.history.FirstMissing(memo, upto)
	if !ok {
		return 0, false
	}
	return min(first-1, c.gens.Position()), true
}

// Offer stores a copy that a peer sends unasked, if this node holds the key, keeps
// it warm, is fetching it, or has a client that follows it. An owner stores each response.
func (c *Cache) Offer(cp registry.Copy, source string, asOf registry.Position) {
	u := c.peers.sameRegistry(registry.Ask{Key: cp.Key, Source: source})
	if u == nil {
		return
	}
	r := c.peers.replyFromCopy(u, cp)
	if r = r.unlessCut(u, c.holdingOf(cp.Key)); r.err != nil {
		return
	}
	if u.can.Exact && mirror.Displaces(r.rec, c.mem.peek(cp.Key).record()) { // without a request, neither has another name
		return
	}
	owned := u.can.Exact && c.peers.owns(u, cp.Key.Name) && !c.mirrors.replicator.passesOn(cp.Key, lengthOf(r.rec))
	if u.lacksBody(r.rec) {
		if owned && c.mirrors.hasRoomFor(r.rec) {
			c.mirrors.takeOffer(u, cp.Key.Name, &offer{u, r, asOf})
		}
		return
	}
	c.order.Lock()
	held := c.mem.peek(cp.Key)
	wanted := owned || u.keeps(cp.Key.Name) || c.awaitsLocked(cp.Key, held)
	if c.retiredLocked(u) || !wanted {
		c.ghosts.doubtLocked(cp.Key)
		gone := r.absent && cp.Fresh && c.gens.WorstModeSince(cp.Key, nil, asOf) == registry.ModeNone
		if gone && !wanted && c.disk != nil {
			c.disk.withdrawLocked(cp.Key, &withdrawal{certain: true})
		}
		c.order.Unlock()
		return
	}
	out := c.mirrors.storeCopyLocked(u, cp.Key, held, r, asOf)
	c.order.Unlock()
	c.stats.copied.Add(1)
	if !c.peers.owns(u, cp.Key.Name) {
		u.dataErrors.forget(cp.Key.Name) // the owner reports the data errors of this name
	}
	c.watches.announce(u, cp.Key, held, out)
}

var errForeign = errors.New("a peer sent a record of another registry or kind")

var errOverkept = errors.New("only the peer's own settings have let it cache the response")

// replyFromCopy turns a copy into the reply that the registry gave when it last
// confirmed the copy.
func (ps *peers) replyFromCopy(u *upstream, cp registry.Copy) reply {
	now := ps.now()
	r := reply{copied: true, via: precedence.Owner, rec: cp.Record, absent: cp.Record == nil, mode: cp.Mode, provisional: cp.Provisional, from: cp.From,
		heldFor: cmp.Or(cp.HeldFor, cp.Age),
		asked:   now - cp.CurrentAge(), received: now, evidence: registry.Evidence{Stale: !cp.Fresh && cp.Mode == registry.ModeNone}}
	if cp.Fresh && cp.Proved {
		r.proved = u.provedWindows(r.absent, now-r.asked)
		u.ownersWatch.copiedAt.Store(int64(now))
	}
	switch {
	case cp.Record == nil:
	case cp.Record.Key != cp.Key || cp.Record.Kind != u.Kind:
		r.err = &registry.UpstreamError{Registry: u.Name, Err: errForeign, Harmless: true}
	case !u.takes(&r, false):
		r.err = &registry.UpstreamError{Registry: u.Name, Err: errOverkept, Harmless: true}
	default:
		r.hash = cp.Record.Hash()
		ps.clock.Observe(cp.Record.Index)
	}
	return r
}

// mostLeisure is how long the renewal of a fresh entry, or the question of a leaf, waits for a busy
// owner. These come to all members at about the same time, so each would ask the registry if they
// gave up as early as a lookup does.
const mostLeisure = 500 * time.Millisecond

// anyAge, as Ask.Younger, makes the owner fetch a response that it has never seen, see knownReusable.
// It also makes the owner confirm a spare copy, see Cache.copyFor.
const anyAge = 24 * time.Hour

// askOwner asks the node that owns the flight's key for a copy. ok is false if
// the registry must be asked instead.
func (ps *peers) askOwner(ctx context.Context, f *flight, h holding) (r reply, asOf registry.Position, ok bool) {
	a := registry.Ask{Key: f.key, Owner: ps.ownedKey(f.up, f.key.Name), Source: f.up.fingerprint, Younger: -1,
		Headers: mirror.Relayed(ctx, f.key.Name)}
	takesProof := (h.have == nil || f.up.polled) && f.up.provesByWatch() // which is as old as the owner's last poll
	if h.known && h.invalidated == registry.ModeNone && !takesProof {
		a.Younger = h.age / 2
	}
	if since := time.Duration(f.since.Load()); since > 0 && (a.Younger < 0 || ps.now()-since < a.Younger) {
		a.Younger = max(ps.now()-since, 0)
	}
	needy := f.delegated.Load() || ps.needsOwner(f) && !f.mayWorkOnce(h)
	wantsFetch := h.known || needy
	noSpare := h.forClient && f.up.watchesEach()
	if a.Younger < 0 && (noSpare || f.up.can.Exact && wantsFetch) {
		a.Younger = anyAge
	}
	switch {
	case needy:
		ctx = ownership.Patiently(ctx)
	case h.fresh && f.since.Load() == 0:
		ctx = ownership.AtLeisure(ctx, min(h.left/2, mostLeisure))
	case f.up.can.Exact && wantsFetch: // an owner that is only busy would ask the origin as well
		ctx = ownership.AtLeisure(ctx, mostLeisure)
	case f.up.can.Exact:
		ctx = ownership.AtLeisure(ctx, replicaReacts)
	}
	ctx, cancel := context.WithTimeout(ctx, f.up.fillBudget())
	defer cancel()
	for range ownerTries {
		position := ps.position()
		r, asOf, ok = ps.askPeers(ctx, f.up, a)
		ttl := f.up.outlived(f.key.Name, &r)
		askedForLess := a.Younger < 0 || a.Younger > ttl
		if ok && ttl > 0 && askedForLess {
			younger := a
			younger.Younger = ttl
			if again, known, got := ps.askPeers(ctx, f.up, younger); got || !needy {
				r, asOf, ok = again, known, got
			}
		}
		if !ok || !ps.invalidated(f.key, &r, asOf) {
			return r, asOf, ok
		}
		if ps.position() == position {
			break // the owner may lack an invalidation that this node has, so ask the registry
		}
	}
	return r, 0, false
}

// needsOwner reports whether this node seems not to reach a flight's registry, while the owner of the name does.
func (ps *peers) needsOwner(f *flight) bool {
	return !f.up.reaches() && ps.ownerReaches(f.up, f.key.Name)
}

var errFailsOwner = errors.New("the origin fails for the member that owns the URL")

// ownerTries is how often the owner is asked if an invalidation covers each
// copy that it gives.
const ownerTries = 3

// invalidated reports whether an invalidation, here or on the peer, covers a
// copy.
func (ps *peers) invalidated(key registry.Key, r *reply, asOf registry.Position) bool {
	ps.order.Lock()
	defer ps.order.Unlock()
	return max(r.mode, ps.gens.WorstModeSince(key, tagsOf(r.rec), asOf)) > registry.ModeNone
}

// anyCopyTimeout bounds the time for asking all peers for a record.
const anyCopyTimeout = 300 * time.Millisecond

// askAny asks all peers for a copy, after the registry could not answer.
func (ps *peers) askAny(ctx context.Context, f *flight) (r reply, asOf registry.Position, ok bool) {
	if ps.alone || f.up.private() {
		return r, 0, false
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), anyCopyTimeout)
	defer cancel()
	return ps.askPeers(ctx, f.up, registry.Ask{Key: f.key, Source: f.up.fingerprint, Younger: -1, Any: true})
}

func (ps *peers) askPeers(ctx context.Context, u *upstream, a registry.Ask) (r reply, asOf registry.Position, ok bool) {
	cp, asOf, ok := ps.opts.Members.Fetch(ctx, a)
	if failed := cp.Failure; !ok && u.can.Exact && mirror.IsFailure(failed.Status) {
		now := ps.now()
		return reply{asked: now, received: now, err: &registry.UpstreamError{Registry: u.Name, Status: failed.Status, RetryAfter: failed.RetryAfter,
			NameOnly: true, Err: errFailsOwner}}, 0, false
	}
	if !ok || cp.Key != a.Key {
		return r, 0, false
	}
	r = ps.replyFromCopy(u, cp)
	if a.Any {
		r.via = precedence.Peer
	}
	ps.stats.copied.Add(1)
	if a.Any && r.rec != nil && !u.takes(&r, true) {
		return r, 0, false
	}
	return r, asOf, r.err == nil
}
