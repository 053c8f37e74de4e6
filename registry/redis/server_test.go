package redis_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/redis"
)

func history(now, earlier string) string {
	return "# Replication\r\nrole:master\r\nmaster_replid:" + now + "\r\nmaster_replid2:" + earlier + "\r\n"
}

func TestAMissingKeyIsLostOnlyIfANewHistoryHasBegun(t *testing.T) {
	const a, b, none = "aaaaaaaaaaaaaaaa", "bbbbbbbbbbbbbbbb", "0000000000000000"
	for _, c := range []struct {
		name, info, had string
		known           time.Duration // for how long the source has known the history
		want            time.Duration
	}{
		{"the same history", history(a, none), a, 0, 0},
		{"a replica has taken over", history(b, a), a, 0, 0},
		{"a new history", history(b, none), a, 0, redis.BelievedAfter},
		{"a new history for a while", history(b, none), a, 10 * time.Second, redis.BelievedAfter - 10*time.Second},
		{"a new history for long", history(b, none), a, time.Hour, 0},
		{"no right to INFO", "", a, 0, 0},
		{"no right to INFO before", history(b, none), "", 0, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var h redis.Histories
				h.Lost(c.info, "")
				time.Sleep(c.known)
				if got := h.Lost(c.info, c.had); got != c.want {
					t.Errorf("counts as lost for %v, want %v", got, c.want)
				}
			})
		})
	}
}

// Redis is often run without persistence. If it comes back empty, nobody has
// deleted anything.
func TestAServerThatLostItsDataTakesNothingFromTheNodes(t *testing.T) {
	s := start(t)
	n := newNode(t, s.open(nil))
	for _, name := range []string{"a", "b", "c"} {
		s.do("SET", name, "old")
		n.until(name, "old")
	}
	s.killEmpty()
	testkit.Until(t, "the feed is lost", func() bool { return n.follower.Status().State == "down" })
	s.start()
	n.follows()
	if text, a := n.get("a"); text != "old" || !a.Stale {
		t.Errorf("got %q, stale %v; want the old value, as stale", text, a.Stale)
	}
	s.do("SET b new") // the data is restored
	testkit.Until(t, "the restored value is there, and fresh", func() bool {
		text, a := n.get("b")
		return text == "new" && !a.Stale
	})
	s.do("DEL b") // this time, somebody means it
	n.until("b", "")
	if text, _ := n.get("c"); text != "old" {
		t.Errorf("got %q, want the old value", text)
	}
}

// A server that is loading its data answers no lookup, and says so.
func TestAServerThatIsLoadingIsAnOutage(t *testing.T) {
	s := start(t, "--enable-debug-command", "yes", "--key-load-delay", "20000", "--rdbcompression", "no", "--loading-process-events-interval-bytes", "1024")
	src := s.open(nil)
	for i := range 30 {
		s.do("SET", "key:"+strings.Repeat("x", i), strings.Repeat("v", 1000))
	}
	s.do("SET a 1")
	if _, err := lookup(t, src, "a", nil); err != nil {
		t.Fatal(err)
	}
	loading := make(chan error, 1)
	other := s.another()
	go func() { loading <- other("DEBUG", "RELOAD") }()
	testkit.Until(t, "the server says that it is loading", func() bool {
		_, err := lookup(t, src, "a", nil)
		if errors.Is(err, registry.ErrNotFound) {
			t.Fatal("a key is gone because the server is loading")
		}
		return err != nil && strings.Contains(err.Error(), "LOADING")
	})
	if err := <-loading; err != nil {
		t.Fatal(err)
	}
	if _, err := lookup(t, src, "a", nil); err != nil {
		t.Error(err)
	}
}
