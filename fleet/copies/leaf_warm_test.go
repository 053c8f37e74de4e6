package copies_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func warmAll(r cache.Registry) cache.Registry {
	r.WarmAll = true
	return r
}

func farLeafOf(parent *node, delay time.Duration) *node {
	n := (&node{t: parent.t, delay: delay}).asLeaf()
	n.connect(parent)
	return n
}

// holds checks which of the names the node has in memory.
func (n *node) holds(want string, names ...string) {
	n.t.Helper()
	var got []string
	for _, name := range names {
		if _, err := n.ask(name, onlyCached); err == nil {
			got = append(got, name)
		}
	}
	if strings.Join(got, " ") != want {
		n.t.Fatalf("it holds %q, want %q", got, want)
	}
}

func TestALeafKeepsWhatItsParentKeepsWarm(t *testing.T) {
	names := []string{"api-1", "api-2", "db", "web"}
	for form, c := range map[string]struct {
		set   func(*cache.Registry)
		rules []string
		want  string
	}{
		"all":                {func(r *cache.Registry) { r.WarmAll = true }, nil, "api-1 api-2 db web"},
		"names and patterns": {func(r *cache.Registry) { r.Warm = []string{"api-*", "web"} }, nil, "api-1 api-2 web"},
		"spare copies":       {func(r *cache.Registry) { r.WarmUpTo = 4 }, nil, "api-1 api-2 db web"},
		"within the rules":   {func(r *cache.Registry) { r.Warm = []string{"api-*", "db", "web"} }, []string{"r/web"}, "web"},
	} {
		t.Run(form, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := polled("r", fake(names...))
				c.set(&r)
				site := leafOf(member(t, nil, r), c.rules...)
				leaf := leafOf(site)
				pass(time.Second)
				leaf.line.Close()
				leaf.holds(c.want, names...)
				if got := site.frames.got(); c.rules != nil && strings.Contains(got, "api-") {
					t.Errorf("the leaf has learned a name that it may not read: %q", got)
				}
			})
		})
	}
}

func TestALeafKeepsThePartsOfAWarmMergeAndFollowsReloads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := polled("a", fake("web")), polled("b", fake("db"))
		merge := cache.Registry{Name: "m", Type: "merge", Kind: registry.KindService, Of: []string{"a", "b"}}
		m := member(t, nil, a, b, merge)
		leaf := leafOf(leafOf(m))
		pass(time.Second)
		leaf.holds("", "db", "web")
		a.KeepSource, b.KeepSource = true, true
		if err := m.reload(nil, a, b, warmAll(merge)); err != nil {
			t.Fatal(err)
		}
		pass(time.Second)
		leaf.line.Close()
		leaf.holds("db web", "db", "web")
		leaf.lists("db web")
	})
}

func TestLeavesGetTheSpareCopiesAtNoCostToTheRegistry(t *testing.T) {
	for _, registryOf := range []func(string, *registrytest.Fake) cache.Registry{polled, watched} {
		synctest.Test(t, func(t *testing.T) {
			names := numbered(60)
			f := fake(names...)
			f.Caps.WatchAll = false
			r := registryOf("r", f)
			r.WarmUpTo, r.WarmRate = 10, 0.1
			m := member(t, nil, r)
			pass(time.Second)
			leaf := leafOf(leafOf(m))
			pass(20 * time.Minute)
			if _, degraded := leaf.Ready(); f.Calls("") > 150 || len(degraded) > 0 || leaf.Registries()[0].Failures > 0 {
				t.Errorf("%d calls; the leaf has %+v, degraded: %q", f.Calls(""), leaf.Registries()[0], degraded)
			}
			f.Put("svc-7", instance("b"))
			pass(31 * time.Second)
			leaf.says("b", "svc-7")
			leaf.line.Close()
			leaf.holds(strings.Join(names, " "), names...)
		})
	}
}

func TestALeafHasTheNewestOfWhatItKeeps(t *testing.T) {
	for _, registryOf := range []func(string, *registrytest.Fake) cache.Registry{polled, watched} {
		synctest.Test(t, func(t *testing.T) {
			f := fake("db", "web")
			r := warmAll(registryOf("r", f))
			m, other := member(t, nil, r), member(t, nil, r)
			leaf := leafOf(m)
			has := func(want, name string) {
				t.Helper()
				if a, err := leaf.ask(name, onlyCached); err != nil || a.Record.Instances[0].ID != want {
					t.Fatalf("%s: got %+v (%v), want %s", name, a.Record, err, want)
				}
			}
			pass(time.Minute)
			f.Put("web", instance("b"))
			f.Put("new", instance("c"))
			pass(time.Minute)
			has("b", "web")
			has("c", "new")

			leaf.Apply(&registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{{All: true}}})
			pass(time.Second)
			has("a", "db")

			leaf.connect(other)
			pass(time.Second)
			f.Put("db", instance("d"))
			pass(time.Minute)
			has("d", "db")
		})
	}
}

func TestWarmNamesCostAFarLinkLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		names := numbered(100)
		f := fake(names...)
		site := farLeafOf(member(t, nil, warmAll(polled("r", f))), 300*time.Millisecond)
		pass(4 * time.Second)
		site.holds(strings.Join(names, " "), names...)
		if frames := site.frames.up.Load(); frames > 10 {
			t.Errorf("%d frames to ask for %d names", frames, len(names))
		}
		leaf := leafOf(site)
		pass(2 * time.Minute)
		before := len(site.frames.got())
		const idle = 12 * time.Minute
		pass(idle)
		if perName := (len(site.frames.got()) - before) / len(names); perName > 600 {
			t.Errorf("%d bytes for each name in %s", perName, idle)
		}
		if a := leaf.says("a", "svc-7"); a.Hit {
			t.Error("the name has not rested")
		}
		leaf.line.Close()
		for _, name := range names {
			if a, err := leaf.ask(name, onlyCached); err != nil || a.Age > 5*time.Minute {
				t.Fatalf("%s: %s old, %v", name, a.Age, err)
			}
		}
	})
}

func TestLeavesThatStartTogetherCauseNoMoreCallsThanOne(t *testing.T) {
	for _, registryOf := range []func(string, *registrytest.Fake) cache.Registry{polled, watched} {
		calls := func(leaves int) (n int) {
			synctest.Test(t, func(t *testing.T) {
				names := numbered(20)
				f := fake(names...)
				r := warmAll(registryOf("r", f))
				r.Rate = 5
				m := member(t, nil, r)
				before := 0
				if r.Watch { // the first load races with the watch, so its calls vary without any leaf
					pass(10 * time.Second)
					before = f.Calls("") + f.Lists()
				}
				var all []*node
				for range leaves {
					all = append(all, orphan(t))
				}
				for _, leaf := range all {
					leaf.dial(m)
				}
				pass(70 * time.Second)
				n = f.Calls("") + f.Lists() - before
				for _, leaf := range all {
					leaf.holds(strings.Join(names, " "), names...)
				}
			})
			return n
		}
		const leftOfStart = 20 // a watched member may fetch each name once more
		if one, many := calls(1), calls(50); many > max(one, leftOfStart) {
			t.Errorf("%d calls with 50 leaves, %d with one", many, one)
		}
	}
}

func TestTheFirstLoadSkipsANameThatALeafHasAskedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fake(append(numbered(40), "web")...)
		r := warmAll(polled("r", f))
		r.Rate = 5
		leafOf(member(t, nil, r), "r/web").says("a", "web")
		pass(15 * time.Second)
		if calls := f.Calls("web"); calls != 1 {
			t.Errorf("%d calls", calls)
		}
	})
}

func TestALeafThatIsTooSmallSaysSoAndRests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fake("used")
		for _, name := range numbered(100) {
			in := instance("a")
			in.ID = strings.Repeat("a", 20<<10)
			f.Put(name, in)
		}
		r := polled("r", f)
		m := member(t, nil, r)
		leaf := (&node{t: t, own: func(o *cache.Options) { o.Memory = 1 << 20 }}).asLeaf()
		leaf.connect(m)
		leaf.says("a", "used")
		r.Warm, r.KeepSource = []string{"svc-*"}, true
		if err := m.reload(nil, r); err != nil {
			t.Fatal(err)
		}
		pass(5 * time.Second)
		if _, degraded := leaf.Ready(); !strings.Contains(fmt.Sprint(degraded), "cache.memory has no room for") {
			t.Errorf("degraded: %q", degraded)
		}
		before := len(leaf.frames.got())
		pass(10 * time.Minute)
		if sent := len(leaf.frames.got()) - before; sent > 40<<10 {
			t.Errorf("%d further bytes", sent)
		}
		leaf.holds("used", "used")
	})
}

func TestAFarLeafsListProvesAbsencesWhileTheMembersDoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first := fake("db")
		site := farLeafOf(member(t, nil, warmAll(watched("a", first)), warmAll(watched("b", fake("web")))), time.Second)
		leaf := leafOf(site)
		pass(time.Minute)
		for i := range 100 {
			began := time.Now()
			if leaf.says("a", "web"); i > 3 && time.Since(began) > time.Second/10 {
				t.Fatalf("lookup %d has waited %s", i, time.Since(began))
			}
			pass(700 * time.Millisecond)
		}
		first.Put("web", instance("b"))
		pass(5 * time.Second)
		leaf.says("b", "web")

		leaf.says(registry.ErrNotFound.Error(), "new", onlyCached, func(q *registry.Query) { q.Registry = "a" })
		site.line.Stall(true)
		pass(6 * time.Second)
		if _, err := leaf.ask("other", func(q *registry.Query) { q.Registry = "a" }); errors.Is(err, registry.ErrNotFound) {
			t.Error("a list that nobody has confirmed proves an absence")
		}
	})
}

// lookUpAll looks up the names in pages, as a request for all services does, and returns the stale ones.
func (n *node) lookUpAll(names []string) (stale []string) {
	n.t.Helper()
	began := time.Now()
	for page := range slices.Chunk(names, 100) {
		var keys []registry.Key
		for _, name := range page {
			keys = append(keys, registry.Key{Registry: "r", Name: name})
		}
		ctx := n.PrepareBatch(context.Background(), keys, began, 5*time.Second)
		for _, name := range page {
			a, err := n.Lookup(ctx, &registry.Query{Registry: "r", Name: name, MaxAge: -1, Timeout: 5 * time.Second, Aside: true})
			if err != nil {
				n.t.Fatal(err)
			}
			if a.Stale {
				stale = append(stale, name)
			}
		}
	}
	if took := time.Since(began); took > 5*time.Second {
		n.t.Errorf("it has taken %s", took)
	}
	return stale
}

func TestAFarLeafHasItsWarmNamesConfirmedInRuns(t *testing.T) {
	for _, registryOf := range []func(string, *registrytest.Fake) cache.Registry{polled, watched} {
		synctest.Test(t, func(t *testing.T) {
			names := numbered(300)
			f := fake(names...)
			m := member(t, nil, warmAll(registryOf("r", f)))
			site := farLeafOf(m, time.Second)
			leaf := leafOf(site, "r/svc-1*", "r/svc-2*")
			readable := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name[4] != '1' && name[4] != '2' })
			pass(90 * time.Second)
			before := len(site.frames.got())
			if stale := leaf.lookUpAll(readable); len(stale) > 0 {
				t.Errorf("%d are stale", len(stale))
			}
			for _, name := range readable {
				here, there := leaf.says("a", name, onlyCached, func(q *registry.Query) { q.Aside = true }), m.says("a", name, onlyCached)
				if here.TTL > there.TTL {
					t.Fatalf("%s is fresh for %s, but for %s on the member", name, here.TTL, there.TTL)
				}
			}
			if sent := len(site.frames.got()) - before; sent > 1000 {
				t.Errorf("%d bytes", sent)
			}

			pass(3 * time.Minute)
			site.line.Stall(true)
			pass(40 * time.Second)
			if stale := site.lookUpAll(names); len(stale) != len(names) {
				t.Errorf("only %d are stale without a parent", len(stale))
			}
		})
	}
}

func TestARunConfirmsNoNameThatTheParentDoubts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		names := numbered(300)
		f := fake(names...)
		m := member(t, nil, warmAll(polled("r", f)))
		leaf := farLeafOf(m, time.Second)
		pass(90 * time.Second)
		f.Put("svc-7", instance("b"))
		m.invalidate(registry.ModeHard, "svc-7") // the leaf does not hear of it
		if stale := leaf.lookUpAll(names); len(stale) > 0 {
			t.Errorf("%d are stale", len(stale))
		}
		leaf.says("b", "svc-7", onlyCached)

		pass(time.Minute)
		leaf.lookUpAll(names)
		before := len(leaf.frames.got())
		pass(time.Minute)
		if sent := len(leaf.frames.got()) - before; sent > 2000 {
			t.Errorf("%d bytes of renewals after a batch revalidation", sent)
		}
	})
}

func TestAFarLeafWarmsManyNamesAtOnceAndSaysHowFarItIs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := member(t, nil, warmAll(watched("r", fake(numbered(700)...))))
		pass(time.Minute)
		leaf := farLeafOf(m, time.Second)
		pass(5 * time.Second)
		if w := leaf.Registries()[0].Warming; w == nil || w.Names != 700 || w.Done != leaf.Registries()[0].Services {
			t.Errorf("warming: %+v", w)
		}
		pass(14 * time.Second)
		if s := leaf.Registries()[0]; s.Warming != nil || s.Services != 700 {
			t.Errorf("%d names, warming: %+v", s.Services, s.Warming)
		}
	})
}

func TestALeafAsksSlowlyForWhatItsParentHasYetToLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		names := numbered(1500)
		r := polled("r", fake(names...))
		r.WarmUpTo, r.WarmRate = 10, 5
		m := member(t, nil, r)
		pass(time.Second)
		leaf := leafOf(m)
		pass(5 * time.Second)
		first := leaf.Registries()[0].Calls
		pass(time.Minute)
		if n := leaf.Registries()[0].Calls - first; n > 600+300+50 {
			t.Errorf("%d questions in a minute, want at most ten a second and one for each new copy", n)
		}
		pass(10 * time.Minute)
		leaf.line.Close()
		leaf.holds(strings.Join(names, " "), names...)
	})
}

func TestALeafDatesTheRegistrysLastAnswerAndNotItsParents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fake("web")
		leaf := leafOf(member(t, nil, polled("r", f)))
		leaf.says("a", "web")
		died := time.Now()
		f.SetError(errors.New("down"))
		for range 20 {
			pass(10 * time.Second)
			if _, err := leaf.ask("web"); err != nil {
				t.Fatal(err)
			}
		}
		if ok := leaf.Registries()[0].LastOK; ok == nil || ok.After(died.Add(time.Second)) {
			t.Errorf("the last answer was at %v, and the outage began at %v", ok, died)
		}
	})
}

func TestALeafReportsAnOutageThatHasOutlastedItsCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fake("web")
		leaf := leafOf(member(t, nil, polled("r", f)))
		leaf.says("a", "web")
		askFor := func(d time.Duration) (err error) {
			for range d / (5 * time.Second) {
				pass(5 * time.Second)
				_, err = leaf.ask("web")
			}
			return err
		}
		f.SetError(errors.New("down"))
		pass(25 * time.Hour)
		if err := askFor(2 * time.Minute); err == nil || len(leaf.Faults()) == 0 {
			t.Errorf("the lookup ends with %v, and the faults are %+v", err, leaf.Faults())
		}
		f.SetError(nil)
		if err := askFor(time.Minute); err != nil || len(leaf.Faults()) > 0 {
			t.Errorf("afterwards the lookup ends with %v, and the faults are %+v", err, leaf.Faults())
		}
	})
}

func TestLeavesEndWarmingDespiteAnUnreadableName(t *testing.T) {
	for form, set := range map[string]func(*cache.Registry){
		"all":           func(r *cache.Registry) { r.WarmAll = true },
		"spare copies":  func(r *cache.Registry) { r.WarmUpTo = 100 },
		"after a sweep": func(r *cache.Registry) { r.WarmUpTo, r.WarmRate = 1, 0.1 },
	} {
		t.Run(form, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, odd := fake("api", "db", "web"), instance("b")
				odd.Endpoints[0].Address = "a b"
				f.Put("odd", odd)
				r := polled("r", f)
				set(&r)
				m := member(t, nil, r)
				site := leafOf(m)
				leaf := leafOf(site)
				pass(10 * time.Minute)
				for name, n := range map[string]*node{"member": m, "site": site, "leaf": leaf} {
					if s := n.Registries()[0]; s.Services != 3 || s.Warming != nil {
						t.Errorf("the %s has %d names, and is warming: %+v", name, s.Services, s.Warming)
					}
				}
			})
		})
	}
}

func TestALeafIsWarmingWhileItsParentHasYetToFetchNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := polled("r", fake(numbered(60)...))
		r.WarmUpTo, r.WarmRate = 10, 0.01
		leaf := leafOf(leafOf(member(t, nil, r)))
		pass(10 * time.Minute)
		if s := leaf.Registries()[0]; s.Warming == nil {
			t.Errorf("warming has ended with %d names", s.Services)
		}
	})
}
