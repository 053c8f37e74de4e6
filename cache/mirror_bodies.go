package cache

import (
	"context"
	"errors"
	"time"

	"github.com/edgecache/edgecache/cache/internal/freshness"
	"github.com/edgecache/edgecache/internal/model/ask"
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

// followBody ends the first step of a flight, and has the second one follow. If the body is there
// already, or has failed, it takes both at once.
func (m *mirrorMode) followBody(ctx context.Context, f *flight, h holding, r reply, asOf registry.Position, download *bodies.Download) outcome {
	if isOver(download) {
		return m.storeWhenWhole(f, h, r, asOf, download)
	}
	if r.unchanged { // it confirms the record of another flight
		r.rec, r.unchanged = unsealed(h.have), false
	}
	download.SetRest(m.restOf(ctx, f.up, &r), f.forPeer)
	out := m.beginReceiving(f, r, asOf, download)
	m.giveOwner(f, h, out)
	if other, known, theirs := m.peersBody(ctx, f, h, &r); theirs != nil {
		download.Drop()
		r, asOf, download = other, known, theirs
		download.SetRest(m.restOf(ctx, f.up, &r), f.forPeer)
		out = m.beginReceiving(f, r, asOf, download)
	}
	if !m.spawn(func() { m.storeWhenWhole(f, h, r, asOf, download) }) {
		download.Release()
	}
	return out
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

// beginReceiving returns what the callers of a flight get while the body arrives.
func (m *mirrorMode) beginReceiving(f *flight, r reply, asOf registry.Position, download *bodies.Download) (out outcome) {
	u := f.up
	if !r.copied {
		r.rec = unsealed(r.rec) // the reply's own record is sealed when it is stored, while clients read this one
		r.setKey(u, f.key)
	}
	fits := m.hasRoomFor(r.rec)
	m.shown.note(f.key.Name)
	m.order.Lock()
	defer m.order.Unlock()
	out = m.route.previewLocked(f, m.mem.peek(f.key), &r, asOf)
	out.stored, out.retries, out.copied, out.firsthand = fits, r.retries, r.copied, r.firsthand
	stalled := func() bool { return download.Silence() > u.silencePatience() }
	f.receiving, f.disk = &receiving{out.entry, stalled}, diskUnasked // other flights may write to the disk meanwhile
	return out
}

// hasRoomFor reports whether this node can keep the body of a record, as far as its length is known.
func (ms *mirrors) hasRoomFor(rec *registry.Record) bool {
	return mirror.BodyOf(rec).Length <= max(bodies.Short, ms.bodies.Largest(true))
}

// storeWhenWhole takes the second step of a flight.
func (m *mirrorMode) storeWhenWhole(f *flight, h holding, r reply, asOf registry.Position, download *bodies.Download) outcome {
	defer download.Release()
	r = m.awaitBody(m.ctx, f.up, r, h.have, download)
	out := m.storeReply(f, r, h.have, asOf, m.storeLocked)
	if m.disk != nil && !out.stored {
		m.disk.orphanUnless(r.rec, nil)
	}
	m.giveOwner(f, h, out)
	return out
}

// awaitBody returns what is left to store of a reply when its download is done.
func (ms *mirrors) awaitBody(ctx context.Context, u *upstream, r reply, have *registry.Record, download *bodies.Download) reply {
	rec := r.record(have)
	switch document, err := download.Wait(ctx); {
	case errors.Is(err, bodies.ErrTooLarge) && !r.copied:
		r.rec, r.unchanged = mirror.HitForPass(rec.Key.Name, mirror.ReasonSize), false
	case err != nil: // after a copy no marker is stored, because the next client can have the copy too
		return r.broken(u, err, ms.now())
	case document != nil:
		r.rec, r.unchanged = withDocument(rec, document), false
		r.hash = r.rec.Hash()
	}
	return r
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

// serveArriving answers with a fresh response whose body is still arriving, and reports whether there is one.
func (l *httpLookup) serveArriving(now time.Duration, f *found) bool {
	e := l.arriving(registry.Key{Registry: l.u.Name, Name: l.q.Name})
	if e == nil {
		return false
	}
	v := l.evaluate(l.u, e, now)
	if v.State != freshness.Fresh || !v.Within(l.q.MaxAge) {
		return false
	}
	f.serve(e, v)
	f.collapsed = true
	return true
}
