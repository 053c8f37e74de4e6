package registrytest

import (
	"context"
	"errors"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// listenFor is how long a watch that begins in an outage is listened to. One that
// claims a confirmation does so at once.
const listenFor = 200 * time.Millisecond

// checkAgeInOutage lets a source fill whatever copy it keeps, and then asks it in
// all ways while the upstream is down. It may answer from the copy, but must say
// how old that is.
func checkAgeInOutage(c *checker) {
	c.put("web", instance(1, 8001))
	can := c.u.Source.Can()
	if can.Watch {
		f := c.follow("web")
		f.untilSynced()
		f.close()
	}
	c.u.Break()
	defer c.u.Repair()
	c.fails("outage: lookup", func() (bool, error) {
		rec, err := c.lookup("web", nil)
		return c.holds(rec, instance(1, 8001)), err
	})
	down := time.Now()
	judge := func(what string, e registry.Evidence) {
		if !e.Stale && (e.Asked.IsZero() || e.Asked.After(down)) {
			c.Errorf("%s claims that the upstream confirmed it during the outage; see registry.Attest", what)
		}
	}
	metered(c.deadline, func(ctx context.Context, m *registry.AgeMeter) {
		if _, err := c.u.Source.Lookup(ctx, "web", nil); err == nil || errors.Is(err, registry.ErrNotFound) {
			judge("a lookup", m.Read())
		}
	})
	if l, ok := c.u.Source.(registry.Lister); ok && can.List {
		metered(c.deadline, func(ctx context.Context, m *registry.AgeMeter) {
			if _, err := l.List(ctx); err == nil {
				judge("a list", m.Read())
			}
		})
	}
	c.listen(judge)
}

// listen begins the watches that the source has, and judges all that they emit.
func (c *checker) listen(judge func(what string, e registry.Evidence)) {
	can := c.u.Source.Can()
	if w, ok := c.u.Source.(registry.Watcher); ok && can.Watch {
		metered(listenFor, func(ctx context.Context, m *registry.AgeMeter) {
			_ = w.Watch(ctx, registry.Revision{}, []string{"web"}, func(ev registry.Event) {
				if e := m.Of(ev); ev.Kind != registry.EventUnreadable {
					judge("an event of a new watch", e)
				}
			})
		})
	}
	if w, ok := c.u.Source.(registry.ListWatcher); ok && can.WatchList {
		metered(listenFor, func(ctx context.Context, m *registry.AgeMeter) {
			_ = w.WatchList(ctx, func([]string) { judge("a new watch of the list", m.Take()) })
		})
	}
}

// metered makes a call as the engine does, which takes ages into account.
func metered(timeout time.Duration, call func(context.Context, *registry.AgeMeter)) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	call(registry.MeterAge(ctx))
}
