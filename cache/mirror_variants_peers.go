package cache

import (
	"context"
	"iter"
	"time"

	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/mirror/variant"
	"github.com/edgecache/edgecache/registry"
)

// betterCopyWithin is how long a search goes on that has a copy already, so a disk or a peer that
// hangs costs no more.
const betterCopyWithin = 300 * time.Millisecond

// variantTimeout is how long such a search waits for a copy that a peer has announced. That may be a
// large record which only its disk has.
const variantTimeout = time.Second

// searchPeers asks each peer for its newest variant, if that is younger than the given age. A
// negative age allows any. The search ends early when needless is closed.
func (vs *variants) searchPeers(ctx context.Context, younger time.Duration, needless <-chan struct{}) {
	u := vs.up
	if vs.peers.alone {
		return
	}
	if u.private() || u.local(vs.key.Name) {
		return
	}
	a := registry.Ask{Key: vs.key, Source: u.fingerprint, Younger: younger, Any: true, Brief: vs.brief, Headers: mirror.Relayed(ctx, vs.key.Name)}
	a.Headers = u.tellOfSilence(a.Headers, vs.now())
	client := ctx
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), u.Timeout+maxLookup)
	defer cancel()
	go func() {
		select {
		case <-needless:
			cancel()
		case <-ctx.Done():
		}
	}()
	patience := betterCopyWithin
	if len(vs.found) == 0 {
		defer vs.awaitTurn(client, needless)()
		patience = min(promisedWithin, max(u.Timeout, variantTimeout))
	}
	enough := time.AfterFunc(patience, cancel)
	defer enough.Stop()
	ask := func() {
		for cp, asOf := range vs.eachCopy(ctx, a) {
			switch isComing := cp.Key.Name == ""; {
			case isComing && len(vs.found) > 0:
				enough.Reset(variantTimeout)
			case isComing:
				enough.Reset(promisedWithin)
			case vs.addCopy(cp, asOf):
				vs.borrowedAt.Store(int64(vs.now()))
				enough.Reset(betterCopyWithin)
			}
		}
	}
	ask()
	if former := vs.request.FormerName(); len(vs.found) == 0 && former != a.Name { // a peer of 4cdbddcb knows no other
		a.Name, a.Headers = former, ""
		ask()
	}
	vs.cutShort = vs.cutShort || ctx.Err() != nil
}

// mostBorrowing bounds the requests without a copy that ask the peers at once. In a burst, all their
// copies would come too late, or leave a peer's memory before they are sent.
const mostBorrowing = 8

// promisedWithin is how long a request without a copy waits for a peer's next word.
const promisedWithin = 2 * mirror.LeastPatience

// awaitTurn waits only while peers deliver, so that one that hangs causes no long queue.
func (vs *variants) awaitTurn(ctx context.Context, needless <-chan struct{}) (done func()) {
	for began := vs.now(); ctx.Err() == nil; {
		select {
		case vs.borrowing <- struct{}{}:
			return func() { <-vs.borrowing }
		case <-time.After(variantTimeout):
		case <-needless:
			return func() {}
		case <-ctx.Done():
		}
		now, borrowed := vs.now(), time.Duration(vs.borrowedAt.Load())
		if now-max(borrowed, began) > promisedWithin || now-began > vs.up.Timeout {
			break
		}
	}
	return func() {}
}

// addCopy reports whether a peer's copy fits, and may be served here.
func (vs *variants) addCopy(cp registry.Copy, asOf registry.Position) bool {
	if cp.Record == nil || cp.Key.Registry != vs.up.Name {
		return false
	}
	r := vs.peers.replyFromCopy(vs.up, cp)
	fit := vs.request.Fit(cp.Record)
	usable := r.err == nil && vs.up.takes(&r, true) && vs.mayBorrow(vs.up, cp.Key, &r, asOf)
	if !usable || fit == variant.FitNone {
		return false
	}
	r.evidence.Stale = false // its age tells that, and the mark would count as a failure of the origin
	vs.found = append(vs.found, storedVariant{rec: r.rec, confirmed: r.confirmedAt(), fit: fit, offer: &offer{vs.up, r, asOf}})
	return true
}

// A pollingCluster is a [Cluster] that tells the positions of all peers' copies.
type pollingCluster interface {
	EachCopy(ctx context.Context, a registry.Ask) iter.Seq2[registry.Copy, registry.Position]
}

func (vs *variants) eachCopy(ctx context.Context, a registry.Ask) iter.Seq2[registry.Copy, registry.Position] {
	if all, ok := vs.opts.Cluster.(pollingCluster); ok {
		return all.EachCopy(ctx, a)
	}
	return func(yield func(registry.Copy, registry.Position) bool) {
		if cp, asOf, ok := vs.opts.Cluster.Fetch(ctx, a); ok {
			yield(cp, asOf)
		}
	}
}

// A recalled entry waits to be sent to a peer. A full memory admits no entry that was used only once.
type recalled struct {
	*entry
	readAt registry.Position
	askers int
}

// recallVariant reads from the disk what copyOfVariant needs.
func (ms *mirrors) recallVariant(ctx context.Context, u *upstream, a registry.Ask) {
	patience, position := u.Timeout, ms.position()
	vs := ms.variantsOf(mirror.WithRelayed(ctx, a.Name, a.Headers), u, a.Name)
	vs.searchMemory()
	if len(vs.found) > 0 { // that copy must be in time if the disk hangs
		patience = variantTimeout / 2
	}
	vs.searchDisk(ctx, ms.now()+patience)
	if ranked := vs.ranked(); len(ranked) > 0 {
		ms.keepRecalled(ctx, a, ranked[0].entry, position)
	}
}

// keepRecalled keeps an entry for the answer to a question, until ctx ends.
func (ms *mirrors) keepRecalled(ctx context.Context, a registry.Ask, e *entry, readAt registry.Position) {
	ms.order.Lock()
	defer ms.order.Unlock()
	ms.recalled[a] = recalled{entry: e, readAt: readAt, askers: ms.recalled[a].askers + 1}
	context.AfterFunc(ctx, func() {
		ms.order.Lock()
		defer ms.order.Unlock()
		r := ms.recalled[a]
		r.askers--
		ms.recalled[a] = r
		if r.askers == 0 {
			delete(ms.recalled, a)
		}
	})
}

// recalledFor returns the entry that was read for a question, or the one that memory has instead, or nil.
func (ms *mirrors) recalledFor(a registry.Ask) *entry {
	ms.order.Lock()
	defer ms.order.Unlock()
	r, ok := ms.recalled[a]
	if !ok {
		return nil
	}
	if held := ms.mem.peek(r.key); held.known() {
		return held
	}
	r.raise(ms.gens.WorstModeSince(r.key, r.rec.Tags, r.readAt))
	return r.entry
}

// copyOfVariant returns the best variant in memory for a peer's request that the origin does not answer.
func (ms *mirrors) copyOfVariant(u *upstream, a registry.Ask) (cp registry.Copy, ok bool) {
	u.hearOfSilence(a.Headers, ms.now())
	vs := ms.variantsOf(mirror.WithRelayed(ms.ctx, a.Name, a.Headers), u, a.Name)
	vs.add(ms.recalledFor(a))
	vs.searchMemory()
	ranked := vs.ranked()
	if len(ranked) == 0 {
		return cp, false
	}
	e := u.forOtherNodes(ranked[0].entry)
	cp.Entry, cp.Age = registry.Entry{Key: e.key, Record: e.rec, Mode: e.mode()}, ms.now()-e.confirmedAt()
	if cp.HeldFor = ms.now() - e.since; u.reshaped(e) || e.calledStale {
		cp.Mode = max(cp.Mode, registry.ModeVerify)
	}
	return cp, a.Younger < 0 || cp.Age < a.Younger
}
