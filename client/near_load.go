package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// GetOrLoad is like [Near.Get]. If the name has no value, it calls load, and sets
// the result as [Near.Set] does. Concurrent callers in this process share one load,
// which runs with the context of the first. If that context ends, another caller
// loads.
//
// A loaded value never replaces one that somebody has set meanwhile: the callers
// get that one instead. If somebody deletes the name during the load, the loaded
// value is not set. If it cannot be set, GetOrLoad returns it together with the error.
//
// If the nodes or the registry fail and no old value is left, GetOrLoad calls load too, for at
// most NearOptions.OutageLoads names at a time. It returns that value without an error, and
// does not set it, because a deletion meanwhile would go unnoticed.
func (n *Near[T]) GetOrLoad(ctx context.Context, name string, ttl time.Duration, load func(context.Context) (T, error)) (T, Freshness, error) {
	value, fresh, err := n.Get(ctx, name)
	for errors.Is(err, ErrNotFound) || n.near.loadsDespite(ctx, err) {
		l, first := n.near.joinLoad(name)
		if first && errors.Is(err, ErrNotFound) {
			n.load(ctx, name, l, ttl, load)
		} else if first {
			n.loadInOutage(ctx, name, l, load)
		}
		select {
		case <-l.done:
		case <-ctx.Done():
			if !first {
				return value, fresh, fmt.Errorf("%s: %w", name, ctx.Err())
			}
		}
		switch {
		case l.err != nil && l.abandoned && !first: // that error is the first caller's own
		case l.raw != nil:
			value, err = n.decode(l.raw)
			return value, Freshness{}, errors.Join(err, l.err)
		case l.err != nil:
			return value, Freshness{}, l.err
		}
		value, fresh, err = n.Get(ctx, name)
	}
	return value, fresh, err
}

// A loading is one call of the function of GetOrLoad. If it ends with neither a
// value nor an error, its callers look the name up again.
type loading struct {
	done      chan struct{} // closed after the next three fields are set
	raw       []byte
	err       error
	abandoned bool // the context of the first caller has ended

	storing bool // its value is on the way to the registry; near.mu protects this field
}

func (n *near) joinLoad(name string) (l *loading, first bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if l = n.loads[name]; l != nil {
		return l, false
	}
	l = &loading{done: make(chan struct{})}
	n.loads[name] = l
	return l, true
}

// load ends l, even if the function panics.
func (n *Near[T]) load(ctx context.Context, name string, l *loading, ttl time.Duration, load func(context.Context) (T, error)) {
	defer n.near.endLoad(ctx, name, l)
	// Another load may have ended since the caller found no value.
	if _, _, _, err := n.near.get(ctx, name); !errors.Is(err, ErrNotFound) {
		return
	}
	before := n.near.absenceIndex(ctx, name)
	value, err := load(ctx)
	if err == nil {
		l.raw, err = n.encode(value)
	}
	if l.err = err; err != nil {
		return
	}
	if n.near.changedSince(ctx, name, before) {
		n.Forget(name) // the node's report may still be on its way
	}
	if w := n.near.beginStore(name, l); w != nil {
		if err := n.near.finishWrite(ctx, name, w, l.raw, WriteOptions{TTL: ttl, IfAbsent: true}); !errors.Is(err, ErrCondition) {
			l.err = err
			return
		}
	}
	if _, _, _, err := n.near.get(ctx, name); err == nil {
		l.raw = nil // the value that somebody has set meanwhile counts
	}
}

// loadsDespite reports whether the error of a lookup is an outage, in which the caller's function
// stands in. A refusal is none: loading would hide a wrong token or name for ever.
func (n *near) loadsDespite(ctx context.Context, err error) bool {
	if err == nil || ctx.Err() != nil || n.o.OutageLoads < 0 {
		return false
	}
	if p, ok := errors.AsType[*Problem](err); ok {
		return p.Status >= http.StatusBadGateway && p.Status <= http.StatusGatewayTimeout && p.Kind() != "filter-failed"
	}
	_, unreached := errors.AsType[net.Error](err)
	return unreached || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// inOutageLoad marks the context of such a load. One that needs another must not wait for itself.
type inOutageLoad struct{ of *near }

// loadInOutage is load without a registry.
func (n *Near[T]) loadInOutage(ctx context.Context, name string, l *loading, load func(context.Context) (T, error)) {
	defer n.near.endLoad(ctx, name, l)
	if ctx.Value(inOutageLoad{n.near}) == nil {
		select {
		case n.near.outageLoads <- struct{}{}:
			defer func() { <-n.near.outageLoads }()
		case <-ctx.Done():
			l.err = fmt.Errorf("%s: %w", name, ctx.Err())
			return
		}
	}
	value, err := load(context.WithValue(ctx, inOutageLoad{n.near}, true))
	if l.err = err; err == nil {
		l.raw, l.err = n.encode(value)
	}
}

// absenceIndex returns the index that a node gives to the answer for a name, which rises with each
// write, also with the deletion of nothing. It is 0 if no node tells it.
func (n *near) absenceIndex(ctx context.Context, name string) uint64 {
	n.mu.Lock()
	node := n.node
	n.mu.Unlock()
	answers, _, err := n.requestKind(ctx, []string{name}, node, true, registry.KindValue)
	if err != nil {
		return 0
	}
	return answers[0].Index
}

// changedSince reports whether somebody has written a name whose answer had an index. It asks,
// because a deletion may have returned in another process before this one has the report.
func (n *near) changedSince(ctx context.Context, name string, index uint64) bool {
	if index == 0 {
		return false
	}
	now := n.absenceIndex(ctx, name)
	return now != 0 && now != index
}

// beginStore begins the write of a loaded value. It returns nil if another write of
// this process has overtaken the load, whose value may be outdated then.
func (n *near) beginStore(name string, l *loading) *writing {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.loads[name] != l || n.writes[name] != nil {
		return nil
	}
	l.storing = true
	return n.beginWriteLocked(name)
}

func (n *near) endLoad(ctx context.Context, name string, l *loading) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.loads[name] == l {
		delete(n.loads, name)
	}
	l.abandoned = ctx.Err() != nil
	close(l.done)
}

// overtakeLocked keeps the load of a name from being stored, and from being shared
// with further callers. If it is too late for that, it returns what to wait for.
func (n *near) overtakeLocked(name string) (stored <-chan struct{}) {
	if l := n.loads[name]; l != nil && l.storing {
		return l.done
	}
	delete(n.loads, name)
	return nil
}
