package cache

import (
	"context"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/duty"
	"github.com/edgecache/edgecache/registry"
)

// This file has what operators ask of the homes: how far they are, and a wait for them.

// HomeStats say how far the responses of mirrors have reached their homes.
type HomeStats struct {
	// Settled says that nothing is queued here, and that each member has offered what it holds since the members
	// last changed. A node without a cluster, a mirror or a store is always settled.
	Settled     bool
	Queued      int    // responses that this member has yet to offer, as far as it has looked
	WithoutRoom int    // responses that a home has declined since the members last changed
	Copied      uint64 // responses that this member has received as their home
	CopiedBytes uint64
	Crowded     bool // this member has evicted or declined copies of responses in use
	HandedOver  int  // responses with which [Cache.HandOver] is done, including those without room
}

// Homes returns the counts.
func (c *Cache) Homes() HomeStats {
	h := c.mirrors.homes
	if h == nil {
		return HomeStats{Settled: true}
	}
	h.mu.Lock()
	s := HomeStats{Queued: h.plan.queued(), WithoutRoom: len(h.homeless), Copied: h.intake.copied.Load(), CopiedBytes: h.intake.bytes.Load()}
	if h.leaving.Load() && !h.plan.table.Keeps(h.plan.table.Own().ID) {
		s.HandedOver = max(h.plan.found-s.Queued, 0)
	}
	h.mu.Unlock()
	s.Crowded = h.isCrowded()
	s.Settled = s.Queued == 0 && h.surveyed()
	return s
}

// AwaitHomes reports whether the member is settled but for the responses that it stores from now on, and waits
// for the earlier ones until ctx ends. Under steady misses, its queues are hardly ever empty.
func (c *Cache) AwaitHomes(ctx context.Context) bool {
	h := c.mirrors.homes
	if h == nil {
		return true
	}
	h.tellReads(readsRestForProbe)
	return h.surveyed() && h.awaitQueued(ctx) && h.surveyed()
}

// surveyed reports whether the surveys under the present roster have ended. A member that leaves only needs its own.
func (h *homes) surveyed() bool {
	if !h.keepsAny() {
		return true
	}
	table, synced := h.cluster.Duties(), h.opts.Cluster.Synced()
	listed := table.Keeps(table.Own().ID)
	h.mu.Lock()
	defer h.mu.Unlock()
	own := h.plan.surveyed && !h.plan.overflowed && h.plan.table.Roster() == table.Roster()
	if h.leaving.Load() {
		return own && !listed
	}
	return own && synced && listed && table.Surveyed()
}

// awaitQueued waits for the responses that are queued by now, and reports whether ctx has left time for that.
func (h *homes) awaitQueued(ctx context.Context) bool {
	h.mu.Lock()
	ticket := h.tickets
	h.mu.Unlock()
	return h.poll(ctx, func() bool { return !h.plan.hasUpTo(ticket) })
}

// poll waits until a condition holds under the mutex, or returns false when ctx ends.
func (h *homes) poll(ctx context.Context, holds func() bool) bool {
	for {
		h.mu.Lock()
		done := holds()
		h.mu.Unlock()
		if done || retry.Sleep(ctx, homesPoll) != nil {
			return done
		}
	}
}

// IsRedundant is [Cache.AwaitHomes], and also demands that the other members have all responses of this one, and stay.
func (c *Cache) IsRedundant(ctx context.Context) bool {
	h := c.mirrors.homes
	if h == nil || h.leaving.Load() || !c.AwaitHomes(ctx) {
		return false
	}
	mayLack := func(m duty.Member) bool {
		return m.Said == nil || m.Said.Size == 0 || m.Said.Crowded || m.Said.Returns && !m.Self
	}
	return h.hasHeirs() && c.Homes().WithoutRoom == 0 && !slices.ContainsFunc(h.cluster.Duties().Members(), mayLack)
}

// A member that is not synced for unsyncedPatience gives up handing over, since it cannot learn who the homes are.
const unsyncedPatience = 30 * time.Second

// HandOver makes this member no home any more, and offers its responses to the homes that they have then, until
// ctx ends. It returns how many are left, as far as it has looked.
func (c *Cache) HandOver(ctx context.Context) (left int) {
	h := c.mirrors.homes
	if h == nil {
		return 0
	}
	h.leaving.Store(true)
	h.announceDisk()
	isDone := func() bool {
		look, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		return c.AwaitHomes(look)
	}
	for synced := h.now(); h.hasHeirs() && h.now()-synced < unsyncedPatience && !isDone(); {
		if retry.Sleep(ctx, homesPoll) != nil {
			break
		}
		if h.opts.Cluster.Synced() {
			synced = h.now()
		}
	}
	s := c.Homes()
	return s.Queued + s.WithoutRoom
}

func (h *homes) hasHeirs() bool {
	return slices.ContainsFunc(h.cluster.Duties().Members(), func(m duty.Member) bool { return !m.Self && m.KeepsCopies() })
}

// CountResponses returns how many responses [Cache.HandOver] would look at. It reads the whole disk, unless ctx ends.
func (c *Cache) CountResponses(ctx context.Context) (count int) {
	if h := c.mirrors.homes; h != nil {
		_ = h.walk(ctx, 0, func(registry.Key, *registry.Record, int64) { count++ }) // the count is then too low
	}
	return count
}
