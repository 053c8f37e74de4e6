package cache

import (
	"context"
	"errors"
	"time"

	"github.com/edgecache/edgecache/internal/fleet/ask"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/mirror/bodies"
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

// A receiving is what a flight has between those two steps.
type receiving struct {
	entry    *entry
	download *bodies.Download
}

// flightLocked returns the flight that callers may join, or nil. It voids one whose body has
// stalled, because a new request may fare better.
func (fs *fills) flightLocked(key registry.Key) *flight {
	f := fs.flights[key]
	if f != nil && f.receiving != nil && f.receiving.download.Silence() > f.up.silencePatience() {
		fs.voidFlightLocked(key, f)
		return nil
	}
	return f
}

// arriving returns the entry of a key whose body is still arriving, or nil.
func (fs *fills) arriving(key registry.Key) *entry {
	fs.order.Lock()
	defer fs.order.Unlock()
	return fs.arrivingLocked(key)
}

// arrivingLocked leaves out a body that the flight may yet drop for the owner's, since a reader would keep it going.
func (fs *fills) arrivingLocked(key registry.Key) *entry {
	if f := fs.flightLocked(key); f != nil && f.receiving != nil && f.ended() {
		return f.receiving.entry
	}
	return nil
}

// offering is arriving for peers, among whom is the owner that decides on the body.
func (fs *fills) offering(key registry.Key) *entry {
	fs.order.Lock()
	defer fs.order.Unlock()
	if f := fs.flightLocked(key); f != nil && f.receiving != nil {
		return f.receiving.entry
	}
	return nil
}

// withBody returns a reply with a hold on its body, which is nil if the record needs none. If the
// body cannot be had, the record is useless, and a whole response is asked for.
func (fs *fills) withBody(ctx context.Context, f *flight, h holding, r reply, asOf registry.Position) (reply, registry.Position, *bodies.Download) {
	download, err := fs.holdBody(ctx, f.up, r.record(h.have), &r)
	if err != nil && f.offer == nil {
		if h.have = nil; f.up.heir != nil {
			r, asOf = fs.askParent(ctx, f, h)
		} else {
			r, asOf = fs.askSource(ctx, f, nil)
		}
		download, err = fs.holdBody(ctx, f.up, r.record(nil), &r)
	}
	switch {
	case errors.Is(err, ask.ErrNoBody):
		return r.passing(), asOf, nil
	case err != nil:
		return r.broken(f.up, err, fs.now()), f.asOf, nil
	}
	return r, asOf, download
}

// passing returns a marker in place of the reply of a parent that will not send the body. The leaf's
// clients then get the response from the origin.
func (r *reply) passing() reply {
	marker := mirror.Marker(r.rec.Key.Name, mirror.ReasonSize)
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
func (fs *fills) followBody(ctx context.Context, f *flight, h holding, r reply, asOf registry.Position, download *bodies.Download) outcome {
	if isOver(download) {
		return fs.storeWhenWhole(f, h, r, asOf, download)
	}
	if r.unchanged { // it confirms the record of another flight
		r.rec, r.unchanged = unsealed(h.have), false
	}
	download.SetRest(fs.restOf(ctx, f.up, &r), f.forPeer)
	out := fs.beginReceiving(f, r, asOf, download)
	fs.peers.giveOwner(f, h, out)
	if other, known, theirs := fs.peersBody(ctx, f, h, &r); theirs != nil {
		download.Drop()
		r, asOf, download = other, known, theirs
		download.SetRest(fs.restOf(ctx, f.up, &r), f.forPeer)
		out = fs.beginReceiving(f, r, asOf, download)
	}
	if !fs.spawn(func() { fs.storeWhenWhole(f, h, r, asOf, download) }) {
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
func (fs *fills) beginReceiving(f *flight, r reply, asOf registry.Position, download *bodies.Download) (out outcome) {
	u, es := f.up, fs.entries
	if !r.copied {
		r.rec = unsealed(r.rec) // the reply's own record is sealed when it is stored, while clients read this one
		r.setKey(u, f.key)
	}
	fits := fs.hasRoomFor(r.rec)
	fs.order.Lock()
	defer fs.order.Unlock()
	held := fs.mem.peek(f.key)
	if r.parent != nil {
		_, out = es.entryOfParentLocked(u, f.key, held, &r, asOf)
		out.entry.raise(max(fs.gens.WorstModeSince(f.key, r.rec.Tags, asOf), r.mode))
	} else {
		n := es.entryOfLocked(u, f.key, held, &r, es.indexedLocked(held, r), asOf)
		out = outcome{entry: n, result: "changed", fwdStatus: 200, current: r.isCurrent(n)}
	}
	out.stored, out.retries, out.copied, out.firsthand = fits, r.retries, r.copied, r.firsthand
	f.receiving, f.disk = &receiving{out.entry, download}, diskUnasked // other flights may write to the disk meanwhile
	return out
}

// hasRoomFor reports whether this node can keep the body of a record, as far as its length is known.
func (c *core) hasRoomFor(rec *registry.Record) bool {
	return mirror.BodyOf(rec).Length <= max(bodies.Short, c.bodies.Largest(true))
}

// storeWhenWhole takes the second step of a flight.
func (fs *fills) storeWhenWhole(f *flight, h holding, r reply, asOf registry.Position, download *bodies.Download) outcome {
	defer download.Release()
	r = fs.awaitBody(fs.ctx, f.up, r, h.have, download)
	out := fs.storeReply(f, r, h.have, asOf)
	fs.peers.giveOwner(f, h, out)
	return out
}

// awaitBody returns what is left to store of a reply when its download is done.
func (fs *fills) awaitBody(ctx context.Context, u *upstream, r reply, have *registry.Record, download *bodies.Download) reply {
	rec := r.record(have)
	switch document, err := download.Wait(ctx); {
	case errors.Is(err, bodies.ErrTooLarge) && !r.copied:
		r.rec, r.unchanged = mirror.Marker(rec.Key.Name, mirror.ReasonSize), false
	case err != nil: // after a copy no marker is stored, because the next client can have the copy too
		return r.broken(u, err, fs.now())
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
func (fs *fills) loseBody(key registry.Key, id string) {
	fs.order.Lock()
	defer fs.order.Unlock()
	if refers(fs.arrivingLocked(key), id) {
		fs.voidLocked(key)
	}
	if held := fs.mem.peek(key); refers(held, id) {
		held.raise(registry.ModeHard)
		fs.mem.changes.Add(1)
	}
}

// refers reports whether the record of an entry refers to a body. e may be nil.
func refers(e *entry, id string) bool { return id != "" && mirror.BodyOf(e.record()).ID == id }
