package cache

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/edgecache/edgecache/cache/internal/placement"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/mirror/bodies"
	"github.com/edgecache/edgecache/internal/model/duty"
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
	// A survey rests for surveyRest times as long as it has read.
	surveyRest = 3
)

// An offerLane offers responses to one home. Large bodies have their own, so that they hold up no others.
type offerLane struct {
	laneKey
	placement.Queue
	wake signal
}

type laneKey struct {
	home  uint64
	large bool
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

// add queues a task for the best home of its name that ranks below after, and reports whether there is one. 0 ranks above all.
func (p *homePlan) add(t placement.Task, large bool, after uint64) bool {
	for _, home := range p.table.Registry(t.Registry).Homes(t.Name) {
		if !home.Self && (after == 0 || duty.Outranks(after, home.ID, t.Registry, t.Name)) {
			l := p.lanes[laneKey{home.ID, large}]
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
	if !u.hasHomes() || rec == nil || isMarker(rec) {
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
	if r.surplus || r.copied && h.ranksBelow(e.key, func(m duty.Worker) bool { return m.Node == r.from }) {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.yieldLocked(e.key, mirror.BodyOf(e.rec).ID)
		if h.borrowed.Remove(e.key); r.surplus {
			h.borrowed.Add(e.key)
		}
	} else {
		h.queue(placement.Task{Key: e.key, Fetched: !r.copied && !r.unchanged && u.shareable(e.key.Name, e)}, e.rec)
	}
}

func (h *homes) queue(t placement.Task, rec *registry.Record) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.surplus.Remove(t.Key)
	h.borrowed.Remove(t.Key)
	h.homeless.Remove(t.Key)
	if h.plan.bytes() >= queueBytes {
		h.plan.overflowed = true
		return
	}
	h.tickets++
	t.Ticket = h.tickets
	h.plan.add(t, isLarge(rec), 0)
}

// survey offers all that this member holds. It follows the way of an entry from memory to the disk, so it misses none.
func (h *homes) survey(p *homePlan) {
	shared := slices.DeleteFunc(slices.Clone(h.ups.Load().all), func(u *upstream) bool {
		return len(p.lanes) == 0 || !u.hasHomes() || !p.table.Registry(u.Name).Shared()
	})
	if len(shared) > 0 {
		for e := range paced(h.mem.allRecords()) {
			h.queueSurveyed(p, e.key, e.rec, !h.isMuchRead(e.key))
		}
		for _, e := range h.disk.unwritten() {
			h.queueSurveyed(p, e.key, e.rec, false)
		}
	}
	for _, u := range shared {
		for h.surveyDisk(p, u) != nil {
			if retry.Sleep(p.ctx, writePause) != nil {
				return
			}
		}
	}
	if !h.awaitQueued(p.ctx) {
		return
	}
	h.mu.Lock()
	p.surveyed = true
	withoutRoom := len(h.homeless)
	h.mu.Unlock()
	if p.logged && p.ctx.Err() == nil {
		h.opts.Logger.Info("this member has copied its responses to their homes", "took", (h.now() - p.began).Round(time.Millisecond), "without_room", withoutRoom)
	}
}

func (h *homes) surveyDisk(p *homePlan, u *upstream) error {
	var began time.Duration
	return h.disk.scanPages(u.Name, func() { began = h.now() }, func(page []*registry.Stored) error {
		took := h.now() - began
		for _, s := range page {
			h.queueSurveyed(p, s.Key, s.Record, true)
		}
		return retry.Sleep(p.ctx, min(surveyRest*took, offerPause))
	})
}

func (h *homes) queueSurveyed(p *homePlan, key registry.Key, rec *registry.Record, cold bool) {
	hasRoom := func() bool { return p.bytes() < queueBytes/2 }
	if p.ctx.Err() == nil && h.ups.Load().byName[key.Registry].travels(rec) && h.poll(p.ctx, hasRoom) {
		h.queue(placement.Task{Key: key, Cold: cold}, rec)
	}
}

// unwritten returns the entries that wait for the disk.
func (d *disk) unwritten() (list []*entry) {
	d.order.Lock()
	defer d.order.Unlock()
	for _, w := range slices.AppendSeq(slices.Clone(d.queue), maps.Values(d.writing)) {
		if w.entry != nil {
			list = append(list, w.entry)
		}
	}
	return list
}

// runLane offers what is queued for a home, until the plan ends.
func (h *homes) runLane(p *homePlan, l *offerLane) {
	most := placement.MostOffers
	if l.large {
		most = 1
	}
	for pause := time.Duration(0); retry.Sleep(p.ctx, pause) == nil; {
		h.mu.Lock()
		tasks := l.Next(most)
		h.mu.Unlock()
		switch {
		case len(tasks) == 0:
			l.wake.wait(p.ctx)
			pause = offerGather
		case !h.offer(p, l, tasks):
			pause = offerPause
		case len(tasks) < most:
			pause = offerGather
		default:
			pause = 0
		}
	}
}

// offer makes one call, and reports whether that has ended any task.
func (h *homes) offer(p *homePlan, l *offerLane, tasks []placement.Task) (progress bool) {
	var offered []placement.Task
	var offers []placement.Offer
	var files []string
	timeout := offerTimeout
	for _, t := range tasks {
		u := h.ups.Load().byName[t.Registry]
		if o, file := h.describe(u, h.find(u, t.Key)); o != nil {
			o.Fetched, o.Last = t.Fetched, t.Last
			offered, offers, files = append(offered, t), append(offers, *o), append(files, file)
			timeout += time.Duration(o.Length/slowestLink) * time.Second
		}
	}
	if len(offers) == 0 {
		return true
	}
	ctx, cancel := context.WithTimeout(p.ctx, timeout)
	defer cancel()
	replies, err := h.cluster.OfferTo(ctx, l.home, placement.AppendOffers(nil, offers))
	for i, t := range offered {
		reply := placement.Later
		if err == nil && len(replies) == len(offers) {
			reply, t.PutOff = placement.Reply(replies[i]), cmp.Or(t.PutOff, h.now())
		} else {
			t.PutOff = 0 // a home that does not answer comes back, or leaves the roster
		}
		progress = h.heed(p, l, t, reply, files[i], offers[i].Length) || progress
	}
	return progress
}

// heed acts on a home's reply, and reports whether the lane is done with the task.
func (h *homes) heed(p *homePlan, l *offerLane, t placement.Task, reply placement.Reply, file string, length int64) (done bool) {
	isBetter := h.ranksBelow(t.Key, func(m duty.Worker) bool { return m.ID == l.home })
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case reply == placement.Kept:
		if isBetter && p == h.plan && !p.waits(t.Key) { // otherwise this member has a newer version by now
			h.yieldLocked(t.Key, file)
			if !h.isMuchRead(t.Key) {
				p.yielded.add(length)
			}
		}
		return true
	case reply == placement.Declined:
	case t.PutOff == 0 || h.now()-t.PutOff < offerPatience:
		l.Add(t)
		return false
	default:
		p.gaveUp = true
	}
	h.reclaimLocked(t.Key, file)
	t.PutOff = 0
	queued := p.add(t, l.large, l.home)
	if !queued && !t.Last && h.leaving.Load() {
		t.Last = true
		queued = p.add(t, l.large, 0)
	}
	if !queued {
		h.homeless.Add(t.Key)
	}
	return true
}
