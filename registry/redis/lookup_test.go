package redis_test

import (
	"errors"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/redis"
)

func TestAValueIsADocument(t *testing.T) {
	s := start(t)
	src := s.open(nil)
	long := `"` + strings.Repeat("x", 100<<10) + `"`
	for _, c := range []struct {
		name    string
		command []string
		want    string
		of      string
	}{
		{"JSON", []string{"SET k", ` {"a": 1} `}, ` {"a": 1} `, "application/json"},
		{"a text", []string{"SET k", "Grüße\n"}, "Grüße\n", "text/plain; charset=utf-8"},
		{"bytes", []string{"SET k", "\x00\xff"}, "\x00\xff", "application/octet-stream"},
		{"nothing", []string{"SET k", ""}, "", "text/plain; charset=utf-8"},
		{"a long string", []string{"SET k", long}, long, "application/json"},
		{"a number", []string{"INCRBY k 42"}, "42", "application/json"},
		{"a hash", []string{"HSET k b", "2\"", "a", "1"}, `{"a":"1","b":"2\""}`, "application/json"},
		{"a set", []string{"SADD k c a b"}, `["a","b","c"]`, "application/json"},
		{"a list", []string{"RPUSH k c a b"}, `["c","a","b"]`, "application/json"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s.do("DEL k")
			s.do(c.command[0], c.command[1:]...)
			rec, err := lookup(t, src, "k", nil)
			if err != nil {
				t.Fatal(err)
			}
			if rec.Document == nil || string(rec.Document) != c.want || rec.MediaType != c.of {
				t.Errorf("got %.80q of type %s, want %.80q of type %s", rec.Document, rec.MediaType, c.want, c.of)
			}
			if _, err := lookup(t, src, "k", rec); !errors.Is(err, registry.ErrNotModified) {
				t.Errorf("without a change: %v", err)
			}
		})
	}
}

// What cannot be read costs its own name only, and the error says why.
func TestOneUnreadableKeyFailsAlone(t *testing.T) {
	s := start(t)
	src := s.open(func(o *redis.Options) { o.MaxBytes = 1 << 20 })
	s.do("SET good 1")
	for _, c := range []struct{ name, command, arg, want string }{
		{"a sorted set", "ZADD k 1", "a", "the key has the type zset, which is not read; a string, hash, set or list expected"},
		{"a stream", "XADD k * a", "1", "the key has the type stream, which is not read"},
		{"a large string", "SET k", strings.Repeat("x", 1<<20+1), "string has about 1048577 bytes; the most is max_bytes, which is 1MiB"},
		{"a large hash", "HSET k a", strings.Repeat("x", 2<<20), "hash has about "},
		{"bytes in a hash", "HSET k a", "\xff", `field "a" has bytes that are not UTF-8, which JSON cannot hold; keep them in a string`},
	} {
		t.Run(c.name, func(t *testing.T) {
			s.do("DEL k")
			s.do(c.command, c.arg)
			_, err := lookup(t, src, "k", nil)
			up, ok := errors.AsType[*registry.UpstreamError](err)
			if !ok || !up.NameOnly || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v; want %q, about this name only", err, c.want)
			}
			if _, err := lookup(t, src, "good", nil); err != nil {
				t.Errorf("the other key: %v", err)
			}
		})
	}
}

func TestNamesOutsideThePrefixesAreNotAskedFor(t *testing.T) {
	s := start(t)
	src := s.open(func(o *redis.Options) { o.Prefix = registry.Strings{"user:", "team:"} })
	s.do("MSET user:1 a team:1 b other:1 c")
	for name, want := range map[string]bool{"user:1": true, "team:1": true, "other:1": false, "user": false} {
		if _, err := lookup(t, src, name, nil); errors.Is(err, registry.ErrNotFound) == want || src.Excludes(name) == want {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestAKeyThatLosesItsTTLGetsTheUsualWindowsBack(t *testing.T) {
	s := start(t)
	src := s.open(nil)
	s.do("SET k v EX 10")
	rec, err := lookup(t, src, "k", nil)
	if err != nil || rec.Wishes.Expires == 0 {
		t.Fatalf("%+v, %v; want an end", rec, err)
	}
	if _, err := lookup(t, src, "k", rec); !errors.Is(err, registry.ErrNotModified) {
		t.Errorf("without a change: %v", err)
	}
	s.do("PERSIST k")
	if rec, err := lookup(t, src, "k", rec); err != nil || rec.Wishes != registry.NoWishes {
		t.Errorf("%+v, %v; want the record without wishes", rec, err)
	}
}

func TestTheTTLOfAKeyIsTheEndOfItsValue(t *testing.T) {
	const unsaid = registry.Unsaid
	o := redis.Defaults()
	o.Expired, o.Poll = time.Minute, 5*time.Second
	ending := func(ttl, end time.Duration) registry.Freshness {
		return registry.Freshness{TTL: ttl, StaleWhileRevalidate: unsaid, StaleIfError: end + o.Expired, Expires: end}
	}
	own := registry.NoWishes
	own.TTL = 10 * time.Second // of a service in edgecache's own form
	for _, c := range []struct {
		name  string
		said  registry.Freshness
		left  time.Duration // < 0: the key does not expire
		heard bool
		want  registry.Freshness
	}{
		{"no TTL", registry.NoWishes, -1, true, registry.NoWishes},
		{"no TTL, and no changes", registry.NoWishes, -1, false, registry.Freshness{TTL: 5 * time.Second, StaleWhileRevalidate: unsaid, StaleIfError: unsaid}},
		{"20 s", registry.NoWishes, 20 * time.Second, true, ending(unsaid, 20*time.Second)},
		{"20 s, and no changes", registry.NoWishes, 20 * time.Second, false, ending(5*time.Second, 20*time.Second)},
		{"20 s, and a shorter wish", own, 20 * time.Second, true, ending(10*time.Second, 20*time.Second)},
		{"its last moment", registry.NoWishes, 0, true, ending(unsaid, time.Millisecond)},
	} {
		if got := redis.Wish(o, c.said, c.left, c.heard); got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}

func TestTheTTLOfAKeyIsReadWithItsValue(t *testing.T) {
	s := start(t)
	src := s.open(nil)
	s.do("SET k v EX 20")
	rec, err := lookup(t, src, "k", nil)
	if err != nil || rec.Wishes.Expires <= 0 || rec.Wishes.Expires > 20*time.Second {
		t.Errorf("got %+v, %v", rec, err)
	}
}

func TestATooLargeValueIsNotLoaded(t *testing.T) {
	const size = 8 << 20
	s := start(t)
	src := s.open(func(o *redis.Options) { o.MaxBytes = 1 << 20 })
	s.do("SET string", strings.Repeat("x", size))
	s.do("HSET hash a", strings.Repeat("x", size))
	s.do("RPUSH list a", strings.Repeat("x", size))
	for _, name := range []string{"string", "hash", "list"} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		if _, err := lookup(t, src, name, nil); err == nil {
			t.Errorf("%s: no error", name)
		}
		runtime.ReadMemStats(&after)
		if took := after.TotalAlloc - before.TotalAlloc; took > size/2 {
			t.Errorf("%s: the lookup took %d bytes of memory", name, took)
		}
	}
}
