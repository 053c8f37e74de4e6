package cache

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A node that sees a withdrawal asks each member whether it has a copy, until that member answers.
// To purge on suspicion would turn every 404 into a write while one member is away, and would
// remove the stored 404s and redirects, which clients need in an outage.

const (
	// maxUnansweredBytes bounds the withdrawals that wait for one member.
	maxUnansweredBytes = 16 << 20
	withdrawingBytes   = 2 << 10 // of one, without its name and headers
	unansweredPause    = 100 * time.Millisecond
	// unansweredAfter is when a question that is still under way joins the backlog, and so reaches the disk.
	unansweredAfter = 500 * time.Millisecond
	// maxAskedAtOnce questions to a member that is back let their purges share an fsync.
	maxAskedAtOnce = 64
)

// A memberCluster is a [Cluster] that tells a member without a copy from one that does not answer.
type memberCluster interface {
	Others() []uint64
	CopiesOf(ctx context.Context, member uint64, a registry.Ask) (list []registry.PeerCopy, answered bool)
}

// asOneMember makes a memberCluster of any other [Cluster].
type asOneMember struct{ Cluster }

func (asOneMember) Others() []uint64 { return []uint64{0} }

func (c asOneMember) CopiesOf(ctx context.Context, _ uint64, a registry.Ask) ([]registry.PeerCopy, bool) {
	list := c.Copies(ctx, a)
	return list, ctx.Err() == nil
}

// unanswered has the withdrawals about which members must be asked again.
type unanswered struct {
	changed signal // a question is new, or a backlog has ended; to ask a settled one again does no harm

	mu       sync.Mutex          // protects byMember and its values
	byMember map[uint64]*backlog // each has a goroutine in drain
}

type backlog struct {
	waiting    map[backlogKey]*withdrawing
	bytes      int
	overflowed bool
}

// A repeated refusal does not ask for variants, so it does not replace the first one.
type backlogKey struct {
	registry.Key
	isNews bool
}

func (ms *mirrors) members() memberCluster {
	if cluster, ok := ms.opts.Cluster.(memberCluster); ok {
		return cluster
	}
	return asOneMember{ms.opts.Cluster}
}

func (w *withdrawing) askMembers() {
	cluster := w.members()
	for _, member := range cluster.Others() {
		w.spawn(func() {
			late := time.AfterFunc(unansweredAfter, func() { w.askLater(member) })
			settled := w.askMember(cluster, member)
			if late.Stop() && !settled {
				w.askLater(member)
			}
		})
	}
}

func (w *withdrawing) askLater(member uint64) {
	ms := w.mirrors
	if ms.unanswered.add(member, w) {
		ms.spawn(func() { ms.unanswered.drain(ms.ctx, ms.members(), member) })
	}
}

func (w *withdrawing) askAllLater(cluster memberCluster) {
	for _, member := range cluster.Others() {
		w.askLater(member)
	}
}

// askMember purges the older copy that a member names, and reports whether no question to it is left.
func (w *withdrawing) askMember(cluster memberCluster, member uint64) (settled bool) {
	ctx, cancel := context.WithTimeout(w.ctx, max(w.up.silencePatience(), peersPatience))
	defer cancel()
	copies, settled := cluster.CopiesOf(ctx, member, w.question)
	w.turn <- struct{}{}
	defer func() { <-w.turn }()
	for _, cp := range copies {
		s := mirror.Withdrawn(cp.Key)
		if own := mirror.Withdrawn(w.key); own.ByKey() && !mirror.IsStandIn(cp.Record) {
			s = registry.Selector{Key: cp.Key}
		} else if !own.ByKey() && strings.HasPrefix(cp.Key.Name, own.Prefix) {
			s = own
		}
		switch {
		case w.now()-cp.CurrentAge() > w.asked:
		case cp.Record == nil: // an earlier fetch may yet bring a copy
			settled = false
		case w.judge(cp.Record, s) && s.ByKey(): // the member may have further variants
			settled = false
		}
	}
	return settled
}

func (w *withdrawing) size() int {
	return withdrawingBytes + 3*(len(w.key.Name)+len(w.question.Headers))
}

// add reports whether it has begun the member's backlog, which the caller must then drain.
func (all *unanswered) add(member uint64, w *withdrawing) (first bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	b := all.byMember[member]
	if b == nil {
		b, first = &backlog{waiting: map[backlogKey]*withdrawing{}}, true
		all.byMember[member] = b
	}
	key := backlogKey{w.key, w.isNews}
	isNew := b.waiting[key] == nil
	b.remove(key)
	switch {
	case b.bytes < maxUnansweredBytes:
		b.waiting[key] = w
		b.bytes += w.size()
		if isNew {
			all.changed.send()
		}
	case !b.overflowed:
		b.overflowed = true
		w.opts.Logger.Warn("a member has been away for so long that it may still have responses that the origin has deleted; invalidate the mirror if that matters", "registry", w.key.Registry)
	}
	return first
}

// awaits reports whether a member has yet to answer a question.
func (all *unanswered) awaits(member uint64) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.byMember[member] != nil
}

func (b *backlog) remove(key backlogKey) {
	if w := b.waiting[key]; w != nil {
		delete(b.waiting, key)
		b.bytes -= w.size()
	}
}

// drain asks a member until its backlog is empty, or it has left the cluster.
func (all *unanswered) drain(ctx context.Context, cluster memberCluster, member uint64) {
	for atOnce := 1; ctx.Err() == nil; {
		batch := all.pick(member, atOnce)
		if len(batch) == 0 {
			return
		}
		stays := slices.Contains(cluster.Others(), member)
		var asking sync.WaitGroup
		var progress atomic.Bool
		for _, w := range batch {
			asking.Go(func() {
				if !stays { // it may have given its copy to a home that had answered before
					w.askAllLater(cluster)
				}
				if !stays || w.askMember(cluster, member) {
					all.settle(member, w)
					progress.Store(true)
				}
			})
		}
		asking.Wait()
		atOnce = maxAskedAtOnce
		if !progress.Load() {
			atOnce = 1
			_ = retry.Sleep(ctx, unansweredPause) // the loop notices the end too
		}
	}
}

// pick returns random withdrawals, so that none holds up the others. If it returns none, the backlog has ended.
func (all *unanswered) pick(member uint64, most int) (batch []*withdrawing) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, w := range all.byMember[member].waiting {
		if len(batch) == most {
			break
		}
		batch = append(batch, w)
	}
	if len(batch) == 0 {
		delete(all.byMember, member)
		all.changed.send()
	}
	return batch
}

func (all *unanswered) settle(member uint64, w *withdrawing) {
	all.mu.Lock()
	defer all.mu.Unlock()
	b, key := all.byMember[member], backlogKey{w.key, w.isNews}
	if b.waiting[key] == w {
		b.remove(key)
	}
}
