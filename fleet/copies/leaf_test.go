package copies_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
)

func TestAgesAddUpAndNoLeafStartsATTL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := member(t, nil, polled("r", fake("web")))
		site := leafOf(m)
		leaf := leafOf(site)
		m.says("a", "web")
		fetched := time.Now()
		pass(20 * time.Second)
		a := leaf.says("a", "web")
		if age := time.Since(fetched); a.Age < age || a.Age > age+4*oneWay || a.Age+a.TTL != 30*time.Second {
			t.Errorf("age %s and TTL %s, %s after the fetch", a.Age, a.TTL, age)
		}
		if held, _, _ := leaf.Held(a.Record.Key, nil); held.Carried != 20*time.Second+2*oneWay {
			t.Errorf("other clocks have measured %s of the age", held.Carried)
		}
		site.line.Close()
		pass(11 * time.Second)
		if a := leaf.says("a stale", "web"); a.Age < time.Since(fetched) {
			t.Errorf("age %s, %s after the fetch", a.Age, time.Since(fetched))
		}
		leaf.says("registry failed", "other")
	})
}

func TestStaleStaysStaleAndErrorsHaveNoWordsOfTheRegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fake("web")
		m := member(t, nil, polled("r", f))
		m.says("a", "web")
		f.SetError(errors.New("dial 10.9.9.9: refused"))
		pass(time.Minute)
		leaf := leafOf(m)
		if a := leaf.says("a stale", "web"); a.Age < time.Minute {
			t.Errorf("age %s", a.Age)
		}
		leaf.says("registry failed", "other")
		leaf.says("answer too old", "web", maxAge(time.Second))
		if strings.Contains(leaf.frames.got(), "10.9.9.9") {
			t.Error("the leaf was told the address of the registry")
		}
		before := leaf.frames.up.Load()
		for range 1000 {
			leaf.says("a stale", "web")
			pass(10 * time.Millisecond)
		}
		if asked := leaf.frames.up.Load() - before; asked > 30 {
			t.Errorf("%d questions in 10 s of an outage", asked)
		}
		f.SetError(nil)
		pass(time.Minute)
		leaf.says("a", "web")
		leaf.says("not found", "other")
	})
}

func TestAnUnsyncedParentIsNotTakenForAFailingRegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fake("web")
		site := leafOf(member(t, nil, polled("r", f)))
		site.unsynced.Store(true)
		leaf := leafOf(site)
		last := leafOf(leaf)
		const reasons = registry.DetailUnsynced | registry.DetailSIE
		for range 200 {
			for _, n := range []*node{leaf, last} {
				a := n.says("a stale", "web")
				if _, faults := n.Ready(); a.Details&reasons != registry.DetailUnsynced || len(faults) > 0 {
					t.Fatalf("details %v, faults %q", a.Details, faults)
				}
			}
			pass(400 * time.Millisecond)
		}
		leaf.line.Close()
		pass(10 * time.Second)
		if a := leaf.says("a stale", "web"); a.Details&registry.DetailSIE == 0 {
			t.Errorf("without a parent: details %v", a.Details)
		}
		site.unsynced.Store(false)
		leaf.connect(site)
		pass(time.Minute)
		if a := last.says("a", "web"); a.Details&reasons != 0 {
			t.Errorf("with a synced parent: details %v", a.Details)
		}
	})
}

func TestAPushEndsTheFaultOfALeafWhoseQuestionsHaveAllFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fake("web")
		m := member(t, nil, polled("r", f))
		m.says("a", "web")
		f.SetError(errors.New("refused"))
		leaf := leafOf(m)
		leaf.says("registry failed", "other")
		if _, faults := leaf.Ready(); len(faults) != 1 || !strings.Contains(faults[0].Text, "the parent") {
			t.Errorf("before the push: %q", faults)
		}
		a, _, _ := m.Held(registry.Key{Registry: "r", Name: "web"}, nil)
		leaf.Pushed(a)
		if _, faults := leaf.Ready(); len(faults) > 0 {
			t.Errorf("after the push: %q", faults)
		}
	})
}

func TestANewConnectionEndsTheFaultOfALeafThatHadNoParent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := member(t, nil, polled("r", fake("web")))
		leaf := leafOf(m)
		leaf.line.Close()
		leaf.says("registry failed", "web")
		pass(time.Hour)
		if _, faults := leaf.Ready(); len(faults) != 1 {
			t.Errorf("without a parent: %q", faults)
		}
		leaf.connect(m)
		if _, faults := leaf.Ready(); len(faults) > 0 {
			t.Errorf("with a parent: %q", faults)
		}
	})
}

func TestMaxAgeAndRefreshReachTheRegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fake("web")
		leaf := leafOf(leafOf(member(t, nil, polled("r", f))))
		leaf.says("a", "web")
		f.SetDelay(300 * time.Millisecond)
		f.Put("web", instance("b"))
		pass(2 * time.Second)
		leaf.says("a", "web", maxAge(3*time.Second))
		leaf.says("b", "web", maxAge(0))
		f.Put("web", instance("c"))
		report, err := leaf.Refresh(context.Background(), []registry.Selector{{Key: registry.Key{Name: "web"}}})
		if err != nil || len(report.Services) != 1 || report.Services[0].Result == "failed" {
			t.Fatalf("%+v, %v", report, err)
		}
		leaf.says("c", "web", onlyCached)
	})
}

func TestTheTimeOnTheLinkCountsForMaxAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fake("web")
		m := member(t, nil, polled("r", f))
		leaf := leafOf(m)
		m.says("a", "web")
		pass(time.Second - oneWay/2)
		if a := leaf.says("a", "web", maxAge(time.Second)); a.Age > time.Second {
			t.Errorf("what was young enough on the parent has the age %s", a.Age)
		}
		for _, name := range []string{"web", "absent"} {
			if a, err := leaf.ask(name, maxAge(oneWay)); !errors.Is(err, registry.ErrTooOld) {
				t.Errorf("%s with less than the round trip: age %s, %v", name, a.Age, err)
			}
		}
		leaf.says("a", "web", maxAge(0))
	})
}

func TestALeafWithoutAParentKnowsOfNoAbsence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leaf := orphan(t)
		if _, err := leaf.ask("web"); !errors.Is(err, registry.ErrNotReady) {
			t.Errorf("lookup: %v", err)
		}
		if _, err := leaf.Names(context.Background(), &registry.NamesQuery{Limit: 1}); !errors.Is(err, registry.ErrNotReady) {
			t.Errorf("list: %v", err)
		}
		if _, err := leaf.Write(context.Background(), &registry.WriteQuery{}); !errors.Is(err, registry.ErrReadOnly) {
			t.Errorf("write: %v", err)
		}
	})
}

func TestACopyOfAParentThatLacksAnInvalidationIsNotFresh(t *testing.T) {
	for mode, want := range map[registry.Mode]string{registry.ModeVerify: "a stale", registry.ModeHard: "registry failed"} {
		synctest.Test(t, func(t *testing.T) {
			f := fake("web")
			m := member(t, nil, polled("r", f))
			leaf := leafOf(m)
			leaf.says("a", "web")
			f.Put("web", instance("b"))
			leaf.lacksFrom.Store(leaf.invalidate(mode, "web"))
			leaf.says(want, "web")

			pass(2 * time.Second)
			time.AfterFunc(100*time.Millisecond, func() {
				m.invalidate(mode, "web")
				leaf.lacksFrom.Store(0)
			})
			pass(5 * time.Second)
			leaf.says("b", "web")
		})
	}
}

func TestALookupWaitsUntilTheParentHasTheLeafsInvalidation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fake("web")
		m := member(t, nil, polled("r", f))
		leaf := leafOf(m)
		leaf.says("a", "web")
		f.Put("web", instance("b"))
		leaf.lacksFrom.Store(leaf.invalidate(registry.ModeVerify, "web"))
		time.AfterFunc(5*oneWay/2, func() { m.invalidate(registry.ModeVerify, "web"); leaf.lacksFrom.Store(0) })
		leaf.says("b", "web")
	})
}

func TestAnotherParentDoesNotTakeALeafBackInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fake("web")
		behind, ahead := member(t, nil, polled("r", f)), member(t, nil, polled("r", f))
		behind.says("a", "web")
		pass(10 * time.Second)
		f.Put("web", instance("b"))
		leaf := leafOf(ahead)
		leaf.says("b", "web")
		f.SetError(io.EOF) // so the parent stays behind
		leaf.connect(behind)
		for range 60 {
			if a, err := leaf.ask("web"); err != nil || a.Record.Instances[0].ID != "b" {
				t.Fatalf("%+v, %v", a.Record, err)
			}
			pass(time.Second)
		}
		f.SetError(nil)
		pass(2 * time.Minute)
		leaf.says("b", "web")
	})
}

func TestAParentWithAnOlderAnswerAsksTheRegistryAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fake("web")
		long := func(o *cache.Options) { o.TTL = time.Hour }
		behind, ahead := member(t, long, polled("r", f)), member(t, long, polled("r", f))
		behind.says("a", "web")
		pass(10 * time.Second)
		f.Put("web", instance("b"))
		leaf := leafOf(ahead)
		leaf.says("b", "web")
		leaf.connect(behind)
		for range 30 {
			pass(time.Second)
			if a, err := leaf.ask("web"); err != nil || a.Stale || a.Record.Instances[0].ID != "b" {
				t.Fatalf("stale: %t, %+v, %v", a.Stale, a.Record, err)
			}
		}
	})
}

func TestALeafFollowsReloadsAndOtherParents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second := fake("web"), fake()
		second.Put("web", instance("b"))
		m := member(t, nil, polled("one", first))
		site := leafOf(m)
		leaf := leafOf(site)
		leaf.says("a", "web")
		if err := m.reload(func(o *cache.Options) { o.TTL = 7 * time.Second }, polled("two", second), polled("one", first)); err != nil {
			t.Fatal(err)
		}
		pass(time.Second)
		if a := leaf.says("b", "web"); a.Age+a.TTL != 7*time.Second {
			t.Errorf("age %s and TTL %s", a.Age, a.TTL)
		}

		moved := polled("two", fake("web"))
		moved.Identity = "elsewhere"
		site.connect(member(t, nil, moved))
		pass(time.Second)
		leaf.says("a", "web")
		if _, err := leaf.ask("web", func(q *registry.Query) { q.Registry = "one" }); !errors.Is(err, registry.ErrNoRegistry) {
			t.Errorf("a registry that only the old parent has: %v", err)
		}
	})
}

func TestAMergeIsPartialWhileAPartIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		one, two := fake("web"), fake()
		two.Put("web", instance("b"))
		two.SetError(errors.New("down"))
		leaf := leafOf(member(t, nil, cache.Registry{Name: "all", Kind: registry.KindService, Of: []string{"one", "two"}},
			polled("one", one), polled("two", two)), "all")
		if a := leaf.says("one/a", "web"); a.Details&registry.DetailPartial == 0 {
			t.Error("the answer is not called partial")
		}
		two.SetError(nil)
		pass(time.Minute)
		leaf.says("one/a two/b", "web")
	})
}

func TestWhatMustNotBeStoredIsNotStoredOnALeaf(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fake()
		wishes := registry.NoWishes
		wishes.NoStore = true
		f.PutRecord(&registry.Record{Key: registry.Key{Name: "web"}, Instances: []registry.Instance{instance("a")}, Wishes: wishes})
		leaf := leafOf(member(t, nil, polled("r", f)))
		leaf.says("a", "web")
		leaf.says("a", "web")
		leaf.says("not cached", "web", onlyCached)
		if f.Calls("web") != 2 {
			t.Errorf("%d calls for two lookups", f.Calls("web"))
		}
	})
}

func TestAnAnswerThatAnInvalidationOvertakesHoldsUpNoLookup(t *testing.T) {
	for _, mode := range []registry.Mode{registry.ModeVerify, registry.ModeHard} {
		synctest.Test(t, func(t *testing.T) {
			f := fake("web")
			m := member(t, nil, polled("r", f))
			leaf := leafOf(m)
			leaf.says("a", "web")
			go leaf.ask("web", maxAge(0))
			pass(3 * oneWay / 2)
			f.Put("web", instance("b"))
			m.invalidate(mode, "web")
			leaf.lacksFrom.Store(leaf.invalidate(mode, "web"))
			pass(oneWay)
			leaf.lacksFrom.Store(0)
			leaf.says("b", "web")
		})
	}
}
