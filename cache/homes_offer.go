package cache

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/edgecache/edgecache/cache/internal/placement"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/duty"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/mirror/worth"
	"github.com/edgecache/edgecache/registry"
)

const (
	// queueBytes bounds the memory of all queues. A survey leaves half of it to new responses.
	queueBytes = 16 << 20
	// offerGather lets the responses of a burst share a call, and bounds how often one that keeps changing is sent.
	offerGather = 50 * time.Millisecond
	// If a home says Later, a response is offered again for offerPatience. A call that has ended no task is followed by offerPause.
	offerPatience, offerPause = 10 * time.Second, 500 * time.Millisecond
	// A call may take offerTimeout, and the time for its bodies at slowestLink bytes a second.
	offerTimeout, slowestLink = time.Minute, 256 << 10
	// parcelBytes bounds the parcels of one call, in case the responses have grown since they were queued.
	parcelBytes = 512 << 10
)

// An offerLane offers responses to one home. Large bodies have their own, so that they hold up no others.
// So have the second copies of files, which would delay the word that a first one is safe.
type offerLane struct {
	laneKey
	placement.Queue
	takesParcels bool
	wake         signal
}

type laneKey struct {
	home          uint64
	large, second bool
}

func (p *homePlan) queued() (n int) {
	for _, l := range p.lanes {
		n += l.Len()
	}
	return n
}

func (p *homePlan) bytes() (n int) {
	for _, l := range p.lanes {
		n += l.Bytes()
	}
	return n
}

func (p *homePlan) hasUpTo(ticket uint64) bool {
	for _, l := range p.lanes {
		if l.HasUpTo(ticket) {
			return true
		}
	}
	return false
}

func (p *homePlan) waits(key registry.Key) bool {
	for _, l := range p.lanes {
		if l.Waits(key) {
			return true
		}
	}
	return false
}

// add queues a task for the next home of its name after some member, and reports whether there is one. 0 stands for none.
// A member that leaves goes on to the others.
func (p *homePlan) add(t placement.Task, large bool, after uint64) bool {
	most := 2
	if after != 0 && !p.table.Keeps(p.table.Own().ID) {
		most = len(p.table.Members())
	}
	ranking := p.table.Registry(t.Registry).Ranking(t.Name, most)
	passed := slices.IndexFunc(ranking, func(m duty.Worker) bool { return m.ID == after })
	for _, home := range ranking[passed+1:] {
		if !home.Self {
			l := p.lanes[laneKey{home.ID, large, ranking[0].Self && (large || t.Size >= bodies.LeastFiled)}]
			t.Whole = t.Whole && t.Holder != home.ID
			l.Add(t)
			l.wake.send()
			return true
		}
	}
	return false
}

// isLarge reports whether the body of a record travels apart from it. The record may be one of the disk.
func isLarge(rec *registry.Record) bool {
	body := mirror.BodyOf(rec)
	return body.ID != "" && !bodies.IsFiled(body.Length)
}

// travels reports whether a record, which may be nil, is one for the homes.
func (u *upstream) travels(rec *registry.Record) bool {
	if !u.hasHomes() || rec == nil || staysInMemory(rec) {
		return false
	}
	return !rec.Wishes.NoStore && !u.local(rec.Key.Name) && !mirror.IsPut(rec.Key.Name)
}

// noteStoredLocked follows each reply that a member has stored in place of held. h may be nil.
func (h *homes) noteStoredLocked(u *upstream, held *entry, r *reply, out outcome) {
	e := out.entry
	if h == nil || !out.stored || r.err != nil || !u.travels(e.record()) {
		return
	}
	lag := placement.Lag(e.windows.Serve)
	if out.result == "unchanged" && held.mode() == registry.ModeNone && held.confirmed/lag == e.confirmed/lag {
		return
	}
	file, table := mirror.BodyOf(e.rec).ID, h.cluster.Duties()
	t := placement.Task{Whole: out.result != "unchanged", Fetched: !r.copied && !r.unchanged && u.shareable(e.key.Name, e)}
	if r.copied {
		t.Holder = table.Named(r.from)
	} else if t.Fetched && !held.known() { // see giveOwner
		t.Holder = h.ownerOf(e.key)
	}
	role := h.roleBelow(e.key, t.Holder)
	// A new version keeps the role of a last copy. Its lender may have it only in memory, on a disk that is too full
	// to keep it for long, or as an extra copy because of this one.
	tag := placement.Tag(e.key)
	inMemory := held.record() != nil && held.mode() != registry.ModeHard
	hadCopy := (r.replaces || inMemory) && !h.notes.Get(tag).Unwritten
	offers := !r.copied || role == worth.LastCopy
	switch {
	case hadCopy && h.judge(tag, worth.Facts{}).Role == worth.LastCopy:
		role = worth.LastCopy
	case r.surplus && role == worth.LastCopy:
		role, offers = worth.ExtraCopy, false
	case !r.copied && role != worth.LastCopy:
		role = worth.SentCopy
	}
	h.notes.Edit(tag, func(n *placement.Note) { n.Unwritten = r.surplus && role != worth.LastCopy })
	h.setRole(e.key, file, t.Holder, role)
	if offers {
		h.queue(t, e)
	}
}

// queue has a response offered soon. h may be nil.
func (h *homes) queue(t placement.Task, e *entry) {
	if h == nil || !h.ups.Load().byName[e.key.Registry].travels(e.rec) {
		return
	}
	t.Key, t.Since = e.key, h.disk.moment().ms(e.lastUse())-markSlack
	h.mu.Lock()
	defer h.mu.Unlock()
	h.progress.Reopen(t.Since)
	h.addLocked(h.plan, t, e.rec)
}

func (h *homes) addLocked(p *homePlan, t placement.Task, rec *registry.Record) {
	h.homeless.Remove(t.Key)
	if p.bytes() >= queueBytes {
		p.overflowed, p.unplaced = true, min(p.unplaced, t.Since)
		return
	}
	h.tickets++
	t.Ticket, t.Size, t.Last = h.tickets, int(min(lengthOf(rec), bodies.Short))+headBytes, h.leaving.Load()
	p.add(t, isLarge(rec), 0)
}

// runLane offers what is queued for a home, until the plan ends.
func (h *homes) runLane(p *homePlan, l *offerLane) {
	most := placement.FewOffers
	if l.large {
		most = 1
	} else if l.takesParcels {
		most = placement.MostOffers
	}
	for pause := time.Duration(0); retry.Sleep(p.ctx, pause) == nil; {
		h.mu.Lock()
		tasks := l.Next(most)
		drained := l.IsDrained()
		h.mu.Unlock()
		switch {
		case len(tasks) == 0:
			l.wake.wait(p.ctx)
			pause = offerGather
		case !h.offer(p, l, tasks):
			pause = offerPause
		case drained && !l.large:
			pause = offerGather
		default:
			pause = 0
		}
	}
}

// An offering is a task in a call.
type offering struct {
	placement.Task
	entry *entry
	file  string // the id that a file of its body has
}

// offer makes one call, and reports whether that has ended any task.
func (h *homes) offer(p *homePlan, l *offerLane, tasks []placement.Task) (progress bool) {
	offered, offers := make([]offering, 0, len(tasks)), make([]placement.Offer, 0, len(tasks))
	timeout, room := offerTimeout, parcelBytes
	readAt, began := h.position(), h.now()
	for _, t := range tasks {
		u := h.ups.Load().byName[t.Registry]
		e := h.find(u, t.Key)
		o, file := h.describe(u, e)
		if o == nil {
			continue
		}
		h.addUse(o, e)
		o.Fetched, o.Last = t.Fetched, t.Last
		if short := l.takesParcels && o.Length <= placement.ShortBody && mirror.BodyOf(e.rec).ID == ""; short && !t.Whole {
			o.CanSend = true
		} else if short && e.rec.Size() <= room {
			o.Parcel = h.parcelOf(u, e)
			room -= len(o.Parcel.Entry)
		}
		offered, offers = append(offered, offering{t, e, file}), append(offers, *o)
		timeout += time.Duration(o.Length/slowestLink) * time.Second
	}
	if len(offers) == 0 {
		return true
	}
	ctx, cancel := context.WithTimeout(p.ctx, timeout)
	defer cancel()
	var replies []byte
	var err error
	if l.takesParcels {
		replies, err = h.cluster.SendParcels(ctx, l.home, func() []byte { return h.pack(offered, offers, readAt, h.now()-began) })
	} else {
		replies, err = h.cluster.OfferTo(ctx, l.home, placement.AppendOffers(nil, offers))
	}
	for i, t := range offered {
		reply := placement.Later
		if err == nil && len(replies) == len(offered) {
			reply, t.PutOff = placement.Reply(replies[i]), cmp.Or(t.PutOff, h.now())
		} else {
			t.PutOff = 0 // a home that does not answer comes back, or leaves the roster
		}
		progress = h.heed(p, l, t, reply) || progress
		if reply == placement.Declined && t.Fetched && bodies.IsFiled(lengthOf(t.entry.rec)) && h.bodies.Lacks(t.file) { // it was evicted on its way
			h.writeAgain(t.Key)
		}
	}
	return progress
}

// heed acts on a home's reply, and reports whether the task has got on.
func (h *homes) heed(p *homePlan, l *offerLane, o offering, reply placement.Reply) (progress bool) {
	t, role := o.Task, h.roleBelow(o.Key, l.home)
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case reply == placement.Kept:
		if p == h.plan && !p.waits(t.Key) { // otherwise this member may have a newer version by now
			h.setRole(t.Key, o.file, l.home, role)
		}
		return true
	case reply == placement.Declined:
	case reply == placement.Send && !t.Whole:
		t.Whole, t.Cold, t.PutOff = true, false, 0
		l.Add(t)
		return true
	case t.PutOff == 0 || h.now()-t.PutOff < offerPatience:
		l.Add(t)
		return false
	default:
		p.gaveUp, p.unplaced = true, min(p.unplaced, t.Since)
	}
	h.setRole(t.Key, o.file, 0, worth.LastCopy)
	t.PutOff, t.Last = 0, true
	if role != worth.LastCopy { // the ranking alone would give this copy the wrong role
		p.unplaced = min(p.unplaced, t.Since)
	}
	if !p.add(t, l.large, l.home) {
		h.homeless.Add(t.Key)
	}
	return true
}
