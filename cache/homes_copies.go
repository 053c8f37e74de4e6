package cache

import (
	"context"
	"fmt"
	"time"

	"github.com/edgecache/edgecache/cache/internal/placement"
	"github.com/edgecache/edgecache/internal/model/duty"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

// This file finds, describes and lends the copies of homes. None of that asks the origin.

// find returns the newest entry of a key, or nil, and leaves memory as it is. An entry from the disk may refer to its
// document. It waits for the disk without limit.
func (h *homes) find(u *upstream, key registry.Key) *entry {
	if !u.hasHomes() {
		return nil
	}
	h.order.Lock()
	e, queued := h.mem.peek(key), h.disk.findLocked(key)
	onDisk := !e.known() && queued == nil && !h.disk.lacksLocked(key)
	if !e.known() && queued != nil {
		e = queued.entry
	}
	h.order.Unlock()
	if onDisk {
		return h.disk.readOnly(u, key)
	}
	return e
}

// findWhole is find with the document put back.
func (h *homes) findWhole(u *upstream, key registry.Key) *entry {
	e := h.find(u, key)
	body := mirror.BodyOf(e.record())
	if body.ID == "" || !bodies.IsFiled(body.Length) || h.mem.peek(key) == e {
		return e
	}
	document, err := h.bodies.Get(key, body.ID, body.Length)
	if err != nil {
		return nil
	}
	whole := e.clone()
	whole.rec = withDocument(e.rec, document)
	return whole
}

// ownerOf returns the id of the member that owns a response, or 0. h may be nil.
func (h *homes) ownerOf(key registry.Key) uint64 {
	if h != nil {
		if owner, ok := h.cluster.Duties().Registry(key.Registry).Owner(key.Name); ok {
			return owner.ID
		}
	}
	return 0
}

// describe returns the offer of an entry, or nil if it is none for a home. file is the id that a file of its body has.
func (h *homes) describe(u *upstream, e *entry) (_ *placement.Offer, file string) {
	cp, ok := h.copyForHome(u, e)
	if !ok {
		return nil, ""
	}
	rec := cp.Record
	body := mirror.BodyOf(rec)
	content := body.ID
	switch {
	case body.ID == "":
		body.Length = int64(len(rec.Document))
		body.ID, content = bodies.IDsOf(e.key, rec.Document)
	case body.Length < 0:
		body.Length, ok = h.bodies.Length(e.key, body.ID)
	default:
		content, ok = h.bodies.ContentOf(e.key, body.ID, body.Length)
	}
	if !ok {
		return nil, ""
	}
	if validator, _ := mirror.StrongValidator(rec); isLarge(rec) && validator != "" { // each download has an id of its own
		content = digest(validator)
	}
	header := func(name string) string {
		value, _ := rec.Metadata.Get(name)
		return value
	}
	return &placement.Offer{
		Key: e.key, Source: u.fingerprint, Index: rec.Index, Length: body.Length, Age: cp.Age,
		Content: fmt.Sprint(mirror.Status(rec), " ", body.Length, " ", content),
		Head:    digest(header("Location"), header("Vary"), header("Cache-Control"), rec.MediaType, digest(rec.Tags...)),
		Vary:    digest(header("Vary")), Selection: mirror.SelectionText(rec),
		Invalidated: cp.Mode != registry.ModeNone, Withdraws: mirror.Withdraws(rec),
	}, body.ID
}

// copyForHome is copyOf for an entry that another member may keep for long. u and e may be nil.
func (ms *mirrors) copyForHome(u *upstream, e *entry) (cp registry.Copy, ok bool) {
	if !u.travels(e.record()) || ms.mayHaveAppeared(e) {
		return cp, false
	}
	return ms.copyOf(u, e)
}

// parcelOf returns the parcel of an entry that has its body, or none.
func (h *homes) parcelOf(u *upstream, e *entry) placement.Parcel {
	cp, ok := h.copyForHome(u, e)
	if !ok {
		return placement.Parcel{}
	}
	return placement.Parcel{Entry: registry.AppendEntry(nil, &cp.Entry), HeldFor: cp.HeldFor, Fresh: cp.Fresh, Provisional: cp.Provisional}
}

// pack returns a call with offers that were made at a position, some time ago. The home takes their parcels
// for copies of this moment, so each that has been invalidated or replaced since is left out.
func (h *homes) pack(offered []offering, offers []placement.Offer, readAt registry.Position, waited time.Duration) []byte {
	synced := h.opts.Cluster.Synced()
	h.order.Lock()
	for i := range offers {
		o, e := &offers[i], offered[i].entry
		held := h.mem.peek(e.key)
		if held.known() && held.index != e.index || h.gens.WorstModeSince(e.key, e.rec.Tags, readAt) != registry.ModeNone {
			o.Parcel = placement.Parcel{}
		}
		o.Age, o.Parcel.Fresh = o.Age+waited, o.Parcel.Fresh && synced
	}
	h.order.Unlock()
	return placement.AppendOffers(nil, offers)
}

// copyAtHome answers a question with [registry.Ask.Home].
func (ms *mirrors) copyAtHome(u *upstream, a registry.Ask) (registry.Copy, bool) {
	e := ms.recalledFor(a)
	if e == nil {
		e = ms.mem.peek(a.Key)
	}
	return ms.copyForHome(u, e)
}

// recallAtHome reads from the disk what copyAtHome needs. A full memory does not get it.
func (ms *mirrors) recallAtHome(ctx context.Context, u *upstream, a registry.Ask) {
	position := ms.position()
	var e *entry
	if forAHome := a.Any && ms.homes != nil; forAHome { // that is no use of the response
		e = ms.homes.findWhole(u, a.Key)
	} else {
		e, _ = ms.disk.await(ctx, u, a.Name, true, ms.now()+u.Timeout, true)
	}
	if e.record() != nil {
		ms.keepRecalled(ctx, a, e, position)
	}
}

// A miss gives a home homeReacts to answer, and homeTimeout once that has begun to read its disk. That is
// more than for a record, because a response costs the origin a download.
const homeReacts, homeTimeout = 100 * time.Millisecond, 300 * time.Millisecond

// ask returns a home's fresh copy for a flight that would ask the origin next. h may be nil.
func (h *homes) ask(ctx context.Context, f *flight, held holding) (r reply, asOf registry.Position, ok bool) {
	u, name := f.up, f.key.Name
	lacks := !held.known || held.invalidated == registry.ModeHard && !f.alone
	wantsOrigin := f.forPeer || f.latest || f.since.Load() > 0 || f.hasTry.Load()
	if h == nil || !lacks || wantsOrigin || !u.hasHomes() || u.local(name) || !h.opts.Cluster.Synced() {
		return r, 0, false
	}
	ctx, cancel := context.WithTimeout(duty.AtLeisure(ctx, homeReacts), homeTimeout)
	defer cancel()
	group := h.cluster.Duties().Registry(u.Name)
	owner, _ := group.Owner(name)
	for _, home := range group.Homes(name) {
		if wasAsked := !f.direct && home.Member == owner.Member; home.Self || wasAsked {
			continue
		}
		r, asOf, ok = h.peers.askPeers(ctx, u, registry.Ask{Key: f.key, Source: u.fingerprint, Younger: -1, Home: true, Member: home.ID})
		if ok && u.outlived(name, &r) == 0 && !h.peers.invalidated(f.key, &r, asOf) {
			return r, asOf, true
		}
	}
	return reply{}, 0, false
}
