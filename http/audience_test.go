package http_test

import (
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

func TestClientsThatWatchTheSameShareAStream(t *testing.T) {
	t.Parallel()
	const clients = 30
	e := newMemoryEngine()
	e.set("web", "a")
	s := serve(t, e, nil)
	var all []*follower
	join := func(lines ...string) sse {
		t.Helper()
		f := follow(t, s.Addr(), "/v1/watch?service=web", lines...)
		all = append(all, f)
		if len(lines) > 0 {
			return sse{}
		}
		return f.expect("reset", "upsert web", "synced")
	}
	var last sse
	for range clients {
		last = join()
	}
	join("Last-Event-ID: " + last.id) // a client that was there before hears nothing that it knows
	shared := func() {
		t.Helper()
		testkit.Until(t, "one stream is left", func() bool { return e.subscriptions() == 1 })
	}
	shared()
	before := lookups(e)
	e.set("web", "b")
	for _, f := range all {
		if got := f.expect("upsert web"); got.id == "" || !strings.Contains(got.data, `"zone":"b"`) {
			t.Fatalf("event %+v, want the change with an id", got)
		}
	}
	if n := lookups(e) - before; n != 1 {
		t.Errorf("%d lookups for one change, want 1", n)
	}

	all[0].Close() // whoever was first may leave first
	gone(t, "the first", s, clients)
	all = all[1:]
	join()
	shared()
	e.remove("web")
	for _, f := range all {
		f.expect("delete web")
	}
	if n := s.Stats().Watches; n != clients+1 {
		t.Errorf("%d watches, want %d", n, clients+1)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	for _, f := range all {
		if text, err := io.ReadAll(f.r); err != nil || string(text) != "0\r\n\r\n" {
			t.Fatalf("the end of a watch: %q %v, want an empty chunk", text, err)
		}
	}
	if now := s.Stats(); now.Waiters != 0 || now.Watches != 0 || e.subscriptions() != 0 {
		t.Errorf("after the end: %+v and %d subscriptions", now, e.subscriptions())
	}
}

// A client that does not read must not hold up the others, and hears of the newest state
// once it reads again.
func TestOneSlowReaderDoesNotHoldUpAnAudience(t *testing.T) {
	t.Parallel()
	e := newMemoryEngine()
	e.set("web", "a")
	s := serve(t, e, nil)
	slow, quick := follow(t, s.Addr(), "/v1/watch?service=web"), follow(t, s.Addr(), "/v1/watch?service=web")
	slow.expect("reset", "upsert web", "synced")
	quick.expect("reset", "upsert web", "synced")
	testkit.Until(t, "one stream is left", func() bool { return e.subscriptions() == 1 })
	slow.readsLittle(t)
	long := slices.Repeat([]string{strings.Repeat("z", 1000)}, 100)
	for range 150 { // together more than the kernel keeps for a client
		e.set("web", long...)
		quick.expect("upsert web")
	}
	testkit.Until(t, "the slow reader has a stream of its own", func() bool { return e.subscriptions() == 2 })
	e.set("web", "last")
	if got := quick.expect("upsert web"); !strings.Contains(got.data, `"last"`) {
		t.Errorf("the quick reader got %.200s", got.data)
	}
	for events := 0; !strings.Contains(slow.expect("upsert web").data, `"last"`); events++ {
		if events > 100 {
			t.Fatal("the slow reader was owed events, not names")
		}
	}
	testkit.Until(t, "both share a stream again", func() bool { return e.subscriptions() == 1 })
}

// Once a filter looks at addresses, each client must get its own events. The clients come
// again by themselves, and resume.
func TestAnAudienceEndsWhenAnswersBecomePersonal(t *testing.T) {
	t.Parallel()
	var filters atomic.Pointer[[]registry.NamedFilter]
	filters.Store(new([]registry.NamedFilter))
	e := newMemoryEngine()
	e.set("web", "a")
	s := serve(t, e, func(_ *http.Options, d *http.Deps) {
		d.Answerer.Filters = func() []registry.NamedFilter { return *filters.Load() }
	})
	first, second := follow(t, s.Addr(), "/v1/watch?service=web"), follow(t, s.Addr(), "/v1/watch?service=web")
	last := first.expect("reset", "upsert web", "synced")
	second.expect("reset", "upsert web", "synced")
	testkit.Until(t, "one stream is left", func() bool { return e.subscriptions() == 1 })
	keep := func(registry.Attrs, *registry.Record, *registry.Selection) error { return nil }
	filters.Store(&[]registry.NamedFilter{{Name: "own", Filter: registry.FilterFunc(keep), Private: true}})
	e.set("web", "b")
	for _, f := range []*follower{first, second} {
		if text, err := io.ReadAll(f.r); err != nil || string(text) != "0\r\n\r\n" {
			t.Errorf("%q %v, want the end of the watch", text, err)
		}
	}
	again := follow(t, s.Addr(), "/v1/watch?service=web", "Last-Event-ID: "+last.id)
	if got := again.expect("upsert web"); !strings.Contains(got.data, `"zone":"b"`) {
		t.Errorf("event %+v, want the change", got)
	}
}
