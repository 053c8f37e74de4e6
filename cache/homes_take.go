package cache

import (
	"context"
	"sync"

	"github.com/edgecache/edgecache/cache/internal/placement"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/mirror/bodies"
	"github.com/edgecache/edgecache/internal/model/duty"
	"github.com/edgecache/edgecache/registry"
)

// TakeOffers borrows from a member those of its offers that this one lacks and has room for. It returns the replies
// once the copies are on disk, or nil if the member is to try again.
func (c *Cache) TakeOffers(ctx context.Context, member uint64, data []byte) []byte {
	h := c.mirrors.homes
	offers, err := placement.ParseOffers(data)
	if h == nil || err != nil || h.unanswered.awaits(member) { // that member may have what the origin has withdrawn
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.ctx, cancel)()
	replies := make(chan []byte, 1)
	c.order.Lock()
	c.disk.spawnLocked(func() { replies <- h.takeAll(ctx, member, offers) })
	c.order.Unlock()
	select {
	case list := <-replies:
		return list
	case <-ctx.Done():
		return nil
	}
}

func (h *homes) takeAll(ctx context.Context, member uint64, offers []placement.Offer) []byte {
	replies := make([]byte, len(offers))
	var running sync.WaitGroup
	defer running.Wait()
	for i, o := range offers {
		turns := h.intake.small
		if o.Length > bodies.Short {
			turns = h.intake.large
		}
		select {
		case turns <- struct{}{}:
		case <-ctx.Done():
			return nil
		}
		running.Go(func() {
			t := taking{homes: h, from: member, offer: o, key: o.Key}
			reply := t.take(ctx)
			<-turns
			if reply == placement.Kept {
				reply = t.awaitDisk(ctx)
			}
			replies[i] = byte(reply)
		})
	}
	return replies
}

// A taking is a home's work on one offer.
type taking struct {
	*homes
	from  uint64
	offer placement.Offer
	key   registry.Key // under which this member keeps the response
	up    *upstream
}

func (t *taking) take(ctx context.Context) placement.Reply {
	o := &t.offer
	t.up = t.peers.sameRegistry(registry.Ask{Key: o.Key, Source: o.Source})
	if !t.up.hasHomes() || t.leaving.Load() {
		return placement.Declined
	}
	if arriving := t.offering(t.key); arriving != nil {
		t.awaitOwnDownload(ctx, arriving)
		return placement.Later
	}
	held := t.find(t.up, t.key)
	own, _ := t.describe(t.up, held)
	if own != nil && placement.AreVariants(*own, *o) { // as in moveAside
		t.key.Name = mirror.NameOfSelection(o.Name, o.Selection)
		if registry.CheckName(t.key.Name) != nil || o.Length > bodies.Short {
			return placement.Declined
		}
		held = t.find(t.up, t.key)
		own, _ = t.describe(t.up, held)
	}
	lag, room := forever, o.Length+headBytes
	if own != nil {
		lag, room = placement.Lag(held.windows.Serve), max(o.Length-own.Length, 0)
	}
	if o.Fetched && t.peers.owns(t.up, o.Name) { // as for giveOwner, whose copy a full memory may have lost
		room = 0
	}
	need := placement.Decide(own, *o, lag)
	switch {
	case need == placement.Nothing:
		return placement.Kept
	case need == placement.Purge:
		return placement.Later
	case !t.mayKeep():
		return placement.Declined
	}
	if t.reserve(o.Length, room) {
		defer t.reserve(o.Length, -room)
	} else if refusal, ok := t.displaceSurplus(o); !ok {
		return refusal
	}
	return t.borrow(ctx, need)
}

// awaitOwnDownload keeps a long download from using up the patience of the sender.
func (t *taking) awaitOwnDownload(ctx context.Context, arriving *entry) {
	for t.offer.Length > bodies.Short && t.offering(t.key) == arriving {
		if retry.Sleep(ctx, homesPoll) != nil {
			return
		}
	}
}

// mayKeep reports whether this member's own settings allow a body of the offered length.
func (t *taking) mayKeep() bool {
	most := max(bodies.Short, t.bodies.Largest(true))
	if origin, ok := t.up.Source.(bodySource); ok && origin.MaxBody() > 0 {
		most = min(most, origin.MaxBody())
	}
	return t.offer.Length <= most
}

// borrow gets the copy, or only its head, and stores it.
func (t *taking) borrow(ctx context.Context, need placement.Need) placement.Reply {
	u, o := t.up, &t.offer
	bytes := o.Length
	if need == placement.Head {
		bytes = 0
	}
	if t.intake.pace.WaitN(ctx, int(min(max(bytes, leastPaced), intakeBurst))) != nil {
		return placement.Later
	}
	asking, cancel := context.WithTimeout(ctx, promisedWithin)
	defer cancel()
	cp, asOf, ok := t.opts.Cluster.Fetch(asking, registry.Ask{Key: o.Key, Source: o.Source, Younger: -1, Any: true, Home: true, Member: t.from, Brief: need == placement.Head})
	if !ok || cp.Key != o.Key || cp.Record == nil || !t.complete(asking, &cp, need) {
		return placement.Later
	}
	r := t.peers.replyFromCopy(u, cp)
	if r.err != nil {
		return placement.Declined
	}
	if r.evidence.Stale && u.outlived(t.key.Name, &r) == 0 { // its age does not tell that
		r.mode = registry.ModeVerify
	}
	r.evidence.Stale = false // as in addCopy
	if mirror.BodyOf(r.rec).ID != "" {
		download, err := t.download(ctx, &r)
		if err != nil {
			return placement.Later
		}
		defer download.Release()
		r = t.awaitBody(ctx, u, r, nil, download)
	}
	if t.key != o.Key { // the sender lacks this name, and so is no better home for it
		r.from = ""
	}
	reply := t.store(ctx, r, asOf)
	if reply == placement.Kept && need == placement.Whole {
		t.intake.copied.Add(1)
		t.intake.bytes.Add(uint64(bytes))
	}
	return reply
}

// complete gives a copy this member's name for it, and a mere head this member's body. It reports whether the
// copy is still what was offered. A short one may be a later version, or one that keeps changing would never be taken.
func (t *taking) complete(ctx context.Context, cp *registry.Copy, need placement.Need) bool {
	rec, o := cp.Record, &t.offer
	if rec.Index != o.Index && (need == placement.Head || isLarge(rec)) {
		return false
	}
	if mirror.SelectionText(rec) != o.Selection || mirror.Withdraws(rec) != o.Withdraws {
		return false
	}
	body := rec
	if need == placement.Head {
		held, _ := t.disk.lookup(ctx, t.up, t.key.Name, true, t.now()+t.up.Timeout)
		if own, _ := t.describe(t.up, held); own == nil || own.Content != o.Content {
			return false
		}
		body = held.rec
	} else if t.key == o.Key {
		return true
	}
	cp.Key, cp.Record = t.key, mirror.WithDocument(rec, body.Document)
	if file := mirror.BodyOf(body); file.ID != "" {
		cp.Record = mirror.WithBody(rec, file)
	}
	cp.Record.Key = t.key
	cp.Record.Seal(rec.Index)
	return true
}

// download returns a hold on the body to which a reply refers. Without a client, it never goes on from the origin.
func (t *taking) download(ctx context.Context, r *reply) (*bodies.Download, error) {
	id := mirror.BodyOf(r.rec).ID
	own, err := t.bodies.Hold(t.key, id)
	if err == nil {
		return own, nil
	}
	from := t.newTransfer(ctx, t.up, r.rec, r, 0)
	from.body, err = from.open(ctx)
	if err != nil {
		from.cancel()
		return nil, err
	}
	paced := pacedBody{from, from.ctx, t.intake.pace, func() bool { return t.bodies.IsUnread(id) }}
	return t.bodies.Begin(bodies.Incoming{Key: t.key, ID: id, Body: paced, Length: t.offer.Length, Timeout: t.up.Timeout})
}

// store stores a copy that counts as fetched at asOf, unless an invalidation or a later answer has overtaken it.
func (t *taking) store(ctx context.Context, r reply, asOf registry.Position) placement.Reply {
	u, found := t.up, t.find(t.up, t.key)
	lostBody := u.lacksBody(found.record())
	t.order.Lock()
	held := t.mem.peek(t.key)
	if lostBody {
		found.raise(registry.ModeHard) // as in loseBody
	}
	if held.known() {
		found = held
	}
	usable := found.known() && !u.reshaped(found) && t.modeOfLocked(found) < registry.ModeHard
	displaces := usable && !found.pastBound(t.now()) && mirror.Displaces(r.rec, found.rec) // another variant has come meanwhile
	overtaken := usable && !displaces && found.confirmedAt() >= r.confirmedAt()
	if f := t.flights[t.key]; f != nil {
		asOf = min(asOf, f.asOf) // so that the origin's answer replaces the copy
	}
	var out outcome
	if wanted := !overtaken && !displaces && !t.retiredLocked(u); wanted && r.err == nil && ctx.Err() == nil {
		out = t.storeCopyLocked(u, t.key, held, r, asOf)
	}
	t.order.Unlock()
	switch {
	case overtaken && isMarker(found.rec):
		return placement.Declined
	case overtaken:
		return placement.Kept
	case !out.stored:
		return placement.Later
	}
	t.shown.note(t.key.Name)
	t.announce(u, t.key, held, out)
	return placement.Kept
}

// awaitDisk follows Kept, and returns the reply once the response is written. The sender may give up its copy on this word.
func (t *taking) awaitDisk(ctx context.Context) placement.Reply {
	d := t.disk
	queued := func() *write {
		d.order.Lock()
		defer d.order.Unlock()
		return d.findLocked(t.key)
	}
	for w := queued(); w != nil && queued() == w; {
		if retry.Sleep(ctx, homesPoll) != nil {
			return placement.Later
		}
	}
	if s, _ := d.store.Get(t.key); s != nil && !d.lostFile(s) { // an error counts as no entry
		if !t.ranksBelow(t.key, func(m duty.Worker) bool { return m.ID == t.from }) {
			t.mu.Lock()
			defer t.mu.Unlock()
			t.reclaimLocked(t.key, mirror.BodyOf(s.Record).ID)
		}
		return placement.Kept
	}
	if t.freeRoom(t.offer.Length) < t.offer.Length+headBytes {
		if refusal, ok := t.displaceSurplus(&t.offer); !ok {
			return refusal
		}
	}
	t.mu.Lock()
	t.borrowed.Remove(t.key)
	t.mu.Unlock()
	if held := t.mem.peek(t.key); held != nil { // the store does not say what it evicts
		held.savedIn.Store(0)
		d.queueWriteAgain(held)
	}
	return placement.Later
}
