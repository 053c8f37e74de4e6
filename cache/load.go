package cache

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgecache/edgecache/cache/internal/health"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// A load fetches many names at once: the warm ones at the start, or those of a refresh that somebody has asked
// for.

// keyTimeout bounds how long a load waits for one key. That includes the wait
// for turns at the registry's rate.
const keyTimeout = time.Hour

// leafReadyAfter bounds the first load of a leaf, whose link may be slow or down.
const leafReadyAfter = 2 * time.Second

// perRegistry is how many keys of one registry a load fetches at the same time,
// unless the source says another number.
const perRegistry = 16

// loads run the first load and the refreshes. Refreshes run one after the
// other.
type loads struct {
	*core
	disk  *disk // nil: no store
	fills *fills
	lists *lists

	mu      sync.Mutex       // protects the fields below, and those of each load
	current *load            // the load that runs, or ran last; nil: there was none
	queued  map[string]*load // loads that wait or run, by load.what
	last    *load            // the refresh that was queued last, for which the next one waits; the first load may take long, so none waits for it
	loaded  bool             // the first load has ended
	started time.Duration
}

// A load fetches many keys and reports on each.
type load struct {
	what   string        // its selectors, as text; "": the first load
	done   chan struct{} // closed at its end
	report registry.Report
}

// first starts the first load, if the configuration asks for one.
func (l *loads) first() {
	warms := false
	for _, u := range l.ups.Load().all {
		fromDisk := u.WarmWatched && l.disk != nil
		warms = warms || u.warmsAtStart() || fromDisk || u.polled
	}
	l.mu.Lock()
	l.started, l.loaded = l.now(), !warms
	l.mu.Unlock()
	if warms {
		l.run("", l.warmTargets)
	}
}

// run queues a load, or joins one with the same selectors that waits or runs.
// It returns nil after Close has begun.
func (l *loads) run(what string, targets func(ctx context.Context, yield func(target))) *load {
	l.mu.Lock()
	defer l.mu.Unlock()
	if same := l.queued[what]; same != nil {
		return same
	}
	n := &load{what: what, done: make(chan struct{})}
	n.report = registry.Report{ID: fmt.Sprintf("%x", rand.Uint64()), Started: time.Now().UTC(), Running: true,
		Services: []registry.ReportItem{}}
	before := l.last
	started := l.spawn(func() {
		if before != nil {
			<-before.done
		}
		l.mu.Lock()
		l.current = n
		n.report.Started = time.Now().UTC()
		l.mu.Unlock()
		ctx, since := inBatch(warming(l.ctx), l.now()), time.Duration(0) // at the start, a copy that a source has will do
		if what != "" {
			ctx, since = l.ctx, l.now()
		}
		l.load(ctx, since, targets, func(item registry.ReportItem) { l.add(n, item) })
		if what == "" {
			l.awaitFirstPolls(ctx)
		}
		l.end(n)
	})
	if !started {
		return nil
	}
	if len(l.queued) == 0 {
		l.current = n
		l.queued = map[string]*load{}
	}
	l.queued[what] = n
	if what != "" {
		l.last = n
	}
	return n
}

func (l *loads) add(to *load, item registry.ReportItem) {
	l.mu.Lock()
	defer l.mu.Unlock()
	to.report.Services = append(to.report.Services, item)
}

func (l *loads) end(n *load) {
	l.mu.Lock()
	n.report.Running = false
	n.report.ElapsedMS = milliseconds(time.Since(n.report.Started))
	slices.SortFunc(n.report.Services, func(a, b registry.ReportItem) int {
		return strings.Compare(a.Registry+"\x00"+a.Name, b.Registry+"\x00"+b.Name)
	})
	failed := 0
	for _, s := range n.report.Services {
		if s.Result == "failed" {
			failed++
		}
	}
	l.loaded = l.loaded || n.what == ""
	delete(l.queued, n.what)
	services := len(n.report.Services)
	l.mu.Unlock()
	if n.what != "" {
		l.opts.Logger.Info("refresh finished", "services", services, "failed", failed)
	} else if services > 0 { // spare copies are no part of a load, so 0 would mislead
		l.opts.Logger.Info("warm-up finished", "services", services, "failed", failed)
	}
	close(n.done)
}

// reportOf returns a copy of a load's report.
func (l *loads) reportOf(n *load) registry.Report {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := n.report
	r.Services = slices.DeleteFunc(slices.Clone(r.Services), func(s registry.ReportItem) bool {
		return l.ups.Load().outOfRules(registry.Key{Registry: s.Registry, Name: s.Name})
	})
	if r.Running {
		r.ElapsedMS = milliseconds(time.Since(r.Started))
	}
	return r
}

// load fetches the keys that targets yields, and calls report for each. A few
// keys of each registry are fetched at the same time. The answers are as of the
// given cache time, or later.
func (l *loads) load(ctx context.Context, since time.Duration, targets func(ctx context.Context, yield func(target)), report func(registry.ReportItem)) {
	lanes := map[*upstream]*lane{}
	seen := map[registry.Key]bool{}
	targets(ctx, func(t target) {
		key := registry.Key{Registry: t.u.Name, Name: t.name}
		if seen[key] || ctx.Err() != nil {
			return
		}
		seen[key] = true
		ln := lanes[t.u]
		if ln == nil {
			ln = &lane{most: cmp.Or(t.u.can.Parallel, perRegistry)}
			ln.foreign = func(name string) bool { return since == 0 && l.fills.peers.asksOwner(t.u, name) }
			lanes[t.u] = ln
			if since != 0 && t.u.health.Pausing(l.now()) {
				// Whoever asks for a refresh may know that the registry is back. The
				// first name is the probe, and the others wait for its result.
				t.u.observe(l.now(), health.Refresh{})
				report(l.refreshNow(ctx, t.u, t.name, since))
				return
			}
		}
		ln.add(t.name, func(name string) {
			if ctx.Err() == nil {
				report(l.refreshNow(ctx, t.u, name, since))
			}
		})
	})
	for _, ln := range lanes {
		ln.wg.Wait()
	}
}

// refreshNow fetches one key, even if its entry is fresh, and returns a report
// on it. Any fetch that began after the given cache time will do. If that is 0,
// so will the copy of the node that owns the name.
func (l *loads) refreshNow(ctx context.Context, u *upstream, name string, since time.Duration) registry.ReportItem {
	began := l.now()
	item := registry.ReportItem{Name: name, Registry: u.Name}
	out, ended, seen := outcome{result: "unchanged"}, true, mustFetch
	held := l.mem.peek(registry.Key{Registry: u.Name, Name: name})
	if fetched := held != nil && held.by != &byWatch; fetched && isWarming(ctx) { // for a client or a leaf, during the first load
		seen = nil
	}
	if since != 0 || !l.broughtByWatch(ctx, u, name) {
		out, _, ended = l.fills.fetchNow(ctx, u, name, wanted{notBefore: since, direct: since != 0, seen: seen}, began+keyTimeout)
	}
	item.ElapsedMS = milliseconds(l.now() - began)
	if since != 0 { // an old copy serves lookups, but does not tell an operator that nothing has changed
		out.err = cmp.Or(out.err, out.noNewer)
	}
	switch {
	case !ended:
		item.Result, item.Error = "failed", "no answer in time"
	case out.err != nil:
		item.Result, item.Error, item.Retries = "failed", outbound.Describe(out.err), out.retries
	default:
		item.Result, item.Retries = cmp.Or(out.result, "unchanged"), out.retries
	}
	if e := l.mem.peek(registry.Key{Registry: u.Name, Name: name}); e != nil && e.rec != nil && len(e.rec.Instances) > 0 {
		item.Transport = e.rec.Instances[0].Main().Protocol
	}
	return item
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// A lane fetches the names of one registry, a few at a time. So no registry
// holds up another, and none gets too many calls at once.
type lane struct {
	most    int                    // how many workers there may be
	foreign func(name string) bool // see nameQueue
	wg      sync.WaitGroup

	mu      sync.Mutex // protects the fields below
	names   nameQueue
	workers int
}

func (l *lane) add(name string, do func(name string)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.names.push(name)
	if l.workers < l.most {
		l.workers++
		l.wg.Go(func() { l.work(do) })
	}
}

func (l *lane) work(do func(name string)) {
	for {
		l.mu.Lock()
		name, ok := l.names.pop(l.foreign)
		if !ok {
			l.workers--
			l.mu.Unlock()
			return
		}
		l.mu.Unlock()
		do(name)
	}
}

// Refresh fetches the names that the selectors cover, both those that
// registries list and those that memory holds. It returns the report when all
// are fetched. If ctx ends first, it returns the report so far, and the refresh
// goes on. A call joins a refresh with the same selectors, and waits for others
// to end.
func (c *Cache) Refresh(ctx context.Context, selectors []registry.Selector) (registry.Report, error) {
	n := c.loads.run(fmt.Sprintf("%+v", selectors), func(ctx context.Context, yield func(target)) {
		c.loads.refreshTargets(ctx, selectors, yield)
	})
	if n == nil {
		return registry.Report{}, errClosed
	}
	select {
	case <-n.done:
	case <-ctx.Done():
	}
	return c.loads.reportOf(n), nil
}

// Report returns the report of the load that runs now, or else of the last one.
// It returns false if there was none.
func (c *Cache) Report() (registry.Report, bool) {
	l := c.loads
	l.mu.Lock()
	n := l.current
	l.mu.Unlock()
	if n == nil {
		return registry.Report{Services: []registry.ReportItem{}}, false
	}
	return l.reportOf(n), true
}

// Ready returns [Cache.Loaded], and [Cache.Faults].
func (c *Cache) Ready() (ready bool, faults []registry.Fault) { return c.Loaded(), c.Faults() }

// Loaded reports whether the first load has ended, or Options.ReadyAfter has passed.
func (c *Cache) Loaded() (ready bool) {
	now := c.now()
	l := c.loads
	l.mu.Lock()
	ready = l.loaded || c.opts.ReadyAfter > 0 && now-l.started >= c.opts.ReadyAfter
	ready = ready || c.IsLeaf() && now-l.started >= leafReadyAfter
	l.mu.Unlock()
	return ready
}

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
			l.voidGhostsLocked(u)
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

// awaitFirstPolls waits while the node knows nothing of a polled registry, and its first poll is under way.
// A lookup would time out meanwhile, so the node is not ready.
func (l *loads) awaitFirstPolls(ctx context.Context) {
	for slices.ContainsFunc(l.ups.Load().all, (*upstream).awaitsFirstPoll) {
		if retry.Sleep(ctx, settlePause) != nil {
			return
		}
	}
}
