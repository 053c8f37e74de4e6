package cache

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

// The record of a large or slow response refers to its body, see [mirror.Body]. An entry is stored
// only when this node has all of that body. So a download that breaks off costs no older copy, and
// whoever gives out a record can give its body too.
//
// The flight of such a record ends in two steps. At the head of the response its callers get an
// entry that is not stored, and read the body as it grows. The flight stays in the table, where
// later lookups join it and invalidations void it. When the body is whole, the reply is stored
// like any other, at the position of its request.

// arriving returns the entry of a key whose body is still arriving, or nil.
func (ms *mirrors) arriving(key registry.Key) *entry {
	ms.order.Lock()
	defer ms.order.Unlock()
	return ms.arrivingLocked(key)
}

// offering is arriving for peers, among whom is the owner that decides on the body.
func (ms *mirrors) offering(key registry.Key) *entry {
	ms.order.Lock()
	defer ms.order.Unlock()
	if f := ms.flightLocked(key); f != nil && f.receiving != nil {
		return f.receiving.entry
	}
	return nil
}

// passing returns a marker in place of the reply of a parent that will not send the body. The leaf's
// clients then get the response from the origin.
func (r *reply) passing() reply {
	marker := mirror.HitForPass(r.rec.Key.Name, mirror.ReasonSize)
	marker.Key, marker.Kind = r.rec.Key, r.rec.Kind
	marker.Seal(r.rec.Index)
	out, a := *r, *r.parent
	fresh := r.received - r.confirmedAt() + marker.Wishes.TTL
	a.Windows = ask.Windows{Fresh: fresh, Revalidate: fresh, Serve: fresh}
	out.rec, out.hash, out.parent = marker, marker.Hash(), &a
	return out
}

// broken returns the failure that takes the place of a reply whose body has not come. Only the
// origin's own failure counts against it.
func (r *reply) broken(u *upstream, err error, now time.Duration) reply {
	harmless := r.copied || errors.Is(err, bodies.ErrAbandoned) || errors.Is(err, context.Canceled)
	return reply{asked: r.asked, received: now, retries: r.retries,
		err: &registry.UpstreamError{Registry: u.Name, Err: err, NameOnly: true, Harmless: harmless}}
}

// isOver reports whether a download has nothing more for its readers.
func isOver(download *bodies.Download) bool {
	select {
	case <-download.Done():
		_, err := download.Wait(context.Background())
		return !errors.Is(err, bodies.ErrTooLarge)
	default:
		return false
	}
}

// hasRoomFor reports whether this node can keep the body of a record, as far as its length is known.
func (ms *mirrors) hasRoomFor(rec *registry.Record) bool {
	return mirror.BodyOf(rec).Length <= max(bodies.Short, ms.bodies.Largest(true))
}

// awaitBody returns what is left to store of a reply when its download is done.
func (ms *mirrors) awaitBody(ctx context.Context, u *upstream, r reply, h holding, download *bodies.Download) reply {
	rec := r.record(h.have)
	switch document, err := download.Wait(ctx); {
	case errors.Is(err, bodies.ErrTooLarge) && !r.copied:
		r.rec, r.unchanged = mirror.HitForPass(rec.Key.Name, mirror.ReasonSize), false
	case err != nil: // after a copy no marker is stored, because the next client can have the copy too
		return r.broken(u, err, ms.now())
	case document != nil:
		r.rec, r.unchanged = withDocument(rec, document), false
		r.hash = r.rec.Hash()
	}
	return r.unlessCut(u, h)
}

var errCut = errors.New("the packed body ends in the middle")

// unlessCut returns a failure in place of a page that was taken for a new one, and would replace a body. Its sender has
// known nothing of what this node holds, and the source nothing of what only the disk has.
func (r *reply) unlessCut(u *upstream, h holding) reply {
	if u.can.Exact && (r.copied && mirror.IsCutSuccessor(r.rec, h.have) || h.unsearched && mirror.IsCutPage(r.rec)) {
		return r.broken(u, errCut, r.received)
	}
	return *r
}

// holdingOf returns what a copy would replace that has come without a flight.
func (c *Cache) holdingOf(key registry.Key) holding {
	if e := c.mem.peek(key); e.known() || c.disk == nil {
		return holding{have: e.record()}
	}
	c.order.Lock()
	defer c.order.Unlock()
	return holding{unsearched: c.disk.findLocked(key) != nil || !c.disk.lacksLocked(key)}
}

func unsealed(rec *registry.Record) *registry.Record { return mirror.WithBody(rec, mirror.BodyOf(rec)) }

// withDocument is [mirror.WithDocument] with a sealed result.
func withDocument(rec *registry.Record, document []byte) *registry.Record {
	whole := mirror.WithDocument(rec, document)
	whole.Seal(rec.Index)
	return whole
}

// loseBody makes the next lookup fetch a response anew whose body is gone. The disk may keep the
// entry, which then comes here again.
func (ms *mirrors) loseBody(key registry.Key, id string) {
	ms.order.Lock()
	defer ms.order.Unlock()
	if refers(ms.arrivingLocked(key), id) {
		ms.voidLocked(key)
	}
	if held := ms.mem.peek(key); refers(held, id) {
		held.raise(registry.ModeHard)
		ms.mem.changes.Add(1)
	} else if rec := held.record(); rec != nil && bodies.IsFiled(int64(len(rec.Document))) {
		held.savedIn.Store(0) // the file may be that of its document, which backfill writes again
	}
}

// refers reports whether the record of an entry refers to a body. e may be nil.
func refers(e *entry, id string) bool { return id != "" && mirror.BodyOf(e.record()).ID == id }

// A node that gets a record from a member or its parent reads the body from there into a download
// of its own, under the same id. So the origin sends a body once, and it crosses a link once.

// Bodies returns the store of the bodies to which records refer.
func (c *Cache) Bodies() *bodies.Store { return c.mirrors.bodies }

// OpenBody returns a body from an offset on, for a member. It may still be arriving.
func (c *Cache) OpenBody(key registry.Key, id string, offset int64) (io.ReadCloser, error) {
	body, err := c.openBody(key, id, offset)
	if err != nil {
		return nil, err
	}
	body.ForMember()
	return body, nil
}

func (c *Cache) openBody(key registry.Key, id string, offset int64) (*bodies.Reader, error) {
	u := c.ups.Load().byName[key.Registry]
	if !u.mayHold(key.Name) || u.local(key.Name) || offset < 0 {
		return nil, bodies.ErrMissing
	}
	body, err := c.mirrors.bodies.Open(key, id)
	if err != nil {
		return nil, err
	}
	if err := body.Start(offset, offset+1); err != nil {
		body.Close()
		return nil, err
	}
	return body, nil
}

// OpenBodyFor is OpenBody for a leaf with these rules.
func (c *Cache) OpenBodyFor(key registry.Key, id string, offset int64, reads *registry.Reads) (io.ReadCloser, error) {
	if u, _ := c.asParent.askedFor(key, reads); u == nil {
		return nil, bodies.ErrMissing
	}
	if document := c.asParent.openDocument(key, id, offset); document != nil {
		return document, nil
	}
	stored := c.mirrors.bodies.KeyOf(id) // the leaf may have got another variant under the name that it has asked for
	if u, _ := c.asParent.askedFor(stored, reads); u != nil && stored.Registry == key.Registry {
		key = stored
	}
	body, err := c.openBody(key, id, offset)
	if err != nil {
		return nil, err
	}
	return body, nil
}

// downloadFromPeer begins to download the body of rec from the node that has given the reply.
func (ms *mirrors) downloadFromPeer(ctx context.Context, u *upstream, rec *registry.Record, r *reply) (_ *bodies.Download, err error) {
	key, body := registry.Key{Registry: u.Name, Name: rec.Key.Name}, mirror.BodyOf(rec)
	t := ms.newTransfer(ctx, u, rec, r, 0)
	t.body, err = t.open(ctx)
	if err != nil {
		t.cancel()
		return nil, err
	}
	in := bodies.Incoming{Key: key, ID: body.ID, Body: t, Length: body.Length, Timeout: u.Timeout, Fresh: rec.Wishes.TTL > 0}
	in.Outlook = mirror.OutlookOf(func(name string) string {
		value, _ := rec.Metadata.Get(name)
		return value
	})
	if u.Origin != nil {
		in.Most = u.Origin.MaxBody()
	}
	return ms.bodies.Begin(in)
}

// An offer is a copy that a member has sent unasked, and whose body this node lacks.
type offer struct {
	up    *upstream // under whose shape the member has sent it
	reply reply
	asOf  registry.Position
}

// takeOffer begins a flight for the body of an offer, unless one is under way or the entry is fresh.
func (ms *mirrors) takeOffer(u *upstream, name string, o *offer) {
	f, _, _ := ms.join(ms.ctx, u, name, wanted{direct: true, offer: o})
	f.offered.Store(true)
	ms.leave(f)
}

// peersTimeout is how long a large response waits to hear whether a member has another.
const peersTimeout = time.Second

// peersBody returns another member's fresh copy of a response that may be large, and a hold on its body, if
// that can stand for the body of r. So members that have all sent a request do not all go on reading.
func (ms *mirrors) peersBody(ctx context.Context, f *flight, h holding, r *reply) (other reply, asOf registry.Position, download *bodies.Download) {
	own := mirror.BodyOf(r.rec)
	isShort := own.Length >= 0 && own.Length <= bodies.Short
	isShared := !ms.peers.alone && r.rec.Wishes.TTL > 0 && !f.alone
	if r.copied || isShort || !isShared {
		return other, 0, nil
	}
	asking, cancel := context.WithTimeout(ownership.Patiently(ctx), peersTimeout)
	defer cancel()
	a := registry.Ask{Key: f.key, Owner: ms.peers.ownedKey(f.up, f.key.Name), Source: f.up.fingerprint, Younger: -1}
	var ok bool
	if !f.forPeer && !ms.peers.owns(f.up, f.key.Name) {
		other, asOf, ok = ms.peers.askPeers(asking, f.up, a)
	}
	a.Any = !ok
	if a.Any { // the owner may have no room for the body
		other, asOf, ok = ms.peers.askPeers(asking, f.up, a)
	}
	theirs := mirror.BodyOf(other.rec)
	isOther := ok && theirs.ID != "" && theirs.ID != own.ID
	if !isOther || other.evidence.Stale || ms.peers.invalidated(f.key, &other, asOf) {
		return other, 0, nil
	}
	if anyFreshWillDo := !f.direct && !h.known; anyFreshWillDo || mirror.SameBytes(r.rec, other.rec) {
		download, _ = ms.holdBody(ctx, f.up, other.rec, &other) // without it, this node goes on with its own
	}
	return other, asOf, download
}

// A transfer is the body of a record that another node sends, or else the origin. If that breaks off,
// the transfer goes on from where it can, because the clients would not have depended on that node without
// the cache.
type transfer struct {
	*mirrors
	holders Cluster // nil: no other node has the body
	up      *upstream
	id      string // of the download here
	rec     *registry.Record
	from    string
	ctx     context.Context // has the ticket of the flight, and ends with Close
	cancel  context.CancelFunc

	at, resumedAt int64

	mu   sync.Mutex // Close reads body, and Read changes it
	body io.ReadCloser
}

func (ms *mirrors) newTransfer(ctx context.Context, u *upstream, rec *registry.Record, r *reply, offset int64) *transfer {
	t := &transfer{mirrors: ms, up: u, id: mirror.BodyOf(rec).ID, rec: rec, from: r.from, at: offset, resumedAt: -1}
	if r.copied {
		t.holders = ms.cluster
	}
	t.ctx, t.cancel = context.WithCancel(context.WithoutCancel(ctx))
	return t
}

func (t *transfer) Read(p []byte) (int, error) {
	n, err := t.body.Read(p)
	t.at += int64(n)
	if err == nil || err == io.EOF || t.ctx.Err() != nil {
		return n, err
	}
	if stuck := t.at == t.resumedAt; stuck {
		if t.holders == nil {
			return n, err
		}
		t.holders = nil // the other node has only a beginning, so the origin is next
	}
	t.resumedAt = t.at
	if !t.goOn() {
		return n, err
	}
	return n, nil
}

// goOn replaces a body that has broken off, and reports whether it could.
func (t *transfer) goOn() bool {
	if t.up.parentSource == nil && t.bodies.IsUnread(t.id) { // a mere copy is not worth a request to the origin
		return false
	}
	var before io.Reader
	_, packed := t.rec.Metadata.Get("Content-Encoding") // the other node may have found that it is cut
	if own, err := t.bodies.Open(t.rec.Key, t.id); err == nil {
		defer own.Close()
		if !packed {
			before = io.LimitReader(own, t.at)
		}
	}
	rest, err := t.resume(before)
	if err != nil {
		return false
	}
	t.body.Close()
	t.mu.Lock()
	t.body = rest
	t.mu.Unlock()
	if t.ctx.Err() != nil {
		rest.Close()
		return false
	}
	if before != nil {
		_, _ = rest.Read(nil) // it reads before now, and repeats an error
	}
	return true
}

func (t *transfer) Close() error {
	t.cancel()
	t.mu.Lock()
	body := t.body
	t.mu.Unlock()
	return body.Close()
}

// open asks the other node for the rest. A leaf may have to wait for its link.
func (t *transfer) open(ctx context.Context) (io.ReadCloser, error) {
	if t.holders == nil {
		return nil, bodies.ErrMissing
	}
	timeout := t.up.silenceTimeout()
	if t.up.parentSource != nil {
		timeout = t.up.Timeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return t.holders.OpenBody(ctx, t.from, t.rec.Key, mirror.BodyOf(t.rec).ID, t.at)
}

func (t *transfer) resume(before io.Reader) (io.ReadCloser, error) {
	rest, err := t.open(t.ctx)
	if err == nil {
		return rest, nil
	}
	if via, onLeaf := t.up.mirror.route.(parentRoute); onLeaf && t.holders != nil && t.up.Origin == nil {
		if rest, err := t.fromNextParent(via); err == nil {
			return rest, nil
		}
	}
	ctx, cancel := context.WithTimeout(t.ctx, t.up.Timeout)
	defer cancel()
	switch {
	case t.up.Origin != nil:
		return t.up.Origin.Resume(ctx, t.rec, t.at, before)
	case t.up.parentSource != nil && t.opts.Resume != nil:
		return t.opts.Resume(ctx, t.rec, t.at)
	}
	return nil, err
}

// fromNextParent asks for the record first, which makes that parent get the body from a member or the origin.
func (t *transfer) fromNextParent(via parentRoute) (io.ReadCloser, error) {
	ctx, cancel := context.WithTimeout(t.ctx, t.up.Timeout)
	defer cancel()
	a, failed := via.ask(ctx, t.up, t.up.question(ctx, t.rec.Key))
	if failed != nil || !mirror.SameBytes(t.rec, a.Record) {
		return nil, bodies.ErrMissing
	}
	t.rec = a.Record
	return t.open(ctx)
}

// restOf returns the way to the rest of a reply's body for each reader, in case this node cannot keep it.
func (ms *mirrors) restOf(ofFlight context.Context, u *upstream, r *reply) bodies.Rest {
	rec, from := unsealed(r.rec), &reply{copied: r.copied, from: r.from}
	return func(ctx context.Context, offset int64, before io.Reader) (io.ReadCloser, error) {
		t := ms.newTransfer(ofFlight, u, rec, from, offset)
		defer context.AfterFunc(ctx, t.cancel)()
		var err error
		t.body, err = t.resume(before)
		if err != nil {
			t.cancel()
			return nil, err
		}
		return t, nil
	}
}
