package cache

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache/internal/placement"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/mirror/eviction"
	"github.com/edgecache/edgecache/registry"
	"golang.org/x/time/rate"
)

// A replica decides on each offer, and gets and stores the copies that it takes.

// TakeOffers fetches from a member those of its offers that this one lacks and has room for. It returns the replies
// once the copies are on disk, or nil if the member is to try again.
func (c *Cache) TakeOffers(ctx context.Context, member uint64, data []byte) []byte {
	return c.mirrors.replicator.takeCall(ctx, offerCall{from: member}, data)
}

// TakeParcels is [Cache.TakeOffers] for offers that may bring their copies. began is as for [Cache.Offer], and read as [registry.Copy.At].
func (c *Cache) TakeParcels(ctx context.Context, member uint64, data []byte, began registry.Position, read time.Time) []byte {
	return c.mirrors.replicator.takeCall(ctx, offerCall{from: member, hasParcels: true, asOf: began, read: read}, data)
}

// An offerCall is what the offers of one call have in common.
type offerCall struct {
	from       uint64
	hasParcels bool
	asOf       registry.Position
	read       time.Time
}

// takeCall may be called on nil.
func (rp *replicator) takeCall(ctx context.Context, call offerCall, data []byte) []byte {
	offers, err := placement.ParseOffers(data)
	if rp == nil || err != nil || rp.leaving.Load() || rp.unanswered.awaits(call.from) { // that member may have what the origin has withdrawn
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(rp.ctx, cancel)()
	replies := make(chan []byte, 1)
	rp.order.Lock()
	rp.disk.spawnLocked(func() { replies <- rp.takeAll(ctx, call, offers) })
	rp.order.Unlock()
	select {
	case list := <-replies:
		return list
	case <-ctx.Done():
		return nil
	}
}

// takeAll stores all copies before it waits for the disk, so that they share its commits.
func (rp *replicator) takeAll(ctx context.Context, call offerCall, offers []placement.Offer) []byte {
	if roster := rp.opts.Members.Ownership().Roster(); rp.reviewed.Swap(roster) != roster { // second copies may have become last ones
		rp.bodies.ReviewAll()
	}
	list := make([]taking, len(offers))
	ahead := rp.readAhead(len(offers), func(i int) registry.Key { return offers[i].Key })
	var peerFetches sync.WaitGroup
	for i := range list {
		list[i] = taking{replicator: rp, offerCall: call, offer: &offers[i], key: offers[i].Key, ahead: ahead}
		list[i].begin(ctx, &peerFetches)
	}
	peerFetches.Wait()
	var doubted []registry.Key
	for i := range list {
		switch t := &list[i]; {
		case t.reply != placement.Kept:
		case !t.awaitWriter(ctx):
			t.reply = placement.Later
		default:
			if t.file, t.written = t.knownOnDisk(); !t.written {
				doubted = append(doubted, t.key)
			}
		}
	}
	read := rp.readAll(doubted) // an error counts as no entry
	replies := make([]byte, len(list))
	for i := range list {
		t := &list[i]
		if t.reply == placement.Kept {
			t.reply = t.conclude(read[t.key])
		}
		replies[i] = byte(t.reply)
	}
	return replies
}

// A taking is a replica's work on one offer.
type taking struct {
	*replicator
	offerCall
	offer *placement.Offer
	key   registry.Key // under which this member keeps the response
	up    *upstream
	ahead storedEntries // what the disk had when the call came

	reply   placement.Reply
	held    *entry // what it keeps of the response
	stored  bool   // this taking has stored that
	written bool   // the disk has that
	file    string // the id of its file there, if it has one
	news    bool   // see [placement.Note.Hear]
}

// begin sets the reply, or has one of peerFetches set it.
func (t *taking) begin(ctx context.Context, peerFetches *sync.WaitGroup) {
	var need placement.Need
	switch need, t.reply = t.decide(ctx); {
	case need == placement.Nothing:
		return
	case t.hasParcels && len(t.offer.Parcel.Entry) > 0:
		t.reply = t.unpack(ctx)
		return
	case t.hasParcels && t.offer.CanSend && need == placement.Whole:
		t.reply = placement.Send
		return
	}
	turns := t.intake.small
	if t.offer.Length > bodies.Short {
		turns = t.intake.large
	}
	select {
	case turns <- struct{}{}:
		peerFetches.Go(func() {
			t.reply = t.fetchFromPeer(ctx, need)
			<-turns
		})
	case <-ctx.Done():
	}
}

// decide returns what this member wants of the offer, and the reply if it does not get that.
func (t *taking) decide(ctx context.Context) (placement.Need, placement.Reply) {
	o := t.offer
	t.up = t.peers.sameRegistry(registry.Ask{Key: o.Key, Source: o.Source})
	if !t.up.isReplicated() {
		return placement.Nothing, placement.Declined
	}
	if arriving := t.offering(t.key); arriving != nil && !t.awaitOwnDownload(ctx, arriving) {
		return placement.Nothing, placement.Later
	}
	t.held = t.find(t.up, t.key, t.ahead)
	own, _ := t.describe(t.up, t.held)
	if own != nil && placement.AreVariants(*own, *o) { // as in moveAside
		t.key.Name = mirror.NameOfSelection(o.Name, o.Selection)
		if registry.CheckName(t.key.Name) != nil || o.Length > bodies.Short {
			return placement.Nothing, placement.Declined
		}
		t.held = t.find(t.up, t.key, nil)
		own, _ = t.describe(t.up, t.held)
	}
	lag, read := forever, time.Now().Add(-o.Idle)
	used := read
	if own != nil {
		lag, used = placement.Lag(t.held.windows.Serve), t.timeOf(t.held.lastUse())
	}
	t.notes.Edit(placement.Tag(t.key), func(n *placement.Note) { t.news = n.Hear(read, o.MuchRead, used) })
	switch need := placement.Decide(own, *o, lag); {
	case need == placement.Nothing:
		return need, placement.Kept
	case need == placement.Purge:
		return placement.Nothing, placement.Later
	case !t.mayKeep() || own == nil && !t.hasRoom():
		return placement.Nothing, placement.Declined
	default:
		return need, placement.Later
	}
}

// hasRoom reports whether the copy is worth what it would displace. Others will look for a new response at its owner, so that is.
func (t *taking) hasRoom() bool {
	o, now := t.offer, time.Now()
	facts := eviction.Facts{Used: now.Add(-o.Idle), MuchRead: o.MuchRead, Role: t.roleBelow(o.Key, t.from)}
	tier := facts.Tier(now)
	switch {
	case tier > eviction.Last:
		return true
	case t.passesOn(o.Key, o.Length), tier < eviction.Last && o.Length >= bodies.LeastFiled && t.isFull(o.Length):
	case o.Fetched && t.peers.owns(t.up, o.Name), t.roomFor(o.Length, tier, facts.Used) >= o.Length+headBytes:
		return true
	}
	t.noteLackOfRoom()
	return false
}

// awaitOwnDownload keeps a long download from outlasting the sender's timeout. It reports whether that has ended.
func (t *taking) awaitOwnDownload(ctx context.Context, arriving *entry) bool {
	for t.offer.Length > bodies.Short && t.offering(t.key) == arriving {
		if retry.Sleep(ctx, replicaPoll) != nil {
			break
		}
	}
	return t.offering(t.key) == nil
}

// mayKeep reports whether this member's own settings allow a body of the offered length.
func (t *taking) mayKeep() bool {
	most := max(bodies.Short, t.bodies.Largest(true))
	if origin := t.up.Origin; origin != nil && origin.MaxBody() > 0 {
		most = min(most, origin.MaxBody())
	}
	return t.offer.Length <= most
}

// awaitTurn keeps to the rate of the intake, and reports whether ctx has left time for that.
func (t *taking) awaitTurn(ctx context.Context, need placement.Need) bool {
	bytes := t.offer.Length
	if need == placement.Head {
		bytes = 0
	}
	return t.intake.pace.WaitN(ctx, int(min(max(bytes, leastPaced), intakeBurst))) == nil
}

// unpack stores the copy that has come with the offer.
func (t *taking) unpack(ctx context.Context) placement.Reply {
	p := &t.offer.Parcel
	e, err := registry.ParseEntry(p.Entry)
	if err != nil || !t.awaitTurn(ctx, placement.Whole) {
		return placement.Later
	}
	cp := registry.Copy{Entry: *e, Age: t.offer.Age, At: t.read, HeldFor: p.HeldFor, Fresh: p.Fresh, Provisional: p.Provisional}
	for _, m := range t.opts.Members.Ownership().Members() {
		if m.ID == t.from {
			cp.From = m.Node
		}
	}
	return t.keep(ctx, cp, t.asOf, placement.Whole)
}

// fetchFromPeer gets the copy, or only its head, and stores it.
func (t *taking) fetchFromPeer(ctx context.Context, need placement.Need) placement.Reply {
	if !t.awaitTurn(ctx, need) {
		return placement.Later
	}
	o := t.offer
	asking, cancel := context.WithTimeout(ctx, promisedWithin)
	defer cancel()
	cp, asOf, ok := t.opts.Members.Fetch(asking, registry.Ask{Key: o.Key, Source: o.Source, Younger: -1, Any: true, Replica: true, Member: t.from, Brief: need == placement.Head})
	if !ok {
		return placement.Later
	}
	return t.keep(ctx, cp, asOf, need)
}

// keep stores a copy, once it has the body.
func (t *taking) keep(ctx context.Context, cp registry.Copy, asOf registry.Position, need placement.Need) placement.Reply {
	u, o := t.up, t.offer
	if cp.Key != o.Key || cp.Record == nil || !t.complete(ctx, &cp, need) {
		return placement.Later
	}
	r := t.peers.replyFromCopy(u, cp)
	if r.err != nil {
		return placement.Declined
	}
	if r.evidence.Stale && u.outlived(t.key.Name, &r) == 0 { // its age does not tell that
		r.mode = registry.ModeVerify
	}
	r.idle, r.evidence.Stale = o.Idle, false // as in addCopy
	if mirror.BodyOf(r.rec).ID != "" {
		download, err := t.download(ctx, &r)
		if err != nil {
			return placement.Later
		}
		defer download.Release()
		r = t.awaitBody(ctx, u, r, holding{}, download)
	}
	if t.key != o.Key { // the sender lacks this name, and so is no better replica for it
		r.from = ""
	}
	reply := t.store(ctx, r, asOf)
	if !t.stored {
		t.disk.orphanUnless(r.rec, t.held)
	}
	if reply == placement.Kept && need == placement.Whole {
		t.intake.copied.Add(1)
		t.intake.bytes.Add(uint64(o.Length))
	}
	return reply
}

// complete gives a copy this member's name for it, and a mere head this member's body. It reports whether the
// copy is still what was offered. A short one may be a later version, or one that keeps changing would never be taken.
func (t *taking) complete(ctx context.Context, cp *registry.Copy, need placement.Need) bool {
	rec, o := cp.Record, t.offer
	if rec.Index != o.Index && (need == placement.Head || isLarge(rec)) {
		return false
	}
	if mirror.SelectionText(rec) != o.Selection || mirror.ImpliesPurge(rec) != o.ImpliesPurge {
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
	u, found := t.up, t.find(t.up, t.key, nil) // a later answer may have reached the disk since the call came
	lostBody := u.lacksBody(found.record())
	if r = r.unlessCut(u, holding{have: found.record()}); r.err != nil && r.err.Err == errCut {
		return placement.Declined
	}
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
		r.replaces = usable && found.rec != nil
		out = t.storeCopyLocked(u, t.key, held, r, asOf)
	}
	t.order.Unlock()
	switch {
	case overtaken && isMarker(found.rec):
		return placement.Declined
	case overtaken:
		t.held = found
		return placement.Kept
	case !out.stored:
		return placement.Later
	}
	t.held, t.stored = out.entry, true
	t.shown.note(t.key.Name)
	t.announce(u, t.key, held, out)
	return placement.Kept
}

// awaitWriter waits for the write of the response that is queued, and reports whether ctx has left time for that.
func (t *taking) awaitWriter(ctx context.Context) bool {
	d := t.disk
	queued := func() *write {
		d.order.Lock()
		defer d.order.Unlock()
		return d.findLocked(t.key)
	}
	for w := queued(); w != nil && queued() == w; {
		if retry.Sleep(ctx, replicaPoll) != nil {
			return false
		}
	}
	return true
}

// newFor is how long after its fetch a response that the writer has written is taken to be on disk. The
// store does not say what it evicts, so an older one is read back.
const newFor = time.Second

// knownOnDisk is [taking.fileOf] without a read, for a response that was just written or read.
func (t *taking) knownOnDisk() (file string, ok bool) {
	d, e := t.disk, t.held
	if s := t.ahead[t.key]; !t.stored && s != nil && s.Record != nil && s.Record.Index == e.index && t.mem.peek(t.key) == nil {
		return t.fileOf(s)
	}
	isNew := t.stored || t.now()-e.since < newFor
	if !isNew || e.rec == nil || e.savedIn.Load() != d.store.Directory() || t.notes.Get(placement.Tag(t.key)).Unwritten {
		return "", false
	}
	if file = mirror.BodyOf(e.rec).ID; file != "" {
		return file, !d.bodies.Lacks(file)
	}
	if bodies.IsFiled(int64(len(e.rec.Document))) {
		if file = t.fileID(t.key, e.rec); !d.bodies.Lacks(file) {
			return file, true
		}
	}
	return "", !d.mayFile(t.key, e.rec)
}

// fileOf reports whether the disk has the body of a stored entry, and returns the id of its file. s may be nil.
func (t *taking) fileOf(s *registry.Stored) (file string, ok bool) {
	if s == nil || t.disk.lostFile(s) {
		return "", false
	}
	return mirror.BodyOf(s.Record).ID, true
}

// conclude follows Kept, and keeps to that only if the response is written. The sender may give up its
// copy on this word. Unless that is known, s is what the disk has.
func (t *taking) conclude(s *registry.Stored) placement.Reply {
	if !t.written {
		t.file, t.written = t.fileOf(s)
	}
	if t.written {
		t.confirm(t.file)
		return placement.Kept
	}
	if !t.hasRoom() {
		return placement.Declined
	}
	t.writeAgain(t.key)
	return placement.Later
}

// confirm makes the copy a last one, unless the sender is the better replica. This one then tells the other replica of new reads.
// An offer lowers no role, because its sender may have the response only in memory. Only the reply Kept speaks of a disk.
func (t *taking) confirm(file string) {
	if t.key == t.offer.Key && t.roleBelow(t.key, t.from) != eviction.LastCopy {
		return
	}
	mayReturn := t.notes.Get(placement.Tag(t.key)).Keeper == uint32(t.from) && !t.opts.Members.Ownership().Keeps(t.from)
	if !mayReturn { // otherwise the role is void while the sender is away
		t.setRole(t.key, file, 0, eviction.LastCopy)
	}
	if t.news && !t.stored {
		t.queue(placement.Task{}, t.held)
	}
}

const (
	// A replica receives intakeRate bytes a second. A copy counts as at least leastPaced, for the work that it is.
	intakeRate, intakeBurst, leastPaced = 32 << 20, bodies.Short, 4 << 10
	// It works on so many copies at once. A small one is in memory meanwhile.
	smallAtOnce, largeAtOnce = 4, 2
	// headBytes is about the room that a response takes beside its body.
	headBytes = 1 << 10
)

// An intake bounds the rate and the memory of the copies that a replica receives.
type intake struct {
	pace          *rate.Limiter
	small, large  chan struct{} // semaphores
	copied, bytes atomic.Uint64

	mu         sync.Mutex // protects the fields below
	lacked     bool       // a copy has found no room
	lackedAt   time.Duration
	lackedWith int64 // see replicator.idleRoom
}

// idleRoom returns the bytes that are free, or have copies which nobody needs.
func (rp *replicator) idleRoom() int64 { return rp.bodies.RoomFor(eviction.Extra, time.Now()) }

func (rp *replicator) noteLackOfRoom() {
	in, room := &rp.intake, max(rp.idleRoom(), 0)
	rp.crowded.Store(true)
	in.mu.Lock()
	defer in.mu.Unlock()
	in.lacked, in.lackedAt, in.lackedWith = true, rp.now(), room
}

// roomSettles is how long there must be room before the members are asked for the copies that have found none.
const roomSettles = 30 * time.Second

// hasRoomAgain reports whether a twentieth of the disk has become idle since a copy last found no room, or lost it.
func (rp *replicator) hasRoomAgain() bool {
	rp.intake.mu.Lock()
	defer rp.intake.mu.Unlock()
	return rp.hasRoomAgainLocked()
}

func (rp *replicator) hasRoomAgainLocked() bool {
	return rp.intake.lacked && rp.idleRoom()-rp.intake.lackedWith > rp.bodies.Room()/20
}

// regainedRoom reports once that the member has room again, and that this has settled.
func (rp *replicator) regainedRoom() bool {
	in := &rp.intake
	in.mu.Lock()
	defer in.mu.Unlock()
	if rp.now()-in.lackedAt < roomSettles || !rp.hasRoomAgainLocked() {
		return false
	}
	in.lacked = false
	return true
}

// A pacedBody keeps to the rate of the intake, unless a client has begun to read along.
type pacedBody struct {
	io.ReadCloser
	ctx    context.Context
	pace   *rate.Limiter
	unread func() bool
}

func (b pacedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if b.unread() {
		_ = b.pace.WaitN(b.ctx, min(n, intakeBurst)) // if ctx has ended, the next read fails
	}
	return n, err
}
