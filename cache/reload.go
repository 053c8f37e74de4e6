package cache

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/edgecache/edgecache/registry"
)

// Reload replaces the registries, the policy and the memory budget at once. Of
// o, only the fields with a yaml key count. If it returns an error, it has
// changed nothing, and the caller still owns the new sources. Otherwise the
// cache owns them, and closes the old ones, but see [Registry.KeepSource]. If the
// identity of a registry has changed, its entries and its list become stale. The entries of a
// removed registry are dropped.
func (c *Cache) Reload(list []Registry, o Options) error {
	if err := errors.Join(o.Validate(), checkRegistries(list)); err != nil {
		return err
	}
	c.reloading.Lock()
	defer c.reloading.Unlock()
	if c.ctx.Err() != nil {
		return errClosed
	}
	old := c.ups.Load()
	var all, started []*upstream
	for _, r := range withWarmParts(list) {
		u := c.successor(old.byName[r.Name], r, o.Policy)
		if all = append(all, u); u != old.byName[r.Name] {
			started = append(started, u)
		}
	}
	us := assemble(all)
	c.replaceRegistries(old, us, func() { c.setRegistries(us, &o) })
	c.renewWindows(old, us)
	c.startFollowing(started)
	c.startKeeping(started, false)
	c.watches.resume(started)
	if slices.EqualFunc(old.all, us.all, (*upstream).unchangedIn) {
		return nil
	}
	if c.disk != nil {
		c.disk.review()
	}
	c.subs.NotifyAll()
	if c.IsLeaf() { // its token may no longer read the names in them
		c.notices.forget()
	}
	c.notices.add(registry.Notice{Selector: registry.Selector{All: true}})
	return nil
}

// successor returns the upstream for r after a reload. That is was itself if nothing
// has changed. was may be nil.
func (c *Cache) successor(was *upstream, r Registry, p Policy) *upstream {
	u := c.newUpstream(r, p)
	if was == nil || !r.KeepSource || r.Source == nil {
		return u
	}
	if was.unchangedIn(u) {
		u.stop()
		return was
	}
	u.calls = was.calls // The source must outlast the calls of both.
	return u
}

// Replace gives one registry another source, and leaves the others and its
// policy as they are. If the new registry does not differ from the old one,
// that stays. The cache closes the source that it does not need. If Replace
// returns an error, the caller still owns the new source.
func (c *Cache) Replace(r Registry) error {
	c.reloading.Lock()
	defer c.reloading.Unlock()
	if c.ctx.Err() != nil {
		return errClosed
	}
	old := c.ups.Load()
	was := old.byName[r.Name]
	if was == nil || was.merges() || r.Source == nil {
		return fmt.Errorf("a registry with a source expected: %w", old.unknown(r.Name, nil))
	}
	for _, m := range old.all {
		if m.has(was) {
			r.warmFor(&m.Registry)
		}
	}
	r.KeepSource = false
	u := c.newUpstream(r, was.policy)
	if was.sameAs(u) && was.fingerprint == u.fingerprint && was.can == u.can {
		u.stop()
		c.closeRetired(u)
		return nil
	}
	us := c.withReplaced(old, was, u)
	c.replaceRegistries(old, us, func() { c.ups.Store(us) })
	c.startFollowing([]*upstream{u})
	c.startKeeping([]*upstream{u}, false)
	c.watches.resume([]*upstream{u})
	c.subs.NotifyAll()
	c.notices.add(registry.Notice{Selector: registry.Selector{All: true}})
	return nil
}

// withReplaced returns the registries with u instead of was. It also makes new
// upstreams for the merges of was, because lookups still use the old ones.
func (c *Cache) withReplaced(old *upstreams, was, u *upstream) *upstreams {
	by := map[*upstream]*upstream{was: u}
	for _, m := range old.all {
		if m.has(was) {
			by[m] = c.newUpstream(m.Registry, m.policy)
		}
	}
	swap := func(list []*upstream) []*upstream {
		list = slices.Clone(list)
		for i, o := range list {
			list[i] = cmp.Or(by[o], o)
		}
		return list
	}
	us := &upstreams{order: swap(old.order), all: swap(old.all), byName: map[string]*upstream{}, inherited: old.inherited}
	for i, n := range us.all {
		us.byName[n.Name] = n
		if n != old.all[i] {
			n.parts = swap(old.all[i].parts)
		}
	}
	return us
}

// replaceRegistries calls use, which makes us the current registries, and stops
// the registries that are no longer in use.
func (c *Cache) replaceRegistries(old, us *upstreams, use func()) {
	for _, u := range c.install(old, us, use) {
		c.Apply(&registry.Invalidation{By: "a reload", Mode: registry.ModeSoft, Selectors: []registry.Selector{{Key: registry.Key{Registry: u.Name}}}})
	}
	c.retire(old, us)
	if c.disk != nil {
		c.disk.registriesChanged()
	}
}

// install makes the new registries the current ones, and gives them what their
// predecessors knew. It returns those whose entries have all become stale. It holds the
// order lock throughout, because the new registries would miss an invalidation
// that came in between. From then on, fetches and events of a replaced registry
// are ignored.
func (c *Cache) install(old, us *upstreams, use func()) (changed []*upstream) {
	c.order.Lock()
	defer c.order.Unlock()
	for _, u := range us.all {
		was := old.byName[u.Name]
		if was == nil || was == u {
			continue
		}
		c.voidGhostsLocked(u)
		u.newestWide.Store(was.newestWide.Load())
		u.newestWhole.Store(was.newestWhole.Load())
		u.invalidations = was.invalidations.clone()
		u.lapsedFeed.Store(was.lapsedFeed.Load())
		u.feedDown.Store(was.feedDown.Load())
		u.loginSince = was.loginSince
		if u.Login != was.Login {
			u.loginSince = c.now()
		}
		u.health.Inherit(was.health, was.sameAs(u), c.now())
		if was.sameAs(u) {
			u.identitySince = was.identitySince
			u.list.inherit(&was.list)
			u.warm.inherit(&was.warm.prefetchIndex)
			u.parentSource.inherit(was.parentSource, c.now())
		} else {
			u.identitySince = c.gens.Next()
			c.lists.keepFormerList(u, was)
			if u.Origin == nil { // otherwise each entry is judged by itself, see upstream.reshaped
				changed = append(changed, u)
			}
		}
	}
	c.fills.voidWhereLocked(func(key registry.Key) bool { return old.byName[key.Registry] != us.byName[key.Registry] })
	use()
	return changed
}

// retire stops the watches and lists of the registries that were replaced, and
// drops the entries that no registry covers any more.
func (c *Cache) retire(old, us *upstreams) {
	var gone []*upstream
	for _, u := range old.all {
		if us.byName[u.Name] != u {
			gone = append(gone, u)
		}
	}
	for _, u := range gone {
		u.mu.Lock()
		u.closed = true
		for _, w := range u.watches {
			w.synced.Store(0)
		}
		u.mu.Unlock()
		u.stop()
		if us.byName[u.Name] == nil {
			c.order.Lock()
			c.gens.RaiseWide(registry.Selector{Key: registry.Key{Registry: u.Name}}, registry.ModeHard, c.gens.Next())
			delete(c.peers.untold, u.Name)
			c.order.Unlock()
		}
	}
	for e := range c.mem.all() {
		// A fetch of a name that its registry no longer covers would store an absence.
		if u := us.byName[e.key.Registry]; u == nil || !u.covers(u.Kind, e.key.Name) {
			c.order.Lock() // or whoever is just changing the entry would put it back
			c.mem.drop(e.key)
			c.order.Unlock()
		}
	}
	for _, u := range gone {
		if next := us.byName[u.Name]; next != nil && next.KeepSource {
			continue
		}
		closing := func() { c.closeRetired(u) }
		if !c.spawn(closing) {
			closing()
		}
	}
}

// closeRetired closes the source of a replaced registry, after the fetches
// under way have ended.
func (c *Cache) closeRetired(u *upstream) {
	u.calls.Wait()
	if err := closeSource(u.Source); err != nil {
		c.opts.Logger.Warn("source not closed cleanly", "registry", u.Name, "err", err)
	}
}

// renewWindows gives the entries of replaced registries the windows that follow from the new policy.
func (c *Cache) renewWindows(old, us *upstreams) {
	for e := range c.mem.all() {
		if u, was := us.byName[e.key.Registry], old.byName[e.key.Registry]; u != nil && u != was {
			c.renewWindowsOf(u, e.key, was == nil || was.freshness != u.freshness)
		}
	}
}

func (c *Cache) renewWindowsOf(u *upstream, key registry.Key, otherPolicy bool) {
	c.order.Lock()
	defer c.order.Unlock()
	held := c.mem.peek(key)
	if held == nil {
		return
	}
	n := held.clone()
	if otherPolicy && u.parentSource != nil { // the parent's windows are outdated, but only the parent begins a TTL
		n.ownReasons()
		n.relay, n.cutoff = nil, max(held.windows.Fresh, 1)
	}
	u.applyRules(n)
	if u.setWindows(n); held.known() && (n.windows != held.windows || n.rec != held.rec) {
		c.entries.replaceLocked(held, n)
		if n.windows.Serve > held.windows.Serve {
			n.savedIn.Store(0) // the disk may have erased or evicted it
		}
		held = n
	}
	c.refresher.scheduleLocked(u, outcome{entry: held, stored: true})
}
