package cache

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/edgecache/edgecache/registry"
)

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
	rec, err := u.Source.(registry.Writer).Write(ctx, u.upstreamName(q.Name), &w)
	c.noteWrite(ctx, u, q.Name, err)
	return hash(rec), err
}

// target returns the registry that a write goes to: the first one that a lookup of
// the value would ask. In any later one, the value could be hidden.
func (us *upstreams) target(q *registry.WriteQuery) (*upstream, error) {
	order, err := us.named(q.Registry, q.Reads)
	if err != nil {
		return nil, err
	}
	first := slices.IndexFunc(order, func(u *upstream) bool { return u.holds(q) })
	switch {
	case first < 0 && q.Reads != nil:
		return nil, fmt.Errorf("%w: it is outside of the token's rules, or no registry of kind value covers it", registry.ErrMayNotWrite)
	case first < 0 && q.Registry != "":
		return nil, fmt.Errorf("%w: registry %s does not cover this name as a value; see its kind, prefix and services", registry.ErrReadOnly, q.Registry)
	case first < 0:
		return nil, fmt.Errorf("%w: no registry of kind value covers this name; see their prefix and services", registry.ErrReadOnly)
	}
	u := order[first]
	if !u.writable() {
		if i := slices.IndexFunc(us.all, func(o *upstream) bool { return o.holds(q) && o.writable() }); i >= 0 {
			return nil, fmt.Errorf("%w by registry %s, which answers for this name; to write to %s, name that registry", registry.ErrReadOnly, u.Name, us.all[i].Name)
		}
		return nil, fmt.Errorf("%w by registry %s; one of type redis with `write: true` expected", registry.ErrReadOnly, u.Name)
	}
	if len(q.Registries) > 0 && !slices.Contains(q.Registries, u.Name) {
		return nil, fmt.Errorf("%w: it is in %s, and the token is limited to the registries %v", registry.ErrMayNotWrite, u.Name, q.Registries)
	}
	return u, nil
}

// holds reports whether the caller's lookup of the value could find it here.
func (u *upstream) holds(q *registry.WriteQuery) bool {
	if !u.covers(registry.KindValue, q.Name) || !q.Reads.Allow(u.Name, q.Name) {
		return false
	}
	if u.merges() {
		return slices.ContainsFunc(u.parts, func(part *upstream) bool { return part.holds(&registry.WriteQuery{Key: q.Key}) })
	}
	w, ok := u.Source.(registry.Writer)
	return !ok || w.Holds(u.upstreamName(q.Name))
}

func (u *upstream) writable() bool {
	w, ok := u.Source.(registry.Writer)
	return ok && w.Writable()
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
