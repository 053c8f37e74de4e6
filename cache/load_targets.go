package cache

import (
	"context"
	"slices"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/registry"
)

// A target is one key to load.
type target struct {
	u    *upstream
	name string
}

// warmTargets yields the keys to load at the start. It waits for the entries
// from disk first, to know which were in use. It asks for each registry's list
// until it gets one, so a node may start before the registry does, and a
// registry that is down holds up no other.
func (l *loads) warmTargets(ctx context.Context, yield func(target)) {
	for _, u := range l.ups.Load().all {
		for _, name := range u.Warm {
			if u.warmsAtStart() && u.warm.names[name] {
				yield(target{u, name})
			}
		}
	}
	if l.disk != nil && l.disk.waitLoaded() {
		for _, k := range l.disk.inUse {
			if u := l.ups.Load().byName[k.Registry]; u != nil && !u.merges() {
				yield(target{u, k.Name})
			}
		}
	}
	lists := make(chan []target)
	waiting := 0
	for _, u := range l.ups.Load().all {
		if u.warmsAtStart() && u.warmsList() && l.spawn(func() { lists <- l.firstList(ctx, u.Name) }) {
			waiting++
		}
	}
	for range waiting {
		for _, t := range <-lists {
			yield(t)
		}
	}
}

// firstList asks for a registry's list until there is one, and returns a target
// for each name. It returns none if ctx ends, or if a reload removes the
// registry. Nor does it wait for a registry that is down if the disk had its list:
// the node answers from there, and the sweep warms the names when it is back.
func (l *loads) firstList(ctx context.Context, of string) (all []target) {
	for fails := 1; ; fails++ {
		u := l.ups.Load().byName[of]
		if u == nil || !u.warmsList() {
			return nil
		}
		if u.list.listed() == nil {
			l.lists.loadList(ctx, u, health.Node, l.now()+u.fillBudget())
		}
		if u.list.listed() != nil {
			for _, name := range u.warmNames() {
				all = append(all, target{u, name})
			}
			return all
		}
		if s := u.list.newest.Load(); s != nil && s.restored && !u.reaches() {
			return nil
		}
		l.awaitDone(ctx, u.recoveries.next(), l.now()+u.policy.Recheck.backoff().After(fails))
		if ctx.Err() != nil || l.ctx.Err() != nil {
			return nil
		}
	}
}

// refreshedBy reports whether a refresh fetches a name that its selector covers. A mirror
// must be named, because each of its entries is a request to the origin.
func (u *upstream) refreshedBy(s registry.Selector, name string) bool {
	return u.Kind != registry.KindResponse || s.Key.Registry == u.Name && !u.needsClient(name)
}

// refreshTargets yields the keys that the selectors cover, among those that
// registries list and those that memory holds.
func (l *loads) refreshTargets(ctx context.Context, selectors []registry.Selector, yield func(target)) {
	us := l.ups.Load()
	wide := false
	for _, s := range selectors {
		if !s.ByKey() {
			wide = true
			continue
		}
		for _, u := range us.all {
			if !u.merges() && u.covers("", s.Key.Name) && us.selects(s, u) && u.refreshedBy(s, s.Key.Name) {
				yield(target{u, s.Key.Name})
			}
		}
	}
	if !wide {
		return
	}
	l.order.Lock()
	for _, u := range us.all {
		if slices.ContainsFunc(selectors, func(s registry.Selector) bool { return !s.ByKey() && us.selects(s, u) }) {
			l.voidReceiptsLocked(u)
		}
	}
	l.order.Unlock()
	covered := func(u *upstream, name string, tags []string) bool {
		return slices.ContainsFunc(selectors, func(s registry.Selector) bool {
			return us.covers(s, registry.Key{Registry: u.Name, Name: name}, tags) && u.refreshedBy(s, name)
		})
	}
	for e := range l.mem.all() {
		if u := us.byName[e.key.Registry]; u != nil && covered(u, e.key.Name, tagsOf(e.rec)) {
			yield(target{u, e.key.Name})
		}
	}
	for _, u := range us.all {
		if u.merges() || !u.can.List {
			continue
		}
		l.lists.loadList(ctx, u, health.Node, l.now()+u.Timeout)
		if s := u.list.newest.Load(); s != nil {
			for _, name := range s.names {
				if covered(u, name, nil) {
					yield(target{u, name})
				}
			}
		}
	}
}
