package cache_test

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

// heard returns the notices since the last call, in words.
func heard(n registry.Notices) string {
	notices, _, reset := n.Take(nil)
	var all []string
	if reset {
		all = append(all, "reset")
	}
	for _, n := range notices {
		s := n.Selector
		text := s.Key.Registry + "/" + s.Key.Name
		if s.Prefix != "" {
			text += s.Prefix + "*"
		}
		if s.Tag != "" {
			text += "#" + s.Tag
		}
		if n.Mode != registry.ModeNone {
			text += " " + n.Mode.String()
		}
		if n.Index != 0 {
			text += " indexed"
		}
		all = append(all, text)
	}
	return strings.Join(all, ", ")
}

func everything() registry.Subscribe {
	all := ""
	return registry.Subscribe{Prefix: &all}
}

func TestNoticesTellOfNamesThatTheNodeDoesNotHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		c := open(t, nil, watched("r", f))
		synctest.Wait()
		n := c.Notices(everything())
		defer n.Close()
		for _, step := range []struct {
			what string
			do   func()
			want string
		}{
			{"a change", func() { f.Put("web", instance("b")) }, "r/web"},
			{"a deletion", func() { f.Remove("web") }, "r/web"},
			{"a new name", func() { f.Put("api", instance("a")) }, "r/api"},
			{"an invalidation", func() { invalidate(t, c, registry.ModeHard, registry.Selector{Key: registry.Key{Name: "gone"}}) }, "/gone hard"},
			{"two tags", func() {
				invalidate(t, c, registry.ModeVerify, registry.Selector{Tag: "x"}, registry.Selector{Prefix: "ap"})
			}, "/#x verify, /ap* verify"},
			{"a lookup", func() { c.Lookup(t.Context(), query("api")) }, ""},
			{"a change of what is held", func() { f.Put("api", instance("b")) }, "r/api"},
		} {
			step.do()
			synctest.Wait()
			if got := heard(n); !strings.Contains(got, step.want) || (got == "") != (step.want == "") { // the list of names may tell of others, too
				t.Errorf("%s: heard %q, want %q", step.what, got, step.want)
			}
		}
	})
}

func TestNoticesTellOfANewNameThatIsKeptWarm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		r := watched("r", f)
		r.WarmAll = true
		c := open(t, nil, r)
		synctest.Wait()
		n := c.Notices(everything())
		defer n.Close()
		f.Put("new", instance("a"))
		synctest.Wait()
		if got := heard(n); !strings.Contains(got, "r/new") {
			t.Errorf("heard %q, want r/new", got)
		}
	})
}

func TestNoticesReachWhomTheyConcern(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := fill(registrytest.NewFake("a")), fill(registrytest.NewFake("b"))
		c := open(t, nil, unwatched("a", a), unwatched("b", b),
			cache.Registry{Name: "m", Type: "merge", Kind: registry.KindService, Of: []string{"a", "b"}})
		we, all := "we", ""
		for _, test := range []struct {
			to   registry.Subscribe
			want string
		}{
			{everything(), "a/web verify, b/db verify, m/web verify, /w* verify, /d* verify, /#x verify"},
			{registry.Subscribe{Registry: "a", Prefix: &all}, "a/web verify, m/web verify, /w* verify, /d* verify, /#x verify"},
			{registry.Subscribe{Registry: "m", Prefix: &all}, "a/web verify, b/db verify, m/web verify, /w* verify, /d* verify, /#x verify"},
			{registry.Subscribe{Prefix: &we}, "a/web verify, m/web verify, /w* verify, /#x verify"},
			{registry.Subscribe{Names: []string{"db"}}, "b/db verify, /d* verify, /#x verify"},
			{registry.Subscribe{Prefix: &all, Kind: registry.KindValue}, "/w* verify, /d* verify, /#x verify"},
		} {
			n := c.Notices(test.to)
			invalidate(t, c, registry.ModeVerify,
				registry.Selector{Key: registry.Key{Registry: "a", Name: "web"}}, registry.Selector{Key: registry.Key{Registry: "b", Name: "db"}},
				registry.Selector{Key: registry.Key{Registry: "m", Name: "web"}}, registry.Selector{Prefix: "w"}, registry.Selector{Prefix: "d"}, registry.Selector{Tag: "x"})
			if got := heard(n); got != test.want {
				t.Errorf("%+v: heard %q, want %q", test.to, got, test.want)
			}
			n.Close()
		}
	})
}

func TestNoticesResume(t *testing.T) {
	c := open(t, nil, unwatched("r", registrytest.NewFake("r")))
	first := c.Notices(everything())
	_, token, _ := first.Take(nil)
	first.Close()
	invalidate(t, c, registry.ModeSoft, web)
	to := everything()
	to.Resume = token
	again := c.Notices(to)
	defer again.Close()
	if !again.Resumed() {
		t.Fatal("the notices do not resume")
	}
	select {
	case <-again.Wake():
	case <-time.After(10 * time.Second):
		t.Fatal("nothing wakes a client that missed a notice")
	}
	if got := heard(again); got != "/web soft" {
		t.Errorf("heard %q after resuming", got)
	}
	for _, token := range []string{"", "x", "1-1", token[:len(token)-1] + "999"} {
		to.Resume = token
		other := c.Notices(to)
		if other.Resumed() {
			t.Errorf("the notices resume from %q", token)
		}
		other.Close()
	}
}

// Nobody can take notices that were overwritten, so everything may have
// changed.
func TestNoticesOfASlowClientAreReset(t *testing.T) {
	c := open(t, nil, unwatched("r", registrytest.NewFake("r")))
	slow, quick := c.Notices(everything()), c.Notices(everything())
	defer slow.Close()
	defer quick.Close()
	const batch, batches = 1000, 70
	taken := 0
	for i := range batches {
		var names []registry.Selector
		for j := range batch {
			names = append(names, registry.Selector{Key: registry.Key{Name: fmt.Sprintf("n-%d-%d", i, j)}})
		}
		invalidate(t, c, registry.ModeSoft, names...)
		notices, _, reset := quick.Take(nil)
		if taken += len(notices); reset {
			t.Fatal("reset although all notices were taken")
		}
	}
	if taken != batch*batches {
		t.Errorf("%d notices taken, want %d", taken, batch*batches)
	}
	if notices, _, reset := slow.Take(nil); !reset || len(notices) != 0 {
		t.Errorf("a client that missed %d notices: reset %t, and %d notices", taken, reset, len(notices))
	}
	if got := heard(slow); got != "" {
		t.Errorf("after the reset: %q", got)
	}
}

func TestNoticeHasTheIndexOfTheNewAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fill(registrytest.NewFake("r"))
		c := open(t, nil, watched("r", f))
		if _, err := c.Lookup(t.Context(), query("web")); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		n := c.Notices(everything())
		defer n.Close()
		f.Put("web", instance("b"))
		synctest.Wait()
		notices, _, _ := n.Take(nil)
		a, err := c.Lookup(t.Context(), query("web"))
		if err != nil || len(notices) != 1 || notices[0].Index != a.Index {
			t.Errorf("notices %+v, want one with the index %d: %v", notices, a.Index, err)
		}
	})
}

func TestNoticesSayWhoInvalidatedOnlyToThoseWhoAsk(t *testing.T) {
	c := open(t, func(o *cache.Options) { o.Node = "edge-1" }, unwatched("r", registrytest.NewFake("r")))
	to := everything()
	plain := c.Notices(to)
	defer plain.Close()
	to.Authors = true
	full := c.Notices(to)
	defer full.Close()
	for _, by := range []string{"token ci", "feed orders"} {
		if err := c.Invalidate(t.Context(), &registry.Invalidation{Mode: registry.ModeSoft, Selectors: []registry.Selector{{Tag: "a"}}, By: by}); err != nil {
			t.Fatal(err)
		}
	}
	if got, _, _ := plain.Take(nil); len(got) != 1 || got[0].By != nil {
		t.Errorf("a client that did not ask hears %+v", got)
	}
	if got, _, _ := full.Take(nil); len(got) != 2 || *got[1].By != (registry.Author{Node: "edge-1", Cause: "feed orders"}) {
		t.Errorf("a client that asked hears %+v", got)
	}
}
