package cache

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A write goes to the first registry that the caller's lookup would ask. If that has or may have changed, the
// cache invalidates the name with hard, and waits for all nodes. Writes that end while an invalidation is
// being logged share the next one. The cache never stores a written value, because only the registry knows
// which of two crossing writes came last.

// Write sets or deletes a value in its registry, and returns once no synced node
// serves the old one, not even in an outage. The new value is not stored here, because
// only the registry knows which of two crossing writes came last.
//
// The error matches one of those in registry/write.go, or [registry.ErrNoRegistry].
// Whenever the registry may have changed, the name is invalidated, even if ctx has
// ended. The cache keeps the strings of q, but not its value.
func (c *Cache) Write(ctx context.Context, q *registry.WriteQuery) (out registry.Written, err error) {
	defer func() { c.stats.writes.count(err) }()
	u, err := c.beginWrite(q)
	if err != nil {
		return out, err
	}
	if q.Admit != nil {
		if err := q.Admit(registry.Key{Registry: u.Name, Name: q.Name}); err != nil {
			u.calls.Done()
			return out, err
		}
	}
	out.Registry = u.Name
	out.Hash, err = c.writeTo(ctx, u, q)
	unknown := errors.Is(err, registry.ErrWriteUnknown)
	if err != nil && !unknown {
		return out, writeError(q.Name, u, registry.ErrWriteFailed, err)
	}
	var late error
	out.Confirmation, late = c.invalidateWritten(ctx, u, q.Name)
	switch {
	case unknown:
		return out, writeError(q.Name, u, registry.ErrWriteUnknown, err)
	case late != nil && len(out.Confirmation.Pending) > 0:
		return out, fmt.Errorf("%s: %w; not confirmed in time by %s", q.Name, registry.ErrWriteUnconfirmed, strings.Join(out.Confirmation.Pending, ", "))
	case late != nil:
		return out, fmt.Errorf("%s: %w: %s", q.Name, registry.ErrWriteUnconfirmed, late.Error())
	}
	return out, nil
}

// writeError gives a failure of the registry the form that it has in a lookup.
func writeError(name string, u *upstream, sentinel, err error) error {
	if errors.Is(err, registry.ErrCondition) || errors.Is(err, registry.ErrTooLarge) {
		return fmt.Errorf("%s: %w", name, err)
	}
	return &registry.LookupError{Name: name, Err: sentinel, Registries: []registry.Outcome{{Registry: u.Name, Outcome: "down", Err: err}}}
}

// beginWrite chooses the registry. A reload does not close its source until writeTo
// has returned.
func (c *Cache) beginWrite(q *registry.WriteQuery) (*upstream, error) {
	c.order.Lock()
	defer c.order.Unlock()
	if c.ctx.Err() != nil {
		return nil, fmt.Errorf("%w: %w", registry.ErrWriteFailed, errClosed)
	}
	if c.IsLeaf() {
		return nil, fmt.Errorf("%s: %w by a leaf, which has no credentials of registries; send the write to a member", q.Name, registry.ErrReadOnly)
	}
	u, err := c.ups.Load().target(q)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", q.Name, err)
	}
	u.calls.Add(1)
	return u, nil
}

// writeTo returns the hash of the new record. It asks neither the breaker nor the
// rate: a lookup that they refuse has an old answer, and a write has nothing.
func (c *Cache) writeTo(ctx context.Context, u *upstream, q *registry.WriteQuery) (uint64, error) {
	defer u.calls.Done()
	hash := func(rec *registry.Record) uint64 {
		r := reply{rec: rec}
		r.setKey(u, registry.Key{Registry: u.Name, Name: q.Name})
		return r.hash
	}
	w := q.Write
	if q.IfHash != nil {
		w.IfMatch = func(current *registry.Record) bool { return slices.Contains(q.IfHash, hash(current)) }
	}
	ctx, cancel := context.WithTimeout(ctx, u.waitLimit(c.now()))
	defer cancel()
	rec, err := u.writer.Write(ctx, u.upstreamName(q.Name), &w)
	c.noteWrite(ctx, u, q.Name, err)
	return hash(rec), err
}

// WriteStats count the writes by their result.
type WriteStats struct {
	Done        uint64
	Conflict    uint64 // the condition did not hold
	Refused     uint64 // the name, the token or the size did not allow it
	Failed      uint64 // the registry failed, and nothing has changed
	Unknown     uint64
	Unconfirmed uint64
}

type writeCounters struct{ done, conflict, refused, failed, unknown, unconfirmed atomic.Uint64 }

func (w *writeCounters) count(err error) {
	switch {
	case err == nil:
		w.done.Add(1)
	case errors.Is(err, registry.ErrCondition):
		w.conflict.Add(1)
	case errors.Is(err, registry.ErrWriteFailed):
		w.failed.Add(1)
	case errors.Is(err, registry.ErrWriteUnknown):
		w.unknown.Add(1)
	case errors.Is(err, registry.ErrWriteUnconfirmed):
		w.unconfirmed.Add(1)
	default:
		w.refused.Add(1)
	}
}

func (w *writeCounters) stats() WriteStats {
	return WriteStats{w.done.Load(), w.conflict.Load(), w.refused.Load(), w.failed.Load(), w.unknown.Load(), w.unconfirmed.Load()}
}

const (
	// cutOffAfter is how long a write has to lack a majority before later writes stop
	// waiting. A leaf finds another parent in less.
	cutOffAfter = 5 * time.Second
	probeEvery  = time.Second
)

var errCutOff = fmt.Errorf("no majority of the members has confirmed a write for more than %s: %w", cutOffAfter, context.DeadlineExceeded)

// A cutOff is a time in which no write of this node has reached a majority.
type cutOff struct {
	mu      sync.Mutex // protects the fields below
	since   time.Duration
	probe   string // the id of a recent write, whose confirmation ends that time; "": the node is not cut off
	probeAt time.Duration
}

// AwaitWrite waits until all members have the invalidation of a write, or are fenced.
// A node that is cut off waits only once. Later calls fail at once with
// [context.DeadlineExceeded], until a majority confirms again.
func (c *Cache) AwaitWrite(ctx context.Context, id string) (registry.Confirmation, error) {
	began := c.now()
	if probe, since := c.cutOff.read(); probe != "" {
		if !c.lacksMajority(probe) {
			c.cutOff.end(probe)
		} else if began-since >= cutOffAfter {
			c.cutOff.note(id, began)
			conf, _ := c.Confirmation(id)
			return conf, errCutOff
		}
	}
	conf, err := c.Await(ctx, id, registry.LevelAll)
	if err != nil && c.lacksMajority(id) {
		c.cutOff.note(id, began)
	}
	return conf, err
}

// lacksMajority reports whether an invalidation is still on its way to a majority.
func (c *Cache) lacksMajority(id string) bool {
	conf, known := c.Confirmation(id)
	lacks := len(conf.Confirmed) <= conf.Members/2 || slices.Contains(conf.Pending, registry.PendingMembers)
	return known && lacks && conf.Refused == ""
}

func (o *cutOff) read() (probe string, since time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.probe, o.since
}

// note notes a write without a majority. The probe changes, because one invalidation
// may be lost for good, but not so often that no confirmation can arrive.
func (o *cutOff) note(id string, began time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.probe == "" {
		o.since = began
	} else if began-o.probeAt < probeEvery {
		return
	}
	o.probe, o.probeAt = id, began
}

func (o *cutOff) end(probe string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.probe == probe {
		o.probe = ""
	}
}

// These bound the names in one invalidation, as the API does.
const (
	mostGrouped      = 1000
	mostGroupedBytes = mostGrouped * registry.MaxName
)

// A writeGroup has the writes that share one invalidation, and so one fsync on each
// node and one record between them. The write that begins a group invalidates for all.
type writeGroup struct {
	names  []registry.Selector // writeGroups.mu protects it while the group is open
	bytes  int                 // of names; the same holds
	logged chan struct{}       // closed once this node's journal has answered
	done   chan struct{}       // closed after the fields below are set

	confirmation registry.Confirmation
	err          error
}

// writeGroups are those of one registry. A group stays open until the one before it is
// logged, so a write that is alone waits for nobody.
type writeGroups struct {
	mu   sync.Mutex  // protects the fields below
	last *writeGroup // nil: there was no write yet
	open bool        // further writes may join last
}

// join adds keys to a group. If that begins with them, first is set, and before
// is the group to wait for, or nil.
func (gs *writeGroups) join(keys []registry.Selector) (g, before *writeGroup, first bool) {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	if first = !gs.open || len(gs.last.names)+len(keys) > mostGrouped || gs.last.bytes > mostGroupedBytes; first {
		before = gs.last
		gs.last, gs.open = &writeGroup{logged: make(chan struct{}), done: make(chan struct{})}, true
	}
	gs.last.names = append(gs.last.names, keys...)
	for _, s := range keys {
		gs.last.bytes += len(s.Key.Name)
	}
	return gs.last, before, first
}

func (gs *writeGroups) close(g *writeGroup) {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	gs.open = gs.open && gs.last != g
}

// invalidateWritten invalidates a name, and waits for all nodes until the context of
// the group's first write ends.
func (c *Cache) invalidateWritten(ctx context.Context, u *upstream, name string) (registry.Confirmation, error) {
	g, before, first := u.writes.join(c.ups.Load().keysOf(u, name))
	if !first {
		<-g.done
		return g.confirmation, g.err
	}
	defer close(g.done)
	if before != nil {
		select {
		case <-before.logged:
		case <-ctx.Done():
		}
	}
	u.writes.close(g)
	// A registry that a reload has removed meanwhile would fail the invalidation of all.
	g.names = slices.DeleteFunc(g.names, func(s registry.Selector) bool {
		return s.Key.Registry != u.Name && c.ups.Load().byName[s.Key.Registry] == nil
	})
	inv := &registry.Invalidation{Mode: registry.ModeHard, Selectors: g.names, By: "a write", Automatic: true}
	g.err = c.Invalidate(ctx, inv)
	close(g.logged)
	// A failed disk does not fail the write: the marks are put there later, and after a restart no entry on it is fresh.
	if g.err == nil || errors.Is(g.err, registry.ErrNotDurable) {
		g.confirmation, g.err = c.AwaitWrite(ctx, inv.ID())
	}
	return g.confirmation, g.err
}
