package copies_test

import (
	"fmt"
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
		"all":                  {func(r *cache.Registry) { r.WarmAll = true }, nil, "api-1 api-2 db web"},
		"names and patterns":   {func(r *cache.Registry) { r.Warm = []string{"api-*", "web"} }, nil, "api-1 api-2 web"},
		"few":                  {func(r *cache.Registry) { r.WarmUpTo = 4 }, nil, "api-1 api-2 db web"},
		"too many":             {func(r *cache.Registry) { r.WarmUpTo = 3 }, nil, ""},
		"too many, few to see": {func(r *cache.Registry) { r.WarmUpTo = 3 }, []string{"r/db"}, ""},
		"within the rules":     {func(r *cache.Registry) { r.Warm = []string{"api-*", "db", "web"} }, []string{"r/web"}, "web"},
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

func TestALeafStopsKeepingARegistryThatHasOutgrownItsParent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fake("a-1", "b-1")
		r := watched("r", f)
		r.WarmUpTo = 2
		leaf := leafOf(member(t, nil, r), "r/a-*")
		pass(time.Second)
		f.Put("b-2", instance("a"))
		pass(time.Minute)
		f.Put("a-2", instance("a"))
		pass(time.Minute)
		leaf.holds("a-1", "a-1", "a-2")
	})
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
				var all []*node
				for range leaves {
					all = append(all, orphan(t))
				}
				for _, leaf := range all {
					leaf.dial(m)
				}
				pass(70 * time.Second)
				n = f.Calls("") + f.Lists()
				for _, leaf := range all {
					leaf.holds(strings.Join(names, " "), names...)
				}
			})
			return n
		}
		if one, many := calls(1), calls(50); many > one {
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
