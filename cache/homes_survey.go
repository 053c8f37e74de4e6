package cache

import (
	"context"
	"hash/maphash"
	"maps"
	"slices"
	"time"

	"github.com/edgecache/edgecache/cache/internal/placement"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/duty"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

const (
	// A survey rests for surveyRest times as long as it has read.
	surveyRest = 3
	// markSlack is the ms by which the times of one entry may differ between memory and the disk.
	markSlack = 500
)

// survey offers all that this member holds. What it has offered under this roster before only gets its role back.
func (h *homes) survey(p *homePlan) {
	hasRoom := func() bool { return p.bytes() < queueBytes/2 }
	visit := func(key registry.Key, rec *registry.Record, since int64) {
		switch {
		case since < p.since:
			if homes := p.table.Registry(key.Registry).Homes(key.Name); len(homes) > 0 {
				h.setRole(key, mirror.BodyOf(rec).ID, homes[0].ID, roleAmong(homes, func(duty.Worker) bool { return true }))
			}
		case p.ctx.Err() == nil && h.poll(p.ctx, hasRoom):
			h.mu.Lock()
			defer h.mu.Unlock()
			p.found++
			h.addLocked(p, placement.Task{Key: key, Cold: !h.isMuchRead(h.mem.peek(key)), Since: since}, rec)
		}
	}
	for len(p.lanes) > 0 && h.walk(p.ctx, surveyRest, visit) != nil {
		if retry.Sleep(p.ctx, writePause) != nil {
			return
		}
	}
	if !h.awaitQueued(p.ctx) || p.ctx.Err() != nil {
		return
	}
	h.mu.Lock()
	p.surveyed = true
	withoutRoom := len(h.homeless)
	h.mu.Unlock()
	if p.logged {
		h.opts.Logger.Info("this member has copied its responses to their homes", "took", (h.now() - p.began).Round(time.Millisecond), "without_room", withoutRoom)
	}
}

// walk visits each response that travels, with its [placement.Task.Since]. It follows the way of an entry from memory to
// the disk, so it misses none. It rests for a multiple of the time that it reads.
func (h *homes) walk(ctx context.Context, rest time.Duration, visit func(key registry.Key, rec *registry.Record, since int64)) error {
	seed, visited, at := maphash.MakeSeed(), map[uint64]struct{}{}, h.disk.moment()
	visitHeld := func(e *entry) {
		hash := maphash.Comparable(seed, e.key)
		if _, twice := visited[hash]; !twice && h.ups.Load().byName[e.key.Registry].travels(e.rec) {
			visited[hash] = struct{}{}
			visit(e.key, e.rec, at.ms(e.lastUse()))
		}
	}
	for e := range paced(h.mem.allRecords()) {
		visitHeld(e)
	}
	for _, e := range h.disk.unwritten() {
		visitHeld(e)
	}
	for _, u := range h.ups.Load().all {
		if !u.hasHomes() {
			continue
		}
		var began time.Duration
		err := h.disk.scanPages(u.Name, func() { began = h.now() }, func(page []*registry.Stored) error {
			took := h.now() - began
			for _, s := range page {
				if _, held := visited[maphash.Comparable(seed, s.Key)]; !held && u.travels(s.Record) && !h.disk.lostFile(s) {
					visit(s.Key, s.Record, max(s.Used, s.Verified))
				}
			}
			return retry.Sleep(ctx, min(rest*took, offerPause))
		})
		if err != nil {
			return err
		}
	}
	return nil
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
