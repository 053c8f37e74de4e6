package redis_test

import (
	"context"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/redis"
)

func TestEachRoundTripOfALookupCounts(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.do("SET text v")
	s.do("HSET hash field v")
	src := s.open(func(o *redis.Options) { o.Timeout = deadline })
	for key, want := range map[string]int{"text": 1, "hash": 3} {
		calls := 0
		_, err := src.Lookup(registry.Pacing(t.Context(), func(context.Context, time.Duration) { calls++ }), key, nil)
		if err != nil || calls != want {
			t.Errorf("%s: %d calls, want %d: %v", key, calls, want, err)
		}
	}
}
