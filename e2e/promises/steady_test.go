//go:build linux

package promises_test

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// reread makes the node reload its file, which has not changed.
func (n *node) reread() {
	n.run.note("%s reloads its unchanged file", n.name)
	n.run.must(n.manage(http.MethodPost, "/v1/config/reload", nil, nil))
}

// snapshot reads all names from the nodes.
func (r *run) snapshot(nodes []*node) snapshot {
	s := snapshot{span: span{from: now()}}
	for _, n := range nodes {
		s.answers = append(s.answers, n.verdicts()...)
	}
	s.to = now()
	return s
}

// verdicts returns the node's answers for all names that it does not refuse. A single
// lookup may fail for lack of time, so only a row of failures is a refusal.
func (n *node) verdicts() (all []answer) {
	const tries = 3
	p, missing := n.protocols()[0], slices.Clone(names)
	for try := 0; try < tries && len(missing) > 0; try++ {
		answers, err := p.read(n, missing)
		if err != nil {
			n.run.note("%s refuses: %.200v", n.name, err)
		}
		n.heard(p.name, answers...)
		for _, a := range answers {
			a.node, a.protocol = n.name, p.name
			all = append(all, a)
			missing = slices.DeleteFunc(missing, func(name string) bool { return name == a.asked.name })
		}
	}
	return all
}

// compare puts into the history what nodes answer before an event and after it. They
// must be cut off from the registry, and from all other nodes.
func (r *run) compare(what event, nodes []*node, do func()) {
	c := comparison{event: what, before: r.snapshot(nodes)}
	for _, n := range nodes {
		if !n.old {
			c.judged = append(c.judged, n.name)
		}
	}
	do()
	c.after = r.snapshot(nodes)
	r.record(func() { r.comparisons = append(r.comparisons, c) })
}

// rereadCutOff reloads the unchanged files of nodes that are cut off.
func (r *run) rereadCutOff(nodes ...*node) {
	r.compare(unchangedReload, nodes, func() {
		for _, n := range nodes {
			n.reread()
		}
	})
}

// rereadForFree demands that reloads of unchanged files cost nothing while all is well.
// A node also fetches for reasons of its own, such as an invalidation some seconds ago. But
// a cost of the reload shows each time, so only a row of costly reloads is a violation.
func (r *run) rereadForFree() {
	const tries = 5
	costly := 0
	r.await(steady, "a reload of an unchanged file costs nothing", func() error {
		began := now()
		err := r.costOfRereading()
		stalls := r.lab.machine.since(began)
		r.record(func() { stalls = append(stalls, r.stalls...) })
		if err == nil || within(stalls, span{began, now()}) >= longStall {
			return err
		}
		r.note("%v", err)
		if costly++; costly == tries {
			r.violate(steady, "%d reloads of an unchanged file had a cost, the last one this: %v", tries, err)
		}
		return err
	})
}

// costOfRereading reloads all nodes, and returns what they have lost, fetched or invalidated
// by the time that their readers have asked for all names again.
func (r *run) costOfRereading() error {
	invalidations := r.rise("edgecache_cache_invalidations_total")
	fetches := r.rise(`edgecache_cache_fills_total{result="answered"}`, `edgecache_cache_fills_total{result="unchanged"}`)
	var costs []error
	for _, n := range r.judged(nil) {
		if r.shape == small { // its entries come and go
			n.reread()
		} else {
			costs = append(costs, n.keepsFresh(n.reread))
		}
	}
	r.rest(2 * pace)
	if count := invalidations(); count > 0 {
		costs = append(costs, fmt.Errorf("the nodes have applied %d invalidations", count))
	}
	// A few fetches happen without a reload too. Many do with a short TTL, or after evictions.
	// And after an outage, a release may ask the owner for a younger copy all the time.
	keepsEntries := r.shape != small && !slices.ContainsFunc(r.nodes, func(n *node) bool { return n.ttl != longTTL || n.old })
	if count := fetches(); keepsEntries && count >= len(names) {
		costs = append(costs, fmt.Errorf("the nodes have fetched %d times", count))
	}
	return errors.Join(costs...)
}

// rise returns a function that says by how much the sum of some counters of all judged
// nodes has risen since this call.
func (r *run) rise(metrics ...string) func() int {
	sum := func() (total int) {
		for _, n := range r.judged(nil) {
			counters := n.counters()
			for _, name := range metrics {
				count, exists := counters[name]
				if !exists {
					r.t.Fatalf("%s has no metric %s", n.name, name)
				}
				total += int(count)
			}
		}
		return total
	}
	before := sum()
	return func() int { return sum() - before }
}

// keepsFresh returns an error if an entry was fresh before an event, and is not after it
// although its time has not ended. A lookup could fetch the entry, so it asks the admin port.
func (n *node) keepsFresh(event func()) error {
	began, before := now(), n.entries()
	event()
	after := n.entries()
	for key, was := range before {
		if was.State != "fresh" || time.Duration(was.TTLMS)*time.Millisecond < now()-began {
			continue
		}
		if is := after[key]; is.State != "fresh" {
			return fmt.Errorf("%s had %+v, and now has %+v", n.name, was, is)
		}
	}
	return nil
}

func (n *node) entries() map[registry.Key]registry.EntryRow {
	var page struct{ Entries []registry.EntryRow }
	n.run.must(n.manage(http.MethodGet, "/v1/entries?limit=1000", nil, &page))
	rows := map[registry.Key]registry.EntryRow{}
	for _, row := range page.Entries {
		rows[registry.Key{Registry: row.Registry, Name: row.Name}] = row
	}
	if len(rows) == 0 {
		n.run.violate(steady, "%s lists no entries", n.name)
	}
	return rows
}
