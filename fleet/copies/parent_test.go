package copies_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/fleet/copies"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestChangesArePushedToTheLeavesThatHoldTheName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fake("web", "db")
		f.Caps.WatchList = false // if the list tells of the removal first, the leaves may have to ask
		m := member(t, nil, watched("r", f))
		leaf, other := leafOf(leafOf(m)), leafOf(m)
		leaf.says("a", "web")
		leaf.says("not found", "new")
		other.says("a", "db")
		pass(time.Second)
		before := leaf.frames.up.Load()
		f.Put("web", instance("b"))
		pass(2 * oneWay)
		leaf.says("b", "web", onlyCached)
		f.Remove("web")
		pass(2 * oneWay)
		leaf.says("not found", "web", onlyCached)
		if asked := leaf.frames.up.Load() - before; asked > 0 || strings.Contains(other.frames.got(), "web") {
			t.Errorf("the leaf has asked %d times, and the other one has got %q", asked, other.frames.got())
		}
		f.Put("new", instance("c"))
		pass(2 * oneWay)
		leaf.says("c", "new")
	})
}

func TestLeavesCauseNoMoreCallsAndRenewInBatches(t *testing.T) {
	names := numbered(100)
	// use looks up all names every 10 s for two minutes.
	use := func(nodes ...*node) {
		for range 12 {
			for _, n := range nodes {
				var lookups sync.WaitGroup
				for _, name := range names {
					lookups.Go(func() {
						if a, err := n.ask(name); err != nil || a.Stale {
							n.t.Errorf("%s: stale %v, %v", name, a.Stale, err)
						}
					})
				}
				lookups.Wait()
			}
			pass(10 * time.Second)
		}
	}
	for _, registryOf := range []func(string, *registrytest.Fake) cache.Registry{polled, watched} {
		var alone int
		synctest.Test(t, func(t *testing.T) {
			f := fake(names...)
			use(member(t, nil, registryOf("r", f)))
			alone = f.Calls("")
		})
		synctest.Test(t, func(t *testing.T) {
			f := fake(names...)
			site := leafOf(member(t, nil, registryOf("r", f)))
			leaf := leafOf(site)
			use(leaf, leafOf(site))
			if f.Calls("") > alone {
				t.Errorf("%d calls with leaves, %d without", f.Calls(""), alone)
			}
			if renewals := int(leaf.frames.up.Load()) - len(names); renewals > 20 {
				t.Errorf("%d frames to renew %d names four times", renewals, len(names))
			}
		})
	}
}

func TestListsComeFromTheParentAndFollowItsWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fake("db", "web")
		site := leafOf(member(t, nil, watched("r", f)))
		leaf := leafOf(site)
		leaf.loadList()
		first := leaf.lists("db web")
		waiting := leaf.Subscribe(registry.Subscribe{Lists: true})
		defer waiting.Close()
		f.Put("new", instance("a"))
		<-waiting.Wake()
		if page := leaf.lists("db new web"); page.Index <= first.Index || !page.Complete {
			t.Errorf("%+v after %+v", page, first)
		}
		for range 10 {
			pass(10 * time.Second)
			leaf.lists("db new web")
		}
		if f.Lists() > 0 {
			t.Errorf("%d calls for a list that is watched", f.Lists())
		}
		site.line.Close()
		pass(time.Minute)
		if page := leaf.lists("db new web stale"); page.Age < time.Minute {
			t.Errorf("age %s", page.Age)
		}
	})
}

func TestALeafGetsNothingThatItsTokenMayNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fake("team/web", "team/db", "secret")
		named := watched("r", f)
		named.Services = []string{"team/*", "secret"}
		m := member(t, nil, named, polled("hidden", fake("team/web")))
		site := leafOf(m, "r/team/*")
		leaf := leafOf(site)
		leaf.says("a", "team/web")
		leaf.says("a", "team/db")
		leaf.says("not found", "secret")
		leaf.loadList()
		leaf.lists("team/db team/web")
		m.says("a", "secret")
		f.Put("secret", instance("b"))
		pass(time.Second)
		if got := site.frames.got(); strings.Contains(got, "secret") || strings.Contains(got, "hidden") {
			t.Errorf("the leaf has got %q", got)
		}

		shape := m.Bequeath(nil)[0].Shape
		for _, key := range []registry.Key{{Registry: "r", Name: "secret"}, {Registry: "hidden", Name: "team/web"}, {Registry: "hidden"}} {
			if a, err := site.Ask(context.Background(), ask.Question{Key: key, Shape: shape, Timeout: time.Second}); err != nil || a.Failure == nil {
				t.Errorf("a leaf that asks for %s anyway gets %+v, %v", key, a, err)
			}
		}

		site.connect(m, "r/team/web")
		leaf.says("not found", "team/db")
		leaf.lists("team/web")
	})
}

func TestALeafShowsNoNameThatItsRulesHaveLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := member(t, nil, polled("r", fake("web", "secret")), polled("hidden", fake("other")))
		leaf := leafOf(m)
		to := registry.Subscribe{Prefix: new("")}
		before := leaf.Notices(to)
		_, to.Resume, _ = before.Take(nil)
		before.Close()
		leaf.invalidate(registry.ModeSoft, "secret")
		if report, err := leaf.Refresh(t.Context(), []registry.Selector{{All: true}}); err != nil || len(report.Services) != 3 {
			t.Fatalf("%+v, %v", report, err)
		}
		leaf.connect(m, "r/web")
		after := leaf.Notices(to)
		defer after.Close()
		told, _, _ := after.Take(nil)
		report, _ := leaf.Report()
		rows, _ := leaf.Entries(registry.EntriesQuery{})
		if shown := fmt.Sprint(told, report, rows); len(report.Services) != 1 || strings.Contains(shown, "secret") || strings.Contains(shown, "hidden") {
			t.Error(shown)
		}
	})
}

func TestALimitedLeafBelowASiteLearnsNoOtherPatterns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		named, keys := polled("r", fake("team/web")), polled("kv", fake())
		named.Services = []string{"team/*", "secret", "secrets/*"}
		keys.Kind, keys.Services = registry.KindKeys, []string{"app/...", "secret/..."}
		m := member(t, nil, named, keys)
		for _, parent := range []*node{m, leafOf(m), leafOf(m, "r/te*", "r/secret*", "kv")} {
			leaf := leafOf(parent, "r/team/w*", "kv/app/*")
			leaf.says("a", "team/web")
			if got := leaf.frames.got(); strings.Contains(got, "secret") || !leaf.Hands(registry.Key{Registry: "kv", Name: "app/..."}, appKeys) {
				t.Errorf("the leaf has got %q", got)
			}
		}
	})
}

var appKeys, _ = registry.ParseReads([]string{"kv/app/*"})

func TestALeafHearsOnlyOfPrefixesThatOverlapItsRulesInSomeSpelling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := member(t, nil, cache.Inherited{Name: "r", Type: "fake", Kind: registry.KindService, FoldCase: true}.Registry())
		reads, _ := registry.ParseReads([]string{"r/pub-*"})
		for prefix, want := range map[string]bool{"pub-a": true, "PUB-A": true, "P": true, "secret-": false} {
			if _, got := m.Visible(registry.Selector{Prefix: prefix}, reads); got != want {
				t.Errorf("%s: %v", prefix, got)
			}
		}
	})
}

func TestAnInvalidationOfAMergeReachesALeafThatKnowsOnlyItsPart(t *testing.T) {
	key := registry.Key{Registry: "both", Name: "web"}
	for _, s := range []registry.Selector{{Key: key}, {Key: registry.Key{Registry: "both"}, Prefix: "we"}} {
		synctest.Test(t, func(t *testing.T) {
			m := member(t, nil, cache.Registry{Name: "both", Kind: registry.KindService, Of: []string{"one", "two"}},
				polled("one", fake("web")), polled("two", fake()))
			inPart := func(q *registry.Query) { q.Registry = "one" }
			leaf := leafOf(m, "one/web*")
			leaf.says("a", "web", inPart)
			reads, _ := registry.ParseReads([]string{"one/web*"})
			shown, ok := m.Visible(s, reads)
			if !ok || shown.Key.Registry == "both" {
				t.Fatalf("%+v is shown as %+v, %v", s, shown, ok)
			}
			leaf.line.Close()
			leaf.Apply(&registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{shown}})
			leaf.says("not cached", "web", inPart, onlyCached)
		})
	}
}

func TestOnlyWholePrefixesOfKeysGoToALeaf(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		keys := polled("kv", fake())
		keys.Kind, keys.Services = registry.KindKeys, []string{"app/...", "root/..."}
		m := member(t, nil, keys)
		for rule, want := range map[string]bool{"kv": true, "kv/app/*": true, "kv/app/web/*": false, "kv/app/x": false, "*": false} {
			reads, _ := registry.ParseReads([]string{rule})
			if got := m.Hands(registry.Key{Registry: "kv", Name: "app/..."}, reads); got != want {
				t.Errorf("%s: %v", rule, got)
			}
			for _, s := range []registry.Selector{{Key: registry.Key{Registry: "kv", Name: "app/..."}}, {Key: registry.Key{Registry: "kv"}, Prefix: "app/"}} {
				if shown, hears := m.Visible(s, reads); want && !hears || rule == "*" && hears {
					t.Errorf("%s: of %+v, the leaf hears %+v: %v", rule, s, shown, hears)
				}
			}
		}
	})
}

func TestLongRecordsAndManyQuestionsArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		names := numbered(copies.Window + 50)
		f := fake(names...)
		long := []byte(`"` + strings.Repeat("x", 300<<10) + `"`)
		f.PutRecord(&registry.Record{Key: registry.Key{Name: "long"}, Instances: []registry.Instance{instance("a")}, Document: long, Wishes: registry.NoWishes})
		f.SetDelay(time.Second)
		leaf := leafOf(member(t, nil, polled("r", f)))
		var lookups sync.WaitGroup
		for _, name := range names {
			lookups.Go(func() {
				if _, err := leaf.ask(name); err != nil {
					t.Error(err)
				}
			})
		}
		if a := leaf.says("a", "long"); string(a.Record.Document) != string(long) {
			t.Errorf("%d bytes of %d", len(a.Record.Document), len(long))
		}
		lookups.Wait()
		before := len(leaf.frames.got())
		if leaf.says("a", "long", maxAge(0)); len(leaf.frames.got())-before > 200 {
			t.Error("a record that has not changed was sent again")
		}
	})
}

func TestALeafThatAsksTooMuchAtOnceIsDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fake()
		defer f.Hold()()
		m := member(t, nil, polled("r", f))
		leaf := leafOf(m)
		for _, name := range numbered(copies.Window + 1) {
			leaf.line.AtLeaf.Send(copies.QuestionFrame(ask.Question{Key: registry.Key{Registry: "r", Name: name}, Shape: m.Bequeath(nil)[0].Shape, Timeout: time.Minute}))
		}
		pass(3 * oneWay)
		if err := context.Cause(leaf.line.AtParent.Context()); !errors.Is(err, copies.ErrTooMany) {
			t.Errorf("the connection: %v", err)
		}
	})
}
