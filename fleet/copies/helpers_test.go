package copies_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/fleet/copies"
	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// oneWay is the delay of each link.
const oneWay = 10 * time.Millisecond

// A node is a real cache that can be a parent. It stands in for package lease, and passes on no
// invalidation by itself.
type node struct {
	*cache.Cache
	t      *testing.T
	parent *copies.Parent
	policy atomic.Pointer[cache.Policy]

	*copies.Leaf               // nil on a member
	lacksFrom    atomic.Uint64 // the position of the first invalidation that the parent lacks; 0: none
	unsynced     atomic.Bool
	forgetful    atomic.Bool  // its cache shows no base
	heard        atomic.Int64 // news
	line         *link.Line
	frames       frameCount
	rate         int                  // of the next connection
	delay        time.Duration        // of its next link; 0: oneWay
	roundTrip    atomic.Int64         // to the member
	own          func(*cache.Options) // what a leaf sets itself; may be nil
}

type leafCache struct {
	copies.LeafCache
	of *node
}

func (c leafCache) InMemory(key registry.Key) *registry.Record {
	if c.of.forgetful.Load() {
		return nil
	}
	return c.LeafCache.InMemory(key)
}

func (c leafCache) Heard(n ask.News) { c.of.heard.Add(1); c.LeafCache.Heard(n) }

type heritage struct {
	Policy     cache.Policy
	Registries []cache.Inherited
}

func options(change func(*cache.Options)) cache.Options {
	o := cache.Defaults()
	if o.Jitter = 0; change != nil {
		change(&o)
	}
	return o
}

func (n *node) open(o cache.Options) *node {
	var err error
	if n.Cache, err = cache.New(o); err != nil {
		n.t.Fatal(err)
	}
	n.policy.Store(&o.Policy)
	n.parent = copies.NewParent(copies.ParentOptions{Cache: n.Cache, Stamp: func(*link.Conn) uint64 { return 0 },
		Heritage: func(r *link.Rights) []byte {
			text, _ := json.Marshal(heritage{*n.policy.Load(), n.Bequeath(r.Reads)}) // these types always can be
			return text
		}})
	if n.Leaf != nil {
		n.Leaf.Open(leafCache{n.Cache, n})
	}
	if err := n.Cache.Open(); err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { n.Cache.Close(); n.parent.Close() })
	return n
}

func member(t *testing.T, change func(*cache.Options), list ...cache.Registry) *node {
	o := options(change)
	o.Registries = list
	return (&node{t: t}).open(o)
}

type leafCluster struct {
	*copies.Leaf
	unsynced *atomic.Bool
}

func (leafCluster) Submit(*registry.Invalidation, registry.Position) {}
func (leafCluster) Publish(*registry.Invalidation, bool)             {}
func (c leafCluster) Synced() bool                                   { return !c.unsynced.Load() }
func (leafCluster) Confirmation(*registry.Invalidation) registry.Confirmation {
	return registry.Confirmation{}
}

func (leafCluster) Await(context.Context, *registry.Invalidation, registry.Level) (registry.Confirmation, error) {
	return registry.Confirmation{}, nil
}

func orphan(t *testing.T) *node { return (&node{t: t}).asLeaf() }

func (n *node) asLeaf() *node {
	n.Leaf = copies.NewLeaf(copies.LeafOptions{Inherit: n.inherit, Position: func(uint64) (registry.Position, bool) {
		if first := n.lacksFrom.Load(); first != 0 {
			return registry.Position(first - 1), true
		}
		return n.Began(func(_, _ uint64) uint64 { return math.MaxUint64 })
	}})
	o := options(n.own)
	o.Parent, o.RoundTrip = leafCluster{n.Leaf, &n.unsynced}, func() time.Duration { return time.Duration(n.roundTrip.Load()) }
	return n.open(o)
}

func leafOf(parent *node, rules ...string) *node {
	n := orphan(parent.t)
	n.connect(parent, rules...)
	return n
}

func (n *node) inherit(text []byte) error {
	var h heritage
	if err := json.Unmarshal(text, &h); err != nil {
		return err
	}
	var list []cache.Registry
	for _, in := range h.Registries {
		list = append(list, in.Registry())
	}
	return n.reload(func(o *cache.Options) { *o = options(n.own); o.Policy = h.Policy }, list...)
}

func (n *node) reload(change func(*cache.Options), list ...cache.Registry) error {
	o := options(change)
	n.policy.Store(&o.Policy)
	defer n.parent.Reloaded()
	return n.Reload(list, o)
}

func (n *node) connect(parent *node, rules ...string) {
	n.dial(parent, rules...)
	pass(10*oneWay + n.delay)
}

func (n *node) dial(parent *node, rules ...string) {
	reads, err := registry.ParseReads(rules)
	if err != nil {
		n.t.Fatal(err)
	}
	if n.line != nil {
		n.line.Close()
	}
	n.line = link.Pipe(link.PipeOptions{Parent: counting{parent.parent, &n.frames}, Leaf: recording{n.Leaf, &n.frames}, Delay: cmp.Or(n.delay, oneWay),
		Rate: n.rate, ParentPeer: link.Peer{Name: "above", Minor: link.Minor}, LeafPeer: link.Peer{Minor: link.Minor},
		Rights: link.Rights{Reads: reads}})
	n.t.Cleanup(n.line.Close)
	n.roundTrip.Store(int64(2*n.delay) + parent.roundTrip.Load())
}

// A frameCount has how many frames a leaf has sent, and all bytes that it has got.
type frameCount struct {
	up   atomic.Int64
	mu   sync.Mutex // protects the field below
	down []byte
}

func (f *frameCount) got() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return string(f.down)
}

type counting struct {
	link.Handler
	count *frameCount
}

func (c counting) Received(conn *link.Conn, frame []byte) {
	c.count.up.Add(1)
	c.Handler.Received(conn, frame)
}

type recording counting

func (r recording) Received(conn *link.Conn, frame []byte) {
	r.count.mu.Lock()
	r.count.down = append(r.count.down, frame...)
	r.count.mu.Unlock()
	r.Handler.Received(conn, frame)
}

func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func instance(id string) registry.Instance {
	return registry.Instance{ID: id, Health: registry.HealthPassing, Weight: registry.DefaultWeight,
		Endpoints: []registry.Endpoint{{Address: "10.0.0.1", Port: uint16(id[0])}}}
}

// fake returns a registry with the instance a under each name.
func fake(names ...string) *registrytest.Fake {
	f := registrytest.NewFake("r")
	for _, name := range names {
		f.Put(name, instance("a"))
	}
	return f
}

func polled(name string, f *registrytest.Fake) cache.Registry {
	return cache.Registry{Name: name, Type: "fake", Kind: registry.KindService, Source: f}
}

func watched(name string, f *registrytest.Fake) cache.Registry {
	r := polled(name, f)
	r.Watch = true
	return r
}

func (n *node) ask(name string, change ...func(*registry.Query)) (registry.Answer, error) {
	q := &registry.Query{Name: name, MaxAge: -1, Timeout: 5 * time.Second}
	for _, c := range change {
		c(q)
	}
	return n.Lookup(context.Background(), q)
}

func onlyCached(q *registry.Query) { q.OnlyCached = true }

func maxAge(d time.Duration) func(*registry.Query) { return func(q *registry.Query) { q.MaxAge = d } }

// says checks the instances of an answer and whether it is stale, or the sentinel of its error.
func (n *node) says(want, name string, change ...func(*registry.Query)) registry.Answer {
	n.t.Helper()
	a, err := n.ask(name, change...)
	var got []string
	if e, ok := errors.AsType[*registry.LookupError](err); ok {
		got = append(got, e.Err.Error())
	} else {
		for _, in := range a.Record.Instances {
			got = append(got, in.ID)
		}
		if a.Stale {
			got = append(got, "stale")
		}
	}
	if strings.Join(got, " ") != want {
		n.t.Fatalf("%s: got %q (%v), want %q", name, got, err, want)
	}
	return a
}

// loadList gets the first list through a parent that lacks it too. That parent sends its answer and the news
// of its new list in either order, so the leaf may call the list stale until it has asked again.
func (n *node) loadList() {
	n.t.Helper()
	if page, err := n.Names(context.Background(), &registry.NamesQuery{Limit: 100}); err != nil || !page.Complete {
		n.t.Fatalf("the first list: %+v, %v", page, err)
	}
	pass(2 * oneWay)
}

func (n *node) lists(want string) registry.NamesPage {
	n.t.Helper()
	page, err := n.Names(context.Background(), &registry.NamesQuery{Limit: 100})
	var got []string
	for _, row := range page.Rows {
		got = append(got, row.Name)
	}
	if page.Stale {
		got = append(got, "stale")
	}
	if text := strings.Join(got, " "); text != want || err != nil {
		n.t.Fatalf("list: got %q (%v), want %q", text, err, want)
	}
	return page
}

// invalidate applies an invalidation on this node alone, and returns its position.
func (n *node) invalidate(mode registry.Mode, name string) uint64 {
	return n.Apply(&registry.Invalidation{Mode: mode, Selectors: []registry.Selector{{Key: registry.Key{Name: name}}}}).Position
}

func numbered(n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprintf("svc-%d", i))
	}
	return names
}
