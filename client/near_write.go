package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// Set writes a value to a registry that has `write: true`, and returns once no
// synced node serves the old one. After ttl, the registry deletes the
// value; with 0 it stays. The value is encoded as [OpenNear] decodes it.
//
// From then on, Get returns this value or a newer one, also as stale. The same
// holds after [ErrWriteUnconfirmed]. After [ErrWriteUnknown], Get asks the
// registry. After any other error, nothing has changed.
func (n *Near[T]) Set(ctx context.Context, name string, value T, ttl time.Duration) error {
	raw, err := n.encode(value)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return n.near.write(ctx, name, raw, ttl)
}

// Delete is like [Near.Set], and deletes the value. It is no error if there is none.
func (n *Near[T]) Delete(ctx context.Context, name string) error {
	return n.near.write(ctx, name, nil, 0)
}

// Forget tells the cache that the program itself has changed a name in the
// registry. Call it after the change. From then on, Get returns nothing that the
// registry said before, not even as stale.
func (n *Near[T]) Forget(name string) {
	n.near.mu.Lock()
	defer n.near.mu.Unlock()
	n.near.forgetLocked(name)
}

// Exists is like [Near.Get], and only reports whether the name has a value, even
// one that does not fit the type.
func (n *Near[T]) Exists(ctx context.Context, name string) (bool, Freshness, error) {
	h, age, stale, err := n.near.get(ctx, name)
	if h == nil {
		return false, Freshness{}, err
	}
	return !errors.Is(err, ErrNotFound), n.near.freshness(h, age, stale), nil
}

// writing is what this process is writing to one name. near.mu protects it.
type writing struct {
	calls   int
	heard   bool // a node has reported an invalidation of the name meanwhile
	crossed bool // two calls overlapped, so only the registry knows which came last
}

// write sets a value or, if raw is nil, deletes it.
func (n *near) write(ctx context.Context, name string, raw []byte, ttl time.Duration) error {
	n.mu.Lock()
	w := n.beginWriteLocked(name)
	stored := n.overtakeLocked(name)
	n.mu.Unlock()
	if stored != nil {
		select {
		case <-stored:
		case <-ctx.Done(): // then nothing is sent
		}
	}
	return n.finishWrite(ctx, name, w, raw, WriteOptions{TTL: ttl})
}

func (n *near) beginWriteLocked(name string) *writing {
	w := n.writes[name]
	if w == nil {
		w = &writing{}
		n.writes[name] = w
	}
	w.calls++
	w.crossed = w.crossed || w.calls > 1
	return w
}

// finishWrite sends a write that has begun, and notes its result.
func (n *near) finishWrite(ctx context.Context, name string, w *writing, raw []byte, o WriteOptions) error {
	began := n.now()
	out, err := n.sendWrite(ctx, name, raw, o)
	made := err == nil || errors.Is(err, ErrWriteUnconfirmed)
	var own *held
	if made && raw != nil {
		// It is never fresh: another writer may have come later, and filters may
		// rewrite it. It takes the place of the old value while a node is asked.
		own = &held{raw: raw, own: true, registry: out.Registry, epoch: unreported, confirmed: began, limited: o.TTL > 0, ends: began + o.TTL}
		n.decode(own, name)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if w.calls--; w.calls == 0 {
		delete(n.writes, name)
	}
	crossed := w.crossed
	if made || errors.Is(err, ErrWriteUnknown) || errors.Is(err, ErrCondition) {
		n.forgetLocked(name)
	}
	if own != nil && !crossed {
		if own.fetched = n.turn; !w.heard {
			own.echoIn = n.epoch
		}
		n.values.Set(name, own)
	}
	return err
}

// isEchoLocked notes the report of an invalidation, and reports whether it is that of this process's
// own write of the name. Taking that for hard would drop the value that was written.
func (n *near) isEchoLocked(name string) bool {
	if w := n.writes[name]; w != nil {
		w.heard = true
	}
	e, ok := n.values.GetEntryQuietly(name)
	if !ok || e.Value.echoIn != n.epoch {
		return false
	}
	e.Value.echoIn = 0
	return true
}

// sendWrite begins with the node that reports changes.
func (n *near) sendWrite(ctx context.Context, name string, raw []byte, o WriteOptions) (out Written, err error) {
	n.mu.Lock()
	node, closed := n.node, n.closed
	n.mu.Unlock()
	switch {
	case closed:
		return out, errNearClosed
	case n.kind.services || n.o.Kind != "" && n.o.Kind != registry.KindValue:
		return out, fmt.Errorf("%s: only values can be written, and this cache has services or records of another kind", name)
	}
	o.Registry = n.o.Registry
	k := call{method: http.MethodDelete}
	if raw != nil {
		k = setCall(raw)
	}
	k.node = &node
	return n.client.write(ctx, name, k, o)
}

// forgetLocked makes sure that nothing from before now is served of a name.
func (n *near) forgetLocked(name string) {
	n.turn++
	n.written.note(name, n.now(), n.o.MaxEntries)
	n.values.Invalidate(name)
	if f := n.fetches[name]; f != nil && f.sent != 0 {
		n.outdateLocked(f, &notice{})
	}
	if w := n.writes[name]; w != nil {
		w.crossed = true
	}
	n.overtakeLocked(name)
}

// writeMargin is added to the time of a write, because the age of an answer is
// rounded, and lacks the time that it took from one node to another.
const writeMargin = time.Second

// writeTimes remember when this process last wrote each name, also if its value is
// evicted. To stay bounded, they take the time of the newest write that they have
// dropped for that of all other names, which only costs requests.
type writeTimes struct {
	recent, older   map[string]time.Duration
	recentEnd       time.Duration // the newest time in recent
	olderEnd, floor time.Duration
}

func (w *writeTimes) note(name string, now time.Duration, most int) {
	if w.recent == nil || len(w.recent) >= most {
		*w = writeTimes{recent: map[string]time.Duration{}, older: w.recent, olderEnd: w.recentEnd, floor: w.olderEnd}
	}
	w.recentEnd = now + writeMargin
	w.recent[name] = w.recentEnd
}

// since returns the near time from which on an answer of the registry surely has
// this process's writes of a name, or 0 if there were none.
func (w *writeTimes) since(name string) time.Duration {
	if t, ok := w.recent[name]; ok {
		return t
	}
	return max(w.older[name], w.floor)
}
