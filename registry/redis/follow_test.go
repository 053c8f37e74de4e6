package redis_test

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
	"github.com/edgecache/edgecache/registry/redis"
)

// A node is a cache that follows a source, as one node of a cluster does.
type node struct {
	*cache.Cache
	t        testing.TB
	follower *feed.Follower
}

func newNode(t testing.TB, src *redis.Source) *node {
	t.Helper()
	o := cache.Defaults()
	o.Registries = []cache.Registry{{Name: "users", Type: "redis", Kind: registry.KindValue, Source: src, Identity: src.Identity()}}
	c, err := cache.New(o)
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Open(); err != nil {
		t.Fatal(err)
	}
	yes := func() bool { return true }
	n := &node{Cache: c, t: t, follower: feed.Start(feed.Options{
		Name: "users", Registry: "users", Mode: registry.ModeVerify, Feed: src, Cache: c, Leads: yes, Synced: yes})}
	t.Cleanup(func() {
		n.follower.Close()
		_ = c.Close()
	})
	n.follows()
	return n
}

func (n *node) follows() {
	n.t.Helper()
	testkit.Until(n.t, "the node follows the changes", func() bool { return n.follower.Status().State == "following" })
}

// get returns the value of a key, "" if there is none, or the error.
func (n *node) get(name string) (text string, a registry.Answer) {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), deadline)
	defer cancel()
	a, err := n.Lookup(ctx, &registry.Query{Name: name, MaxAge: -1, Timeout: 5 * time.Second})
	switch {
	case errors.Is(err, registry.ErrNotFound):
		return "", a
	case err != nil:
		return err.Error(), a
	}
	return string(a.Record.Document), a
}

func (n *node) until(name, want string) registry.Answer {
	n.t.Helper()
	var got string
	var a registry.Answer
	testkit.Until(n.t, name+" is "+want, func() bool {
		got, a = n.get(name)
		return got == want
	})
	return a
}

func TestAChangeReachesTheCacheThatHasTheOldValue(t *testing.T) { eachVersion(t, changeKeys) }

func changeKeys(t *testing.T, start func(...string) *server) {
	s := start()
	n := newNode(t, s.open(func(o *redis.Options) { o.Prefix = registry.Strings{"user:"} }))
	for _, step := range []struct{ command, name, want string }{
		{"SET user:1 a", "user:1", "a"},
		{"SET user:1 b", "user:1", "b"},
		{"APPEND user:1 c", "user:1", "bc"},
		{"RENAME user:1 user:2", "user:2", "bc"},
		{"SET user:3 x", "user:1", ""},
		{"DEL user:2", "user:2", ""},
		{"HSET user:2 name Ann", "user:2", `{"name":"Ann"}`},
		{"HSET user:2 age 7", "user:2", `{"age":"7","name":"Ann"}`},
		{"SET user:2 c PX 50", "user:2", ""},
		{"FLUSHALL", "user:3", ""},
	} {
		n.get(step.name)
		s.do(step.command)
		n.until(step.name, step.want)
	}
}

// What changes while nobody follows is not reported later.
func TestNothingIsMissedWhileTheConnectionIsLost(t *testing.T) {
	s := start(t)
	n := newNode(t, s.open(nil))
	s.do("SET a 1")
	n.until("a", "1")
	s.kill()
	testkit.Until(t, "the feed is lost", func() bool { return n.follower.Status().State == "down" })
	s.start()
	s.do("SET a 2")
	n.follows()
	n.until("a", "2")
	if lost := n.follower.Status().Lost; lost != 1 {
		t.Errorf("the feed lost track %d times, want 1: after the outage", lost)
	}
}

// A recorder is a follower without a cache.
type recorder struct {
	mu      sync.Mutex
	batches []registry.Batch
}

func (r *recorder) apply(b registry.Batch) (bool, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.batches = append(r.batches, b)
	return true, nil
}

// names returns the changed names, in the order of the bytes, and how often
// everything may have changed.
func (r *recorder) names() (names []string, lost int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, b := range r.batches {
		if b.Lost {
			lost++
		}
		for _, c := range b.Changes {
			names = append(names, c.Selector.Key.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), lost
}

// skipped returns how many keys were left out, and why the first was.
func (r *recorder) skipped() (n int, dataError error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, b := range r.batches {
		n, dataError = n+b.Skipped, cmp.Or(dataError, b.DataError)
	}
	return n, dataError
}

func record(t testing.TB, src *redis.Source) *recorder {
	t.Helper()
	r := &recorder{}
	ctx, cancel := context.WithCancel(context.Background())
	var following sync.WaitGroup
	following.Go(func() {
		if err := src.Follow(ctx, r.apply); !errors.Is(err, context.Canceled) {
			t.Errorf("Follow ended with %v", err)
		}
	})
	t.Cleanup(func() { cancel(); following.Wait() })
	testkit.Until(t, "the source follows", func() bool { _, lost := r.names(); return lost == 1 })
	return r
}

func TestAllKeysAreReportedThatAreShortEnoughForAName(t *testing.T) {
	s := start(t)
	r := record(t, s.open(func(o *redis.Options) { o.Prefix = registry.Strings{"user:", "user:admin:", "team:"} }))
	for _, key := range []string{"other", "user:\x00", "user:\xff", "user:a//b", "user:" + strings.Repeat("x", registry.MaxKey), "user:admin:1", "team:1", "user:last"} {
		s.do("SET", key, "1")
	}
	var names []string
	testkit.Until(t, "the last key is reported", func() bool { names, _ = r.names(); return slices.Contains(names, "user:last") })
	if want := []string{"team:1", "user:a//b", "user:admin:1", "user:last", "user:␛00", "user:␛ff"}; !slices.Equal(names, want) {
		t.Errorf("reported %q, want %q", names, want)
	}
	if skipped, dataError := r.skipped(); skipped != 1 || dataError == nil {
		t.Errorf("%d keys were skipped because of %v; want 1 and the reason", skipped, dataError)
	}
}

func TestChangesThatComeTogetherAreOneBatch(t *testing.T) {
	s := start(t)
	r := record(t, s.open(nil))
	s.do("MSET a 1 b 1 c 1")
	testkit.Until(t, "all are reported", func() bool { names, _ := r.names(); return len(names) == 3 })
	r.mu.Lock()
	defer r.mu.Unlock()
	signOfLife := func(b registry.Batch) bool { return !b.Lost && len(b.Changes) == 0 }
	if n := len(slices.DeleteFunc(slices.Clone(r.batches), signOfLife)); n != 2 {
		t.Errorf("%d batches, want 2: one at the start, and one for the three keys", n)
	}
}

// The timeout of lookups is far away, so only the pings can end the feed.
func TestTheFeedOfADeadServerSaysWhyItFails(t *testing.T) {
	s := start(t)
	src := s.open(nil)
	_, _ = lookup(t, src, "user:1", nil) // the source has a client from now on
	s.kill()
	for range 500 {
		if err := src.Follow(t.Context(), new(recorder).apply); err == nil || errors.Is(err, context.Canceled) {
			t.Fatalf("the feed ends with %v", err)
		}
	}
}

func TestAFeedEndsIfItsServerFallsSilent(t *testing.T) {
	t.Parallel()
	s := start(t)
	src := s.open(func(o *redis.Options) { o.Timeout = time.Hour })
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	err := src.Follow(ctx, func(registry.Batch) (bool, error) {
		s.pause()
		return true, nil
	})
	s.Signal(syscall.SIGCONT)
	if ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("the feed ended with %v; the test's own deadline: %v", err, ctx.Err())
	}
}

func TestAFeedReportsAStallAndOutlastsIt(t *testing.T) {
	t.Parallel()
	s := start(t)
	src := s.open(nil)
	testkit.Until(t, "the feed goes on without a loss", func() (lasted bool) { // a busy machine may make the stall too long
		defer s.Signal(syscall.SIGCONT)
		ctx, cancel := context.WithTimeout(t.Context(), deadline)
		defer cancel()
		reported := false
		_ = src.Follow(ctx, func(b registry.Batch) (bool, error) {
			switch {
			case b.First:
				s.pause()
			case b.Trouble != nil:
				reported = true
				s.Signal(syscall.SIGCONT)
				s.do("SET k v")
			case reported:
				lasted = !b.Lost
				cancel()
			}
			return true, nil
		})
		return lasted
	})
}

func TestOnlyAServerThatAnswersPassesTheProbe(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.do("CONFIG SET requirepass secret")
	front := relay.Start(t, testkit.Address(t), s.address)
	src := s.open(func(o *redis.Options) { o.Timeout = deadline })
	if err := src.Probe(t.Context(), front.Address); err != nil {
		t.Errorf("a server that wants a password: %v", err)
	}
	front.Set(relay.Hung)
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if src.Probe(ctx, front.Address) == nil {
		t.Error("a silent server has passed")
	}
}

func TestAFeedEndsIfItsReplicaLosesTheMaster(t *testing.T) {
	t.Parallel()
	master := start(t, "--repl-diskless-sync-delay", "0")
	replica := start(t, "--replicaof", strings.Replace(master.address, ":", " ", 1))
	testkit.Until(t, "the replica follows", func() bool { return replica.says("INFO replication", "master_link_status:up") })
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	err := replica.open(nil).Follow(ctx, func(registry.Batch) (bool, error) {
		master.kill()
		return true, nil
	})
	if !strings.Contains(err.Error(), "the replica lost its master") {
		t.Errorf("the feed ended with %v", err)
	}
}

func TestNoOutageBringsBackWhatRedisHasReportedAsGone(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"DEL k", "SET k new", "PEXPIRE k 1", "FLUSHALL"} {
		s := start(t)
		n := newNode(t, s.open(nil))
		s.do("SET k old")
		testkit.Until(t, "the value is reported", func() bool { return n.follower.Status().Changes == 1 })
		n.until("k", "old")
		before := n.follower.Status()
		s.do(command)
		testkit.Until(t, "the change is reported", func() bool {
			now := n.follower.Status()
			return now.Changes > before.Changes || now.Lost > before.Lost && n.Stats().Invalidations > 2
		})
		s.kill()
		if got, a := n.get("k"); got == "old" {
			t.Errorf("%s: the old value is served: %+v", command, a)
		}
	}
}

func TestOnlyTheDeletionOfAServiceIsHard(t *testing.T) {
	s := start(t)
	s.do("MSET changed 10.0.0.1:80 deleted 10.0.0.1:80")
	r := record(t, s.open(func(o *redis.Options) { o.Kind = registry.KindService }))
	s.do("SET changed 10.0.0.2:80")
	s.do("DEL deleted")
	testkit.Until(t, "both are reported", func() bool { names, _ := r.names(); return len(names) == 2 })
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, b := range r.batches {
		for _, c := range b.Changes {
			if c.Hard != (c.Selector.Key.Name == "deleted") {
				t.Errorf("%+v", c)
			}
		}
	}
}
