package e2e_test

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/redis/rueidis"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/feed/nats/natstest"
)

var feedWrites = flag.Int("feed.writes", 6000, "how many values two writers write to Redis while nodes follow what they tell")

const (
	writtenKeys = 400
	writersAt   = 8 // keys at a time
	shortest    = 15 * time.Second

	// agreeWithin is when a node that differs from Redis counts as wrong for good.
	// Its answers are fresh for an hour, so nothing but the feed can mend them.
	agreeWithin = 3 * time.Minute
)

// startRedis starts a real Redis at a host until the test ends.
func startRedis(t *testing.T, host string) (client rueidis.Client, address string) {
	t.Helper()
	program := testkit.Installed(t, "redis", "redis-server")
	port := testkit.Ports(t, 1)[0]
	address = net.JoinHostPort(host, port)
	server := testkit.Start(t, program, "--bind", host, "--port", port, "--protected-mode", "no", "--save", "")
	server.Await("Redis answers", func() (err error) {
		client, err = rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{address}, DisableCache: true})
		return err
	})
	t.Cleanup(client.Close)
	return client, address
}

// A front answers with the values that Redis has.
type front struct {
	redis rueidis.Client
	calls atomic.Int64
}

// ServeHTTP delays some answers, which may therefore be outdated when they
// arrive, and refuses others.
func (f *front) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f.calls.Add(1)
	value, err := f.redis.Do(r.Context(), f.redis.B().Get().Key(r.URL.Path[1:]).Build()).AsBytes()
	chance := rand.IntN(64)
	if chance < 8 {
		<-time.After(rand.N(30 * time.Millisecond))
	}
	switch {
	case rueidis.IsRedisNil(err):
		http.NotFound(w, r)
	case err != nil || chance == 63:
		http.Error(w, "not now", http.StatusServiceUnavailable)
	default:
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(value) // the client may have gone
	}
}

// A drift is a cluster in front of Redis that hears of changes by a topic only.
type drift struct {
	*fleet
	broker *natstest.Server
	links  []*brokerLink
	redis  rueidis.Client
	keys   []string
	params string // of a lookup
}

const usersFeed = `feeds: [{name: user-events, type: nats, address: "nats://%s", stream: USERS, subject: "users.>", registry: users, value: /value, time: /time}]`

func newDrift(t *testing.T, kind string) *drift {
	t.Helper()
	d := &drift{broker: natstest.Open(t, "")}
	d.broker.Stream(jetstream.StreamConfig{Name: "USERS", Subjects: []string{"users.>"}})
	o := outfit{nodes: 3, binary: program}
	if *feedWrites > 100_000 {
		o.binary = shipped(t)
	}
	var users string
	o.registries = func(f *fleet, i int) string {
		if d.redis == nil {
			var address string
			d.redis, address = startRedis(t, f.network.outside())
			users = d.registry(t, kind, address)
		}
		d.links = append(d.links, newBrokerLink(t, f.network.outside(), strings.TrimPrefix(d.broker.URL(), "nats://")))
		return users + "\n" + fmt.Sprintf(usersFeed, d.links[i].address)
	}
	d.fleet = newFleet(t, o)
	for i := range writtenKeys {
		d.keys = append(d.keys, "k"+strconv.Itoa(i))
	}
	return d
}

// registry returns the configuration of a registry that only the feed can tell of
// changes: it does not watch Redis, and no answer grows old during the test.
func (d *drift) registry(t *testing.T, kind, address string) string {
	t.Helper()
	if kind == "redis" {
		d.params = "&kind=value"
		return fmt.Sprintf(`registries: [{name: users, type: redis, address: %q, watch: false, poll: 1h, ttl: 1h, rate: 0}]`, address)
	}
	host, _, _ := net.SplitHostPort(address)
	l, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: &front{redis: d.redis}}
	go func() { _ = server.Serve(l) }() // ends with Close
	t.Cleanup(func() { _ = server.Close() })
	return fmt.Sprintf(`registries: [{name: users, type: httpjson, address: "http://%s", path: "/{name}", ttl: 1h, rate: 0, retries: 0}]`, l.Addr())
}

// lookup asks a node for a key.
func (d *drift) lookup(i int, key string) (*answer, error) {
	return d.send(patience, http.MethodGet, d.sites[i].data+"/v1/services/"+key+"?view=document"+d.params, nil)
}

// keepHot looks keys up at all nodes until ctx ends.
func (d *drift) keepHot(ctx context.Context, lookups *atomic.Int64) {
	for i := 0; ctx.Err() == nil; i++ {
		if _, err := d.lookup(i%len(d.sites), d.keys[rand.IntN(len(d.keys))]); err == nil {
			lookups.Add(1)
		}
		<-time.After(rand.N(4 * time.Millisecond))
	}
}

// trouble breaks nodes, the network between them, their ways to the broker, and
// the broker, until the writers have ended.
func (d *drift) trouble(tb *trouble, ended func() bool) {
	for began := time.Now(); !d.t.Failed() && (!ended() || time.Since(began) < shortest); {
		i := tb.random.IntN(len(d.links))
		d.links[i].cut(true)
		tb.last(3*time.Second, tb.varied)
		d.links[i].cut(false)
		d.broker.Kill()
		tb.last(time.Second, tb.varied)
		d.broker.Start()
		tb.counts["broker killed"]++
		tb.counts["cut off from the broker"]++
	}
}

// feeds tells for each node how its feed is.
func (d *drift) feeds() (text string) {
	for i, s := range d.sites {
		a, err := d.send(patience, http.MethodGet, s.admin+"/v1/status", nil)
		if err != nil {
			return err.Error()
		}
		_, feeds, _ := strings.Cut(string(a.body), `"feeds":`)
		feeds, _, _ = strings.Cut(feeds, "]")
		text += fmt.Sprintf("edge-%d: %s\n", i+1, feeds)
	}
	return text
}

// agrees returns nil once a node has what Redis has for a key, and does not doubt
// it.
func (d *drift) agrees(i int, key, want string, end time.Time) error {
	for {
		a, err := d.lookup(i, key)
		if err == nil && a.status == http.StatusOK && string(a.body) == want && !a.detail("stale-") && !a.detail("unsynced") {
			return nil
		}
		if time.Now().After(end) {
			return fmt.Errorf("edge-%d: %v, %v; Redis has %s", i+1, a, err, want)
		}
		<-time.After(10 * time.Millisecond)
	}
}

// Two writers in two regions, whose clocks differ by an hour, write to the same
// keys, and tell a topic about it. What they tell crosses what they write in all
// ways. A cache that believes the topic ends up with other values than Redis, and
// keeps them for good. The nodes must not, whatever breaks meanwhile.
func TestNoNodeDriftsFromRedis(t *testing.T) {
	for _, kind := range []string{"httpjson", "redis"} {
		t.Run(kind, func(t *testing.T) { testDrift(t, kind) })
	}
}

func testDrift(t *testing.T, kind string) {
	seed := *clusterSeed
	if seed == 0 {
		seed = rand.Uint64()
	}
	d := newDrift(t, kind)
	t.Logf("repeat with -run %s -feed.writes %d -cluster.seed %d; connected by %v", t.Name(), *feedWrites, seed, d.network)
	conn, err := nats.Connect(d.broker.URL(), nats.MaxReconnects(-1), nats.ReconnectWait(50*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	topic, err := jetstream.New(conn)
	if err != nil {
		t.Fatal(err)
	}

	w := &rivals{redis: d.redis, topic: topic, keys: d.keys}
	defer w.wg.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for _, key := range d.keys { // so that each key has a value
		w.cross(ctx, key, "AaBb", "first")
	}
	var lookups atomic.Int64
	for range 4 {
		w.wg.Go(func() { d.keepHot(ctx, &lookups) })
	}
	pause := shortest * writersAt * time.Duration(len(regions)) / time.Duration(*feedWrites)
	if pause < time.Millisecond {
		pause = 0
	}
	began := time.Now()
	w.meet(ctx, seed, *feedWrites, writersAt, pause)
	tb := &trouble{f: d.fleet, random: rand.New(rand.NewPCG(seed, 0)), down: map[int]bool{}, counts: map[string]int{}}
	d.trouble(tb, func() bool { return w.meeting.Load() == 0 })
	wrote := time.Since(began)
	testkit.Eventually(t, "all nodes are synced", d.synced)
	d.mustAgree(ctx, topic, w)
	t.Logf("%d values written in %s, %d messages sent again, %d lookups, faults: %v", w.written.Load(), wrote.Round(time.Second), w.again.Load(), lookups.Load(), tb.counts)
}

// mustAgree checks that all nodes soon have what Redis has, and that caches which
// believe the topic do not.
func (d *drift) mustAgree(ctx context.Context, topic jetstream.JetStream, w *rivals) {
	d.t.Helper()
	values := map[string]string{}
	for _, key := range d.keys {
		value, err := d.redis.Do(ctx, d.redis.B().Get().Key(key).Build()).ToString()
		if err != nil {
			d.t.Fatal(err)
		}
		values[key] = value
	}
	began := time.Now()
	var wrong atomic.Int64
	var readers sync.WaitGroup
	for reader := range writersAt * len(d.sites) {
		readers.Go(func() {
			for k := reader / len(d.sites); k < len(d.keys); k += writersAt {
				err := d.agrees(reader%len(d.sites), d.keys[k], values[d.keys[k]], began.Add(agreeWithin))
				if err != nil && wrong.Add(1) < 4 {
					d.t.Errorf("not within %s: %v\n%s", agreeWithin, err, d.feeds())
				}
			}
		})
	}
	readers.Wait()
	took := time.Since(began)

	byOrder, byClock := &hearsay{values: map[string]told{}}, &hearsay{byClock: true, values: map[string]told{}}
	messages, err := replay(ctx, topic, byOrder, byClock)
	if err != nil {
		d.t.Fatal(err)
	}
	for name, cache := range map[string]*hearsay{"the order of the topic": byOrder, "the clocks of the writers": byClock} {
		drifted := 0
		for key, value := range values {
			if string(cache.values[key].Value) != value {
				drifted++
			}
		}
		if drifted == 0 {
			d.t.Errorf("a cache that believes %s has what Redis has, so this test shows nothing", name)
		}
		d.t.Logf("a cache that believes %s is wrong for good about %d of %d keys", name, drifted, len(values))
	}
	d.t.Logf("%d answers of nodes differ from Redis %s after the nodes were synced; %d messages", wrong.Load(), took.Round(time.Millisecond), messages)
}
