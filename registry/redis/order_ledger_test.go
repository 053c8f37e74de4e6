package redis_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
	"github.com/edgecache/edgecache/registry/redis"
)

const withoutTTL = `local n = 0
for _, key in ipairs(redis.call('KEYS', 'edgecache//*')) do if redis.call('TTL', key) < 3000 then n = n + 1 end end
return n`

func TestStampsExpireAndStillKeepOlderWritesOut(t *testing.T) {
	eachVersion(t, func(t *testing.T, start func(...string) *server) {
		s := start()
		allowWrites(t, s)
		src := s.open(func(o *redis.Options) { asUser(o); writable(o) })
		store := src.Ordered(time.Hour)
		store.Announce(t.Context())
		apply(t, store, feed.Current, at(5, "user:1", ""))
		if n := s.do("EVAL", withoutTTL, "0"); n != "0" || s.do("DBSIZE") != "4" {
			t.Errorf("%s of %s keys have no TTL, or too short a one", n, s.do("DBSIZE"))
		}
		// As if the history had passed:
		s.do("EVAL", `for _, key in ipairs(redis.call('KEYS', 'edgecache//{*')) do redis.call('DEL', key) end
			for _, at in ipairs(redis.call('HKEYS', 'edgecache//ledger')) do if tonumber(at) then
				redis.call('HSET', 'edgecache//ledger', at - 3601, redis.call('HGET', 'edgecache//ledger', at)) end end`, "0")
		apply(t, store, feed.TooOld, at(4, "user:1", "old"))
		apply(t, store, feed.Current, at(6, "user:1", "new"))
	})
}

func TestTheStampsAndTheUserOfAnEarlierReleaseGoOnWorking(t *testing.T) {
	s := start(t)
	allowWrites(t, s)
	s.do("ACL SETUSER edgecache -expire")
	store := s.open(asUser).Ordered(time.Hour)
	apply(t, store, feed.Current, at(5, "user:{a}1", "x"))
	s.do("DEL edgecache//ledger") // what is left has no TTL, as that release wrote it
	apply(t, store, feed.Older, at(4, "user:{a}1", "old"))
	s.do("ACL SETUSER edgecache +expire")
	apply(t, store, feed.Current, at(5, "user:{a}2", "x"))
	if n := s.do("EVAL", withoutTTL, "0"); n != "0" {
		t.Errorf("%s keys have got no TTL", n)
	}
}

func TestAWriteTakesPartInTheOrderOfAFeedThatItsNodeLacks(t *testing.T) {
	s := start(t)
	store := s.open(func(o *redis.Options) { o.Prefix = registry.Strings{"user:"} }).Ordered(time.Hour)
	store.Announce(t.Context())
	other := s.open(func(o *redis.Options) { writable(o); o.Timeout = deadline })
	if err := change(other, "team:1", registry.Write{Delete: true}); err != nil || s.do("DBSIZE") != "1" {
		t.Errorf("a write outside of the feed's prefix: %v; %s keys", err, s.do("DBSIZE"))
	}
	if err := change(other, "user:1", registry.Write{Delete: true}); err != nil {
		t.Fatal(err)
	}
	apply(t, store, feed.Older, at(1, "user:1", "old"))
}

func TestAFeedNoticesThatRedisHasLostItsWrites(t *testing.T) {
	s := start(t)
	var log strings.Builder
	store := s.open(func(o *redis.Options) { o.Logger = slog.New(slog.NewTextHandler(&log, nil)) }).Ordered(time.Hour)
	for i, lost := range []bool{false, false, true} {
		if lost {
			s.do("FLUSHALL")
		}
		apply(t, store, feed.Current, at(int64(i), "k", "x"))
		if strings.Contains(log.String(), "has lost writes") != lost {
			t.Errorf("write %d: the log has %q", i, log.String())
		}
	}
}
