package redis_test

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/feed"
	"github.com/edgecache/edgecache/registry/redis"
)

// at returns a write of a time long ago. Lua's numbers cannot tell these times apart.
// An empty value deletes.
func at(nanosecond int64, key, value string) feed.Write {
	return feed.Write{Name: key, Value: []byte(value), Delete: value == "", Stamp: feed.NewStamp(time.Unix(1_700_000_000, nanosecond), 0, 0)}
}

func apply(t *testing.T, store feed.Store, want feed.Outcome, writes ...feed.Write) {
	t.Helper()
	got, err := store.Apply(t.Context(), writes)
	if err != nil || !slices.Equal(got, slices.Repeat([]feed.Outcome{want}, len(writes))) {
		t.Fatalf("%s and %d more: got %v, %v; want %v", writes[0].Name, len(writes)-1, got, err, want)
	}
}

// allowWrites creates the user that the manual describes for a feed that writes.
func allowWrites(t *testing.T, s *server) {
	t.Helper()
	text, err := os.ReadFile("../../docs/connect/feed-writes.md")
	if err != nil {
		t.Fatal(err)
	}
	s.do("ACL SETUSER edgecache " + documentedRule(t))
	s.do(regexp.MustCompile(`ACL SETUSER .*`).FindString(string(text)))
}

func TestNoOlderWriteReplacesANewerOne(t *testing.T) {
	eachVersion(t, func(t *testing.T, start func(...string) *server) {
		s := start()
		allowWrites(t, s)
		one, other := s.open(asUser).Ordered(time.Hour), s.open(asUser).Ordered(time.Hour)
		has := func(want string) {
			t.Helper()
			if got := s.do("GET user:1"); got != want {
				t.Fatalf("Redis has %q, want %q", got, want)
			}
		}
		second := at(2, "user:1", "b")
		second.TTL = time.Hour
		apply(t, one, feed.Current, second)
		apply(t, other, feed.Older, at(1, "user:1", "a"), at(1, "user:1", ""))
		has("b")
		if left, _ := strconv.Atoi(s.do("TTL user:1")); left <= 0 || left > 3600 {
			t.Errorf("the TTL is %d s", left)
		}
		s.do("SET user:1 direct")
		apply(t, other, feed.Current, second) // a replay publishes again, but writes nothing
		has("direct")
		third := at(3, "user:1", "")
		apply(t, other, feed.Current, third)
		apply(t, one, feed.Older, second)
		has("")
		if got, err := one.Overtaken(t.Context(), []feed.Write{second, third, at(1, "user:2", "a")}); err != nil || !slices.Equal(got, []bool{true, false, false}) {
			t.Errorf("overtaken: %v, %v", got, err)
		}
		if one.Check(at(1, "order:1", "a")) == nil || one.Check(feed.Write{Name: "user:1", Value: make([]byte, 33<<20)}) == nil {
			t.Error("a key outside of the prefix, or a value above max_bytes, is accepted")
		}
	})
}

func TestOldStampsAreForgottenAndStillKeepOlderWritesOut(t *testing.T) {
	s := start(t)
	store := s.open(nil).Ordered(time.Hour)
	apply(t, store, feed.Current, at(5, "{a}1", ""), at(4, "{a}2", "x"), at(9, "{a}recent", "x"))
	order := s.do("EVAL", `return redis.call('KEYS', 'edgecache//*times')[1]:sub(1, -6)`, "0")
	s.do("ZADD " + order + "times 1 {a}1 2 {a}2") // as if these were applied long ago
	apply(t, store, feed.Current, at(1, "{a}3", "x"))
	if stamps, times := s.do("HLEN "+order+"stamps"), s.do("ZCARD "+order+"times"); stamps != "3" || times != "2" {
		t.Errorf("Redis keeps %s stamps and %s times, want two of each and the floor", stamps, times)
	}
	apply(t, store, feed.TooOld, at(4, "{a}1", "old"), at(5, "{a}1", "old"))
	apply(t, store, feed.Current, at(6, "{a}1", "new"), at(2, "{a}3", "y"), at(1, "another slot", "x"))
}

func TestTheKeysOfTheOrderAreNoNames(t *testing.T) {
	s := start(t)
	src := s.open(func(o *redis.Options) { o.List = true })
	store := src.Ordered(time.Hour)
	r := record(t, src)
	for _, key := range []string{"a", "b"} { // the second shows that all of the first has been reported
		apply(t, store, feed.Current, at(1, key, "x"))
		testkit.Until(t, "the change is reported", func() bool { names, _ := r.names(); return slices.Contains(names, key) })
	}
	listed, err := src.List(t.Context())
	names, _ := r.names()
	if skipped, dataError := r.skipped(); err != nil || len(listed) != 2 || len(names) != 2 || skipped > 0 {
		t.Errorf("listed %q, %v; reported %q; skipped %d: %v", listed, err, names, skipped, dataError)
	}
}

// keepsOrder checks that a cluster takes keys of any form, and of many slots at once.
func keepsOrder(t *testing.T, src *redis.Source) {
	t.Helper()
	var newer, older []feed.Write
	for i := range 50 {
		for _, form := range strings.Fields("o%d {o}%d o{%d}{x} o{}%d o}%d o{%d o{{%d}}") {
			key := fmt.Sprintf(form, i)
			newer, older = append(newer, at(2, key, "new")), append(older, at(1, key, "old"))
		}
	}
	store := src.Ordered(time.Hour)
	apply(t, store, feed.Current, newer...)
	apply(t, store, feed.Older, older...)
}
