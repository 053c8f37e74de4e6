package e2e_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/rueidis"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/testkit"
)

var writesFor = flag.Duration("writes.for", 0, "for how long nodes are killed under crossing writers; at least one is")

// Answers are fresh for an hour, so only an invalidation can mend a wrong one.
const writableRedis = `registries: [{name: users, type: redis, address: %q, prefix: "k:", write: true, ttl: 1h, negative_ttl: 1h}]` + "\n"

func clientsOf(t *testing.T, nodes []*node) (clients []*client.Client) {
	for _, n := range nodes {
		c, err := client.New(client.Options{Address: n.data})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		clients = append(clients, c)
	}
	return clients
}

// scribes write through all nodes. Each has a name of its own, and they cross on a
// counter and on one further name.
type scribes struct {
	t     *testing.T
	nodes []*client.Client
	acked atomic.Int64
	own   [4]struct{ acked, tried int } // each element belongs to one scribe

	counted sync.Map     // the values of the counter whose write was acknowledged
	counts  atomic.Int64 // how many these are
	doubted atomic.Int64 // increments that may or may not be made
}

func (s *scribes) any() *client.Client { return s.nodes[rand.IntN(len(s.nodes))] }

func (s *scribes) run(ctx context.Context, i int) {
	for ctx.Err() == nil {
		s.increment()
		s.writeOwn(i)
		switch background := context.Background(); rand.IntN(4) {
		case 0:
			_, _ = s.any().Delete(background, "k:crossed", client.WriteOptions{})
		case 1:
			_, _ = s.any().Set(background, "k:crossed", nil, client.WriteOptions{})
		default:
			_, _ = s.any().Set(background, "k:crossed", fmt.Append(nil, "\xff", rand.Int()), client.WriteOptions{})
		}
		_, _ = s.any().Value(ctx, "k:crossed", client.Query{}) // so that the nodes hold something that can be wrong
		<-time.After(10 * time.Millisecond)                    // a dead node answers at once
	}
}

// increment reads from a cache, so it often has an old value, which Redis must refuse.
func (s *scribes) increment() {
	v, err := s.any().Value(context.Background(), "k:counter", client.Query{})
	if err != nil {
		return
	}
	n, _ := strconv.Atoi(string(v.Data))
	switch _, err = s.any().Set(context.Background(), "k:counter", fmt.Append(nil, n+1), client.WriteOptions{IfMatch: v.Freshness.ETag}); {
	case err == nil || errors.Is(err, client.ErrWriteUnconfirmed):
		if _, twice := s.counted.LoadOrStore(n+1, true); twice {
			s.t.Errorf("two increments to %d were acknowledged", n+1)
		}
		s.counts.Add(1)
	case errors.Is(err, client.ErrWriteUnknown):
		s.doubted.Add(1)
	}
}

func (s *scribes) writeOwn(i int) {
	own := &s.own[i]
	own.tried++
	_, err := s.any().Set(context.Background(), ownName(i), fmt.Append(nil, own.tried), client.WriteOptions{})
	if err != nil {
		return
	}
	own.acked = own.tried
	s.acked.Add(1)
	for _, c := range s.nodes {
		v, err := c.Value(context.Background(), ownName(i), client.Query{})
		if n, _ := strconv.Atoi(string(v.Data)); err == nil && !v.Freshness.Stale && n < own.acked {
			s.t.Errorf("%s serves %d of %s as fresh (%s), after %d was acknowledged", c.Address(), n, ownName(i), v.Freshness.CacheStatus, own.acked)
		}
	}
}

func ownName(i int) string { return "k:own-" + strconv.Itoa(i) }

func (s *scribes) progress() {
	enough, counts := s.acked.Load()+20, s.counts.Load()
	testkit.Until(s.t, "writes are acknowledged", func() bool { return s.acked.Load() >= enough && s.counts.Load() > counts })
}

func TestNoAcknowledgedWriteIsLostWhenNodesAreKilled(t *testing.T) {
	t.Parallel()
	redis, address := startRedis(t, "127.0.0.1")
	nodes := startNodes(t, 3, fmt.Sprintf(writableRedis, address))
	s := &scribes{t: t, nodes: clientsOf(t, nodes)}
	stored := func(name string) (string, bool) {
		text, err := redis.Do(t.Context(), redis.B().Get().Key(name).Build()).ToString()
		if err != nil && !rueidis.IsRedisNil(err) {
			t.Fatal(err)
		}
		return text, err == nil
	}
	testkit.Eventually(t, "the counter is set", func() error {
		return redis.Do(t.Context(), redis.B().Set().Key("k:counter").Value("0").Build()).Error()
	})
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	names := []string{"k:counter", "k:crossed"}
	for i := range s.own {
		names = append(names, ownName(i))
		running.Go(func() { s.run(ctx, i) })
	}
	s.progress()
	kills := 0
	for end := time.Now().Add(*writesFor); kills == 0 || time.Now().Before(end); kills++ {
		i := kills % len(nodes)
		if nodes[i].Kill(); kills%2 == 1 {
			s.progress() // the others go on once it is fenced
		}
		nodes[i] = nodes[i].again()
		nodes[i].isSynced()
		s.progress()
	}
	stop()
	running.Wait()

	text, _ := stored("k:counter")
	if n, _ := strconv.ParseInt(text, 10, 64); n < s.counts.Load() || n > s.counts.Load()+s.doubted.Load() {
		t.Errorf("the counter is %d after %d acknowledged increments and %d unknown ones", n, s.counts.Load(), s.doubted.Load())
	}
	for i, own := range s.own {
		text, _ := stored(ownName(i))
		if n, _ := strconv.Atoi(text); n < own.acked {
			t.Errorf("%s is %q in Redis, after %d was acknowledged", ownName(i), text, own.acked)
		}
	}
	for _, c := range s.nodes {
		for _, name := range names {
			testkit.Eventually(t, "the node equals Redis", func() error {
				want, exists := stored(name)
				v, err := c.Value(t.Context(), name, client.Query{})
				if exists && (err != nil || v.Freshness.Stale || string(v.Data) != want) || !exists && !errors.Is(err, client.ErrNotFound) {
					return fmt.Errorf("%s has %q (%s, %w) for %s, and Redis %q", c.Address(), v.Data, v.Freshness.CacheStatus, err, name, want)
				}
				return nil
			})
		}
	}
	t.Logf("%d kills; acknowledged: %d writes and %d increments; unknown: %d increments", kills, s.acked.Load(), s.counts.Load(), s.doubted.Load())
}

// Redis reports no changes here, so only the write itself can tell the other nodes.
func TestAWriteHoldsOnEveryNodeOnceItReturns(t *testing.T) {
	t.Parallel()
	_, address := startRedis(t, "127.0.0.1")
	nodes := clientsOf(t, startNodes(t, 2, fmt.Sprintf("registries: [{name: users, type: redis, address: %q, ask: \"k:{name}\", write: true, watch: false, ttl: 1h}]\n", address)))
	for i, value := range []string{`{"a": 1}`, "", " \x00\xff\r\n", "text"} {
		var out client.Written
		testkit.Eventually(t, "the write is confirmed", func() (err error) {
			out, err = nodes[i%2].Set(t.Context(), "a/b", []byte(value), client.WriteOptions{})
			return err
		})
		for _, c := range nodes {
			testkit.Eventually(t, "the answer is fresh", func() error {
				v, err := c.Value(t.Context(), "a/b", client.Query{})
				if err != nil || v.Freshness.Stale {
					return fmt.Errorf("%s: %w", v.Freshness.CacheStatus, err)
				}
				if string(v.Data) != value || v.Freshness.ETag != out.ETag {
					t.Errorf("%s has %q with ETag %s, want %q with %s", c.Address(), v.Data, v.Freshness.ETag, value, out.ETag)
				}
				return nil
			})
		}
	}
}
