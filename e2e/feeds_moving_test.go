package e2e_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/rueidis"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/feed/kafka/kafkatest"
)

const (
	requestTopic = "core-distributed-cache-set-del"
	resultTopic  = "core-distributed-cache-done"
	userKey      = "example.com/shop/model:User:"
)

// An oldEvent is a message of the cache that the page replaces.
type oldEvent struct {
	CacheID, Key, Typ, Hostname string
	TS                          int64
	Op                          int // set, delete, and the results of both
	Val                         json.RawMessage
	TTL, RedisTTL               time.Duration
	SyncToRedis                 bool
}

// An oldCache stands for the processes that have not moved yet.
type oldCache struct {
	t     *testing.T
	kafka *kgo.Client

	mu     sync.Mutex          // protects the fields below
	clock  int64               // the last time that was given out
	newest map[string]oldEvent // of those that Kafka has acknowledged
	sent   int
	local  map[string]string // what a process has that follows the results
}

func startOldCache(t *testing.T, address string) *oldCache {
	// Its messages have no keys, so those of one name are in any partition.
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.DefaultProduceTopic(requestTopic), kgo.ProducerLinger(0),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.MetadataMinAge(50*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	for _, topic := range []string{requestTopic, resultTopic} {
		if err := kafkatest.CreateTopic(t.Context(), client, topic, 4); err != nil {
			t.Fatal(err)
		}
	}
	client.AddConsumeTopics(resultTopic)
	c := &oldCache{t: t, kafka: client, newest: map[string]oldEvent{}, local: map[string]string{}}
	var listening sync.WaitGroup
	listening.Go(func() {
		for t.Context().Err() == nil {
			client.PollFetches(t.Context()).EachRecord(c.hear)
		}
	})
	t.Cleanup(listening.Wait)
	return c
}

func (c *oldCache) hear(r *kgo.Record) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var e oldEvent
	switch err := json.Unmarshal(r.Value, &e); {
	case err != nil || e.Op != 2 && e.Op != 3 || e.CacheID != "writer" || e.Typ+":" != userKey || e.Op == 2 && e.TTL != time.Hour:
		c.t.Errorf("the old cache does not accept %s: %v", r.Value, err)
	case e.Op == 2:
		c.local[e.Key] = string(e.Val)
	default:
		delete(c.local, e.Key)
	}
}

// event returns a change that is made now. An empty name deletes the user.
func (c *oldCache) event(id, name string) oldEvent {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.clock = max(c.clock+1, time.Now().UnixNano())
	e := oldEvent{CacheID: "writer", Key: userKey + id, Typ: strings.TrimSuffix(userKey, ":"), TS: c.clock, Op: 1}
	if name != "" {
		e.Op, e.Val, e.TTL = 0, fmt.Appendf(nil, `{"Name":%q}`, name), time.Hour
	}
	return e
}

func (c *oldCache) send(events ...oldEvent) {
	for _, e := range events {
		body, err := json.Marshal(e)
		if err == nil {
			err = c.kafka.ProduceSync(context.Background(), kgo.SliceRecord(body)).FirstErr()
		}
		if err != nil {
			c.t.Error(err)
			return
		}
		c.mu.Lock()
		if c.sent++; e.TS > c.newest[e.Key].TS {
			c.newest[e.Key] = e
		}
		c.mu.Unlock()
	}
}

// cross writes until stop is called. The later of two changes is sent first. Writers
// go on to other keys, so that later writes do not make up for a lost one.
func (c *oldCache) cross() (stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var writers sync.WaitGroup
	for range 3 {
		writers.Go(func() {
			tick := time.NewTicker(30 * time.Millisecond)
			defer tick.Stop()
			for ; ctx.Err() == nil; <-tick.C {
				id := fmt.Sprint("u", c.count()/12+rand.N(2))
				names := []string{"", fmt.Sprint(rand.Int()), fmt.Sprint(rand.Int())}
				first, second := c.event(id, names[rand.N(3)]), c.event(id, names[rand.N(3)])
				c.send(second, first)
			}
		})
	}
	stop = func() { cancel(); writers.Wait() }
	c.t.Cleanup(stop)
	return stop
}

func (c *oldCache) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sent
}

func (c *oldCache) sendsMore() {
	before := c.count()
	testkit.Until(c.t, "the writers go on", func() bool { return c.count() > before+50 })
}

// agrees waits until Redis, the old processes and all nodes have the newest write of
// each key. Nobody may write meanwhile.
func (c *oldCache) agrees(redis rueidis.Client, nodes []*node) {
	c.t.Helper()
	for key, e := range c.newest {
		want := string(e.Val)
		testkit.Eventually(c.t, "Redis and the old cache have the newest write of "+key, func() error {
			c.mu.Lock()
			local := c.local[key]
			c.mu.Unlock()
			if stored := valueIn(c.t, redis, key); stored != want || local != want {
				return fmt.Errorf("Redis has %q and the old cache %q, want %q", stored, local, want)
			}
			return nil
		})
		for _, n := range nodes {
			n.awaits("the node has "+want, "/v1/services/"+key+"?view=document", func(a *answer) bool {
				return want == "" && a.status == http.StatusNotFound || a.status == http.StatusOK && string(a.body) == want
			})
		}
	}
}

func valueIn(t *testing.T, redis rueidis.Client, key string) string {
	value, err := redis.Do(t.Context(), redis.B().Get().Key(key).Build()).ToString()
	if err != nil && !rueidis.IsRedisNil(err) {
		t.Fatal(err)
	}
	return value
}

// moveFromRedisAndKafka follows the last section of docs/connect/feed-writes.md.
func moveFromRedisAndKafka(t *testing.T, jars, broker string) {
	redis, address := startRedis(t, "127.0.0.1")
	way := newBrokerLink(t, "127.0.0.1", address)
	page, err := os.ReadFile("../docs/connect/feed-writes.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "## Coming from a Redis and Kafka cache\n")
	blocks := map[string]string{}
	for _, found := range aBlock.FindAllStringSubmatch(section, -1) {
		blocks[found[1]] = strings.NewReplacer("127.0.0.1:9092", broker, "127.0.0.1:6379", way.address).Replace(found[2])
	}
	old := startOldCache(t, broker)
	old.send(old.event("earlier", "the state node has applied this"))
	clear(old.newest)
	words := strings.Fields(strings.ReplaceAll(blocks["text"], "\\\n", ""))
	mark := exec.Command("java", append([]string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", filepath.Join(jars, "*"),
		"org.apache.kafka.tools.consumer.group.ConsumerGroupCommand"}, words[2:]...)...)
	if said, err := mark.CombinedOutput(); err != nil || !strings.Contains(string(said), "NEW-OFFSET") {
		t.Fatalf("%s: %v\n%s", words[1], err, said)
	}
	old.send(old.event("42", "Ann"))
	nodes := startNodes(t, 3, blocks["yaml"])
	old.agrees(redis, nodes)
	if ttl, _ := redis.Do(t.Context(), redis.B().Ttl().Key(userKey+"42").Build()).AsInt64(); ttl <= 0 || ttl > 3600 || valueIn(t, redis, userKey+"earlier") != "" {
		t.Errorf("the TTL is %d s, or a message from before the mark was applied", ttl)
	}

	way.cut(true)
	old.send(old.event("waiting", "Cleo"))
	nodes[0].awaits("the node says why messages wait", "/readyz", func(a *answer) bool {
		return slices.ContainsFunc(a.Degraded, func(s string) bool {
			return strings.HasPrefix(s, "feed state") && strings.Contains(s, "messages wait")
		})
	})
	way.cut(false)
	old.agrees(redis, nodes)

	follower(t, nodes) // a reader that is killed beside another one cannot correct its late results
	stop := old.cross()
	old.sendsMore()
	killed := slices.Index(nodes, readerOf(t, nodes, "state"))
	nodes[killed].Kill()
	readerOf(t, slices.Delete(slices.Clone(nodes), killed, killed+1), "state")
	nodes[killed] = nodes[killed].again()
	nodes[killed].isSynced()
	old.sendsMore()
	stop()
	old.agrees(redis, nodes)

	late := old.event("42", "overtaken by the example")
	runExample(t, blocks["go"], nodes[0])
	old.send(late)
	testkit.Eventually(t, "all messages are applied", func() error {
		lags, err := kadm.NewClient(old.kafka).Lag(t.Context(), "edgecache-state")
		if lag := lags["edgecache-state"]; err == nil && (len(lag.Lag[requestTopic]) != 4 || lag.Lag.Total() != 0) {
			err = fmt.Errorf("%+v", lag)
		}
		return err
	})
	if got := valueIn(t, redis, late.Key); got != "" {
		t.Errorf("an older message has replaced a deletion through a node by %s", got)
	}
	t.Logf("%d messages for %d keys", old.count(), len(old.newest))
}

// readerOf waits for a node that follows a feed, and has skipped nothing.
func readerOf(t *testing.T, nodes []*node, feed string) *node {
	t.Helper()
	found := -1
	testkit.Until(t, "a node follows the feed", func() bool {
		found = slices.IndexFunc(nodes, func(n *node) bool { return n.metric(`edgecache_feed_following{feed="`+feed+`"}`) == 1 })
		return found >= 0
	})
	if skipped := nodes[found].metric(`edgecache_feed_skipped_total{feed="` + feed + `"}`); skipped > 0 {
		t.Errorf("%v messages were skipped", skipped)
	}
	return nodes[found]
}

// runExample runs a program of the manual, which says in a comment what it prints.
func runExample(t *testing.T, source string, n *node) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "main.go")
	testkit.WriteFile(t, path, strings.ReplaceAll(source, "127.0.0.1:7400", n.data))
	want := regexp.MustCompile(`// prints: (.*\n)`).FindStringSubmatch(source)[1]
	if got, err := exec.Command("go", "run", path).CombinedOutput(); err != nil || string(got) != want {
		t.Fatalf("the example prints %q, %v; want %q", got, err, want)
	}
}
