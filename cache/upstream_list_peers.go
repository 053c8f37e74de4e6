package cache

import (
	"context"
	"slices"
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/duty"
	"github.com/edgecache/edgecache/registry"
)

// A node that does not get a list from its registry takes a copy from a peer with
// the same fingerprint. A peer gives only what the registry has told it, and asks
// no other node on behalf of a peer, so no question can go round in a circle.

// A listCluster is a [Cluster] whose members give each other lists of names.
type listCluster interface {
	// FetchList asks a member. The list's times count from no earlier than the
	// call, and asOf is as for the copy of a record.
	FetchList(ctx context.Context, member uint64, r duty.ListRequest) (list duty.List, asOf registry.Position, ok bool)
}

const (
	// pollPeerEvery is how often a node asks for a list that it cannot watch.
	pollPeerEvery = time.Second
	// peerWatchLasts is how long a peer's word that it watches a list counts.
	peerWatchLasts = 3 * pollPeerEvery
	// listTravels is the time that the pages of a list get, besides its load.
	listTravels = 10 * time.Second
)

// A listCopy is what is known of a list that came from a peer.
type listCopy struct {
	fresh        bool          // the peer called it so
	watchedUntil time.Duration // up to this cache time, the peer's watch confirms it
	listed       *tagSnapshot  // nil: the peer gave no tags

	// The fields below are those of a leaf.
	connection  uint64        // on which the list came
	news        uint64        // heir.news before it was asked for
	carried     time.Duration // as in the parent's answer
	provesUntil time.Duration // up to this cache time, it proves absences; 0: it never did
	names       []string
	tags        map[string][]string
	digest      uint64
}

// follows reports whether a parent has sent this list after s.
func (cp *listCopy) follows(s *nameSnapshot) bool {
	if s == nil || s.copy == nil {
		return false
	}
	return cp.connection != 0 && s.copy.connection == cp.connection
}

// loadList gets the list from the registry or from a peer, and waits for that
// until the given cache time.
func (ls *lists) loadList(ctx context.Context, u *upstream, caller health.Caller, until time.Duration) {
	if u.list.newest.Load() == nil {
		ls.fills.peers.awaitOwner(ctx, u, allNames)
	}
	reaches := u.reaches()
	ofWatch := u.listsByWatch() && u.watched() && !u.declinesWatch()
	fromPeer := !reaches || ofWatch && ls.fills.peers.asksOwner(u, allNames)
	if fromPeer && ls.awaitCopy(ctx, u, until) {
		return
	}
	needed := caller != health.Node && u.list.newest.Load() == nil
	if !needed && (ls.fills.peers.pollsAtOwner(u) || ls.fills.peers.isJoining(u) && !ls.synced()) {
		return
	}
	ls.loadFromSource(ctx, u, caller, until)
	u.list.mu.Lock()
	failed := u.list.backoff.Failures > 0
	u.list.mu.Unlock()
	if reaches && failed { // it takes some seconds until the registry counts as lost
		ls.awaitCopy(ctx, u, until)
	}
}

// lender returns the peer to ask for a list. A source on this machine answers
// lookups by itself, and would not know the names of another's list.
func (ls *lists) lender(u *upstream) (member uint64, ok bool) {
	if ls.cluster == nil || u.private() || u.can.Replica {
		return 0, false
	}
	w, ok := ls.fills.peers.table().Registry(u.Name).Deputy(allNames)
	if !ok {
		return 0, false
	}
	return w.ID, true
}

// awaitCopy asks a peer for the list, unless that is under way, and waits until
// the given cache time. It returns false if no copy is to be expected.
func (ls *lists) awaitCopy(ctx context.Context, u *upstream, until time.Duration) bool {
	member, ok := ls.lender(u)
	if !ok {
		return false
	}
	l := &u.list
	refused := func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return ls.now() < l.nextCopy
	}
	if refused() {
		return false
	}
	l.mu.Lock()
	done, begins := l.copying, l.copying == nil
	if begins {
		done = make(chan struct{})
		l.copying = done
	}
	l.mu.Unlock()
	ask := func() {
		defer close(done)
		got := ls.copyList(u, member, false)
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.copying = nil; !got {
			l.nextCopy = ls.now() + pollPeerEvery
		}
	}
	if begins && !ls.spawn(ask) {
		return false // closed
	}
	ls.awaitDone(ctx, done, until)
	return !refused()
}

// followPeer stands in for the watch of a list, from when the registry is not
// reached until the registry gives a list again.
func (ls *lists) followPeer(u *upstream) {
	for retry.Sleep(u.ctx, pollPeerEvery) == nil {
		if s := u.list.newest.Load(); u.reaches() && (s == nil || s.copy == nil) {
			continue
		}
		if member, ok := ls.lender(u); ok {
			ls.copyList(u, member, true)
		}
	}
}

// copyList asks a member for the list, and reports whether it stored the answer.
func (ls *lists) copyList(u *upstream, member uint64, poll bool) bool {
	asked, held := ls.now(), u.list.newest.Load()
	r := duty.ListRequest{Registry: u.Name, Fingerprint: u.fingerprint, Held: forever, Younger: u.listTTL() / 2,
		Watches: u.Watch && (u.can.WatchList || u.listsByWatch()), Poll: poll}
	if held != nil {
		r.Have = held.digest
		r.Held, _ = u.listAge(held, 0, asked)
		if u.list.misses(held) {
			r.Younger = min(r.Younger, asked-u.list.missed.Load().at)
		}
	}
	heldTags := u.tagsIn(held)
	if heldTags != nil && heldTags.digest != 0 {
		r.HaveTags = heldTags.digest
	} else if u.listsTags() {
		r.HaveTags = duty.NoTags
	}
	ctx, cancel := context.WithTimeout(u.ctx, u.fillBudget()+listTravels)
	defer cancel()
	list, asOf, ok := ls.cluster.FetchList(ctx, member, r)
	if list.Same && held != nil {
		list.Names = held.names
	} else if list.Same || slices.ContainsFunc(list.Names, func(name string) bool { return u.checkName(name) != nil }) {
		return false
	}
	cp := &listCopy{fresh: list.Fresh, listed: ls.copiedTags(&list, heldTags)}
	if r.Watches && list.Watched > 0 {
		cp.watchedUntil = asked + min(list.Watched, peerWatchLasts)
	}
	if !list.Fresh { // the peer may know of a write, but have a list from before it
		asOf = min(asOf, u.list.listedAsOf.Load())
	}
	return ok && ls.storeList(u, slices.Clone(list.Names), &listLoad{before: held, partial: list.Partial, copy: cp}, asked-list.Age, asOf)
}

// listFor returns the registry whose list a peer asks for, or nil if this node
// does not share it with that peer, or does not reach it.
func (ls *lists) listFor(r duty.ListRequest) *upstream {
	u := ls.ups.Load().byName[r.Registry]
	if u == nil || u.fingerprint != r.Fingerprint {
		return nil
	}
	hasNames := u.can.List || u.wantsOnlyProof(r)
	if shares := hasNames && !u.merges() && !u.private(); !shares || !u.reaches() {
		return nil
	}
	return u
}

// FillList loads a list from the registry, unless this node has one that suits a
// peer's request.
func (c *Cache) FillList(ctx context.Context, r duty.ListRequest) {
	u := c.lists.listFor(r)
	if u == nil {
		return
	}
	if _, ok := u.watchedList(r, c.now()); ok || u.wantsOnlyProof(r) {
		return
	}
	if list, ok := u.ownList(r, c.now()); ok {
		youngEnough := list.Age <= r.Younger || r.Watches && list.Watched > 0
		unchangedPoll := list.Same && r.Poll
		replacesHeld := list.Fresh && (list.Same || list.Age <= r.Held)
		if youngEnough && (unchangedPoll || replacesHeld) {
			return
		}
	}
	c.lists.loadFromSource(ctx, u, health.Node, c.now()+u.fillBudget())
}

// CopyList returns this node's list of a registry, for a peer. It does not wait.
// ok is false if there is none, or nothing that a poll could learn from it.
func (c *Cache) CopyList(r duty.ListRequest) (list duty.List, ok bool) {
	u := c.lists.listFor(r)
	if u == nil {
		return list, false
	}
	if list, ok = u.watchedList(r, c.now()); ok || u.wantsOnlyProof(r) {
		return list, ok
	}
	list, ok = u.ownList(r, c.now())
	noNews := r.Poll && list.Same && !list.Fresh
	return list, ok && !noNews
}

// ownList returns the list that the registry has given to this node. One that is
// too long for a peer counts as none.
func (u *upstream) ownList(r duty.ListRequest, now time.Duration) (list duty.List, ok bool) {
	s := u.list.listed()
	if s == nil || s.copy != nil {
		return list, false
	}
	if !s.fitsPeer() {
		return list, false
	}
	list = duty.List{Same: s.digest == r.Have, Partial: s.partial, Watched: max(u.listLeft(now), 0)}
	var tags map[string][]string
	if listed := u.tagsIn(s); r.HaveTags != 0 && listed != nil && listed.digest != 0 {
		tags, list.TagsDigest, list.Revision = listed.of, listed.digest, listed.revision
		list.Same = list.Same && listed.digest == r.HaveTags
	}
	if !list.Same {
		list.Names, list.Tags = s.names, tags
	}
	list.Age, list.Fresh = u.listAge(s, u.listTTL(), now)
	if u.list.newest.Load() != s { // the age may be that of the newer list
		return u.ownList(r, now)
	}
	return list, true
}
