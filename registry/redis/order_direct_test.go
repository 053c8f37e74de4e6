package redis_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
	"github.com/edgecache/edgecache/registry/redis"
)

func TestADirectWriteTakesPartInTheOrderUnlessItsConditionFails(t *testing.T) {
	eachVersion(t, func(t *testing.T, start func(...string) *server) {
		s := start()
		allowWrites(t, s)
		src := s.open(func(o *redis.Options) { asUser(o); writable(o) })
		store := src.Ordered(time.Hour)
		value := []byte("direct")
		for _, tc := range []struct {
			key, before string
			write       registry.Write
			want        error
		}{
			{"user:set", "", registry.Write{Value: value}, nil},
			{"user:delete", "", registry.Write{Delete: true}, nil},
			{"user:match", "a", registry.Write{Value: value, IfMatch: ifHas("a")}, nil},
			{"user:present", "a", registry.Write{Value: value, IfAbsent: true}, registry.ErrCondition},
			{"user:absent", "", registry.Write{Delete: true, IfPresent: true}, registry.ErrCondition},
		} {
			if tc.before != "" {
				apply(t, store, feed.Current, at(1, tc.key, tc.before))
			}
			if err := change(src, tc.key, tc.write); !errors.Is(err, tc.want) {
				t.Fatalf("%s: got %v, want %v", tc.key, err, tc.want)
			}
			outcome, want := feed.Older, string(tc.write.Value)
			if tc.want != nil {
				outcome, want = feed.Current, "message"
			}
			apply(t, store, outcome, at(2, tc.key, "message"))
			if got := s.do("GET", tc.key); got != want {
				t.Errorf("%s is %q, want %q", tc.key, got, want)
			}
		}

		for key, prefix := range map[string]string{"user:wide": "", "user:narrow": "user:n"} {
			second := s.open(func(o *redis.Options) { asUser(o); writable(o); o.Prefix = strings.Fields(prefix) })
			second.OrderWith(src)
			if err := change(second, key, registry.Write{Value: value}); err != nil {
				t.Fatal(err)
			}
			apply(t, store, feed.Older, at(2, key, "message"))
		}

		ahead := feed.Write{Name: "user:set", Value: []byte("ahead"), Stamp: feed.NewStamp(time.Now().Add(time.Hour), 3, 7)}
		apply(t, store, feed.Current, ahead)
		if err := change(src, ahead.Name, registry.Write{Value: value}); err != nil {
			t.Fatal(err)
		}
		apply(t, store, feed.Older, ahead)
		if got, err := store.Overtaken(t.Context(), []feed.Write{ahead}); err != nil || got[0] {
			t.Errorf("a direct write has no result that could be published again, yet: %v, %v", got, err)
		}

		s.do("ACL SETUSER edgecache -zadd")
		if err := change(src, "user:new", registry.Write{Value: value}); !errors.Is(err, registry.ErrWriteUnknown) {
			t.Errorf("a write that was made without its stamp: %v", err)
		}
	})
}
