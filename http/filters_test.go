package http_test

import (
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// A zoneFilter keeps the instances in one zone, or in the client's if that is "".
type zoneFilter struct {
	zone       string
	generation int
}

func (f zoneFilter) Filter(attrs registry.Attrs, rec *registry.Record, sel *registry.Selection) error {
	sel.All, sel.Picks = false, nil
	for i := range rec.Instances {
		if zone := rec.Instances[i].Zone; zone == f.zone || f.zone == "" && zone == attrs.ClientZone() {
			sel.Picks = append(sel.Picks, int32(i))
		}
	}
	return nil
}

// openFiltered returns a node, and a function that replaces its filters.
func openFiltered(t *testing.T, first ...registry.NamedFilter) (*liveNode, func(...registry.NamedFilter)) {
	var filters atomic.Pointer[[]registry.NamedFilter]
	filters.Store(&first)
	n := openLive(t, func(o *http.Options, d *http.Deps) {
		o.Zones = map[string][]string{"a": {"127.0.0.0/8"}}
		d.Answerer.Filters = func() []registry.NamedFilter { return *filters.Load() }
	})
	return n, func(now ...registry.NamedFilter) {
		filters.Store(&now)
		n.FiltersChanged()
	}
}

func forWeb(f zoneFilter) registry.NamedFilter {
	return registry.NamedFilter{Name: "zone", Filter: f, Generation: f.generation, Services: []string{"web"}, Private: f.zone == ""}
}

func (n *liveNode) indexOf(t *testing.T, name string) uint64 {
	t.Helper()
	r := get(t, n.Addr(), "/v1/services/"+name)
	index, err := strconv.ParseUint(r.header["edgecache-index"], 10, 64)
	if err != nil || !strings.Contains(r.body, fmt.Sprint(`"index":`, index)) {
		t.Fatalf("header %d and body %s differ: %v", index, r.body, err)
	}
	return index
}

// hearsOf checks that change makes all who wait for web hear that it has these instances.
func (n *liveNode) hearsOf(t *testing.T, first, second bool, change func()) {
	t.Helper()
	testkit.Until(t, "earlier clients hold nothing", func() bool { return n.Stats().Waiters == 0 && n.Grants() == 0 })
	all, web, db := n.openAll(t, "Accept: */*"), n.indexOf(t, "web"), n.indexOf(t, "db")
	change()
	check := func(name, text string) {
		t.Helper()
		if strings.Contains(text, "web-0") != first || strings.Contains(text, "web-1") != second {
			t.Errorf("%s: %s, want the first instance: %t, the second: %t", name, text, first, second)
		}
	}
	for _, f := range all.watches[:2] {
		check("watch", f.expect("reset", "upsert web").data)
	}
	for all.watches[2].next().kind != "reset" {
	}
	for name, w := range all.blocked {
		if strings.Contains(name, "/web") || strings.Contains(name, "catalog") {
			r, err := w.read()
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if strings.Contains(name, "/web") {
				check(name, r.body)
			}
		}
		_ = w.Close()
	}
	for _, f := range all.watches {
		_ = f.Close()
	}
	if now := n.indexOf(t, "web"); now <= web || n.indexOf(t, "db") != db {
		t.Errorf("the index of web went from %d to %d, and that of db from %d to %d", web, now, db, n.indexOf(t, "db"))
	}
}

func TestAChangeOfFiltersReachesAllWhoWait(t *testing.T) {
	t.Parallel()
	n, set := openFiltered(t)
	n.hearsOf(t, true, false, func() { set(forWeb(zoneFilter{"a", 1})) })
	n.hearsOf(t, false, true, func() { set(forWeb(zoneFilter{"b", 2})) })
	n.hearsOf(t, true, true, func() { set() })
	before := n.indexOf(t, "web")
	if n.engine.set("web", "c"); n.indexOf(t, "web") <= before {
		t.Error("the index did not rise with the next change of the service")
	}
}

func TestAChangeOfZonesReachesAllWhoWaitBehindAFilter(t *testing.T) {
	t.Parallel()
	n, _ := openFiltered(t, forWeb(zoneFilter{}))
	n.hearsOf(t, false, true, func() {
		n.options.Zones = map[string][]string{"b": {"127.0.0.0/8"}}
		n.reload(t)
	})
}

func TestAWatchResumesOnlyUnderTheSameFilters(t *testing.T) {
	t.Parallel()
	n, set := openFiltered(t, forWeb(zoneFilter{"a", 1}))
	const watch = "/v1/watch?service=web&service=db"
	last, before := follow(t, n.Addr(), watch).expect("reset", "upsert web", "upsert db", "synced"), n.indexOf(t, "web")
	if set(forWeb(zoneFilter{"a", 1})); n.indexOf(t, "web") != before {
		t.Error("a reload of the same filter has changed the index")
	}
	n.engine.set("db", "c")
	last = follow(t, n.Addr(), watch, "Last-Event-ID: "+last.id).expect("upsert db")
	set(forWeb(zoneFilter{"b", 2}))
	follow(t, n.Addr(), watch, "Last-Event-ID: "+last.id).expect("reset", "upsert web")
}

func TestRecordsFromBeforeTheStartGetANewIndexBehindAFilter(t *testing.T) {
	t.Parallel()
	n, _ := openFiltered(t, forWeb(zoneFilter{"a", 1}))
	if web, db := n.indexOf(t, "web"), n.indexOf(t, "db"); web <= db {
		t.Errorf("web has the index %d, want one above that of db, %d, which was stored later", web, db)
	}
}
