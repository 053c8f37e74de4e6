package nacos

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

const (
	// settling is a little longer than Nacos answers with the old state after a write.
	settling      = 650 * time.Millisecond
	settlingTries = 8

	// A connection waits for only some of its writes in a row. Dubbo deregisters its
	// interfaces one after another, and has to stop in time however many it has.
	waitsInARow = 4
	waitsEvery  = 5 * time.Second
)

// follow notes a write that Nacos has accepted on the link, and adds to it the endpoints
// that it removes by leaving them out.
func (l *link) follow(w *write) {
	if !w.ephemeral {
		return
	}
	l.registering.Lock()
	defer l.registering.Unlock()
	for _, at := range l.registered[w.subject] {
		if !slices.Contains(w.kept, at) {
			w.removed = append(w.removed, at)
		}
	}
	if l.registered[w.subject] = w.kept; len(w.kept) == 0 {
		delete(l.registered, w.subject)
	}
}

// hasInstances may be called on nil.
func (l *link) hasInstances() bool {
	if l == nil {
		return false
	}
	l.registering.Lock()
	defer l.registering.Unlock()
	return len(l.registered) > 0
}

// keysOf returns the names that a subject has in the registries of the proxy's Nacos.
func (c *call) keysOf(of subject) (keys []registry.Key) {
	for _, p := range c.places.Registries {
		if prefix, ok := p.serves(of.kind, of.namespace, of.group); ok && of.name != "" && c.places.proxies(p.Registry) {
			keys = append(keys, registry.Key{Registry: p.Registry, Name: prefix + of.name})
		}
	}
	return keys
}

// doubt makes all nodes ask again for what an unanswered write may have changed.
func (c *call) doubt(of subject) {
	if keys := c.keysOf(of); len(keys) > 0 {
		c.server.spawn(func() {
			_ = retry.Sleep(c.server.base, settling) // a node that stops has to invalidate too
			c.Doubted(keys)
		})
	}
}

// invalidate makes all nodes forget what an accepted write has deleted or replaced, and waits
// for that as long as the client does. A write that only adds an instance costs no node its copy.
func (c *call) invalidate(w *write, began time.Time) {
	keys := slices.DeleteFunc(c.keysOf(w.subject), func(key registry.Key) bool { return !w.destroys() && !w.outdates(c.Held(key)) })
	if len(keys) == 0 {
		return
	}
	timeout := c.places.Proxy.timeout
	if w.released { // a client whose time runs out repeats its request, and Nacos refuses a second release
		timeout /= 2
	}
	c.await(began.Add(timeout), func() { c.invalidateUntilShown(w, keys) })
}

// await runs an invalidation, which goes on after the deadline.
func (c *call) await(deadline time.Time, invalidate func()) {
	waiting, done := context.WithDeadline(c.ctx, deadline)
	defer done()
	c.server.spawn(func() {
		defer done()
		invalidate()
	})
	if c.client == nil || c.client.waits.Allow() {
		<-waiting.Done()
	}
}

// invalidateUntilShown repeats the invalidation, because the nodes would keep the old state
// with which Nacos answers one. If this node gets no answer, others may have got that state.
func (c *call) invalidateUntilShown(w *write, keys []registry.Key) {
	ctx := c.server.base
	shown := func(key registry.Key) bool {
		rec, err := c.Unfiltered(ctx, key)
		return (err == nil || errors.Is(err, registry.ErrNotFound)) && !w.outdates(rec)
	}
	pause := retry.Backoff{Min: settling, Max: settling}
	if w.released { // it usually shows at once, and its client reads it next
		pause.Min /= 16
	}
	for try := 1; try <= settlingTries && len(keys) > 0 && ctx.Err() == nil; try++ {
		_ = retry.Sleep(ctx, pause.After(try)) // a node that stops has to invalidate too
		c.Replaced(keys)
		keys = slices.DeleteFunc(keys, shown)
	}
}
