package cache_test

import (
	"context"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/cache/cachetest"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A crew is a cluster of caches in a synctest bubble. Each has its own way to the
// registry, so that a test can cut it for one node.
type crew struct {
	t     *testing.T
	whole bool // the registry is watched as a whole
	log   testkit.Buffer

	mu    sync.Mutex // protects the fields below, and those of the mates
	mates []*mate
	ids   []string // of the instances that all names have had, so that a new node gets the same revisions
	deaf  bool     // announcements are still on their way, so the tables stay as they are
}

// A mate is one node of a crew. It is the cache's Cluster.
type mate struct {
	cachetest.Alone
	*cache.Cache
	crew  *crew
	id    uint64
	fake  *registrytest.Fake
	reg   cache.Registry
	said  *ownership.Announcement
	table *ownership.Table
	heard bool

	behind   bool // the others lack every invalidation that this node has applied
	listAsks int  // how often the node has asked for a list

	lag atomic.Int64 // how long the node takes to react to a question for a copy

	announcing sync.Mutex // allows one change of said at a time
}

var crewNames = strings.Fields("a b c d e f g h i j k l m n o p")

// newCrew starts nodes whose TTL is an hour. Each change is that of one node.
func newCrew(t *testing.T, whole bool, changes ...func(*cache.Registry)) *crew {
	c := &crew{t: t, whole: whole, ids: []string{"1"}}
	for _, change := range changes {
		c.join(change)
	}
	time.Sleep(2 * time.Second)
	return c
}

func alike(*cache.Registry) {}

func (c *crew) join(change func(*cache.Registry)) *mate {
	m := &mate{crew: c, id: uint64(len(c.mates) + 1), fake: registrytest.NewFake("r"), said: &ownership.Announcement{}}
	m.fake.Caps = registry.Capabilities{Watch: true, WatchAll: c.whole, PushEmpty: true}
	for _, id := range c.ids {
		for _, name := range crewNames {
			m.fake.Put(name, instance(id))
		}
	}
	m.reg = watched("r", m.fake)
	change(&m.reg)
	m.Cache = open(c.t, func(o *cache.Options) {
		o.TTL, o.Members, o.Node = time.Hour, m, fmt.Sprint("n", m.id)
		o.Logger = slog.New(slog.NewTextHandler(&c.log, nil))
	}, m.reg)
	c.change(func() { c.mates, m.heard = append(c.mates, m), true })
	return m
}

// change changes the crew, and gives each node its new table.
func (c *crew) change(do func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if do(); c.deaf {
		return
	}
	for _, self := range c.mates {
		var members []ownership.Member
		for _, m := range c.mates {
			if m == self || m.heard && self.heard {
				members = append(members, ownership.Member{ID: m.id, Node: fmt.Sprint("n", m.id), Self: m == self, Synced: true, Said: m.said})
			}
		}
		self.table = ownership.Choose(members)
	}
}

// put gives all names another instance, as every node's registry has it.
func (c *crew) put(id string) {
	c.ids = append(c.ids, id)
	for _, m := range c.mates {
		for _, name := range crewNames {
			m.fake.Put(name, instance(id))
		}
	}
}

// answers returns the different answers that the node gives for all names.
func (m *mate) answers(get func(*cache.Cache, string) (registry.Answer, error)) string {
	var list []string
	for _, name := range crewNames {
		switch a, err := get(m.Cache, name); {
		case err != nil:
			list = append(list, "error")
		case a.Stale:
			list = append(list, ids(a)+" stale")
		default:
			list = append(list, ids(a))
		}
	}
	slices.Sort(list)
	return strings.Join(slices.Compact(list), ", ")
}

func asked(c *cache.Cache, name string) (registry.Answer, error) {
	return c.Lookup(context.Background(), query(name))
}

// askedTwice comes back for a name, so that it is watched.
func askedTwice(c *cache.Cache, name string) (registry.Answer, error) {
	asked(c, name)
	time.Sleep(time.Nanosecond)
	return asked(c, name)
}

func (m *mate) degraded() string {
	_, list := m.Ready()
	return strings.Join(fault.Texts(list), "; ")
}

func (m *mate) others() (list []*mate) {
	m.crew.mu.Lock()
	defer m.crew.mu.Unlock()
	for _, o := range m.crew.mates {
		if o != m && o.heard && m.heard {
			list = append(list, o)
		}
	}
	return list
}

func (m *mate) Announce(change func(*ownership.Announcement)) {
	m.announcing.Lock()
	defer m.announcing.Unlock()
	next := *m.said
	change(&next) // takes locks whose holders ask for the table, so the crew's lock must be free
	m.crew.change(func() { m.said = &next })
}

func (m *mate) Ownership() *ownership.Table {
	m.crew.mu.Lock()
	defer m.crew.mu.Unlock()
	return m.table
}

func (m *mate) AskToWatch(member uint64, r ownership.Request) {
	for _, o := range m.others() {
		if o.id == member {
			m.NoteWatchLeases(member, o.WatchFor(r))
		}
	}
}

func (m *mate) Owns(k registry.Key) bool {
	w, ok := m.Ownership().Registry(k.Registry).Owner(k.Name)
	return !ok || w.Self
}

func everythingLogged(_, _ uint64) uint64 { return math.MaxUint64 / 2 }

// copyFor reads the position first, because the copy does not know of an invalidation that comes after it.
func (m *mate) copyFor(to *mate, a registry.Ask) (cp registry.Copy, asOf registry.Position, ok bool) {
	asOf, _ = to.Began(everythingLogged)
	cp, ok = m.Copy(a)
	return cp, asOf, ok
}

func (m *mate) EachCopy(ctx context.Context, a registry.Ask) iter.Seq2[registry.Copy, registry.Position] {
	return onlyCopy(m.Fetch(ctx, a))
}

func (m *mate) Fetch(ctx context.Context, a registry.Ask) (cp registry.Copy, asOf registry.Position, ok bool) {
	w, able := m.Ownership().Registry(a.Owner.Registry).Deputy(a.Owner.Name)
	for _, o := range m.others() {
		if cp, asOf, ok := o.copyFor(m, a); ok && a.Any && (!a.OwnerOnly || able && o.id == w.ID) {
			return cp, asOf, true
		}
		if a.Any || !able || o.id != w.ID {
			continue
		}
		if !o.reactsInTime(ctx) {
			return cp, 0, false
		}
		if cp, asOf, ok = o.copyFor(m, a); !ok || !cp.Suits(a) {
			if o.Fill(ctx, a) {
				a.Younger = -1 // whatever the registry has just said is young enough
			}
			cp, asOf, ok = o.copyFor(m, a)
		}
	}
	return cp, asOf, ok && cp.Fresh
}

// reactsInTime waits for the node's lag, as far as a question with this context does.
func (m *mate) reactsInTime(ctx context.Context) bool {
	lag := time.Duration(m.lag.Load())
	if leisure := ownership.Leisure(ctx); lag > leisure && !ownership.IsPatient(ctx) {
		if retry.Sleep(ctx, leisure) != nil || !ownership.Hedge(ctx) {
			return false
		}
		lag -= leisure
	}
	return lag == 0 || retry.Sleep(ctx, lag) == nil
}

func (m *mate) FetchList(ctx context.Context, member uint64, r ownership.ListRequest) (list ownership.List, asOf registry.Position, ok bool) {
	m.crew.mu.Lock()
	m.listAsks++
	m.crew.mu.Unlock()
	for _, o := range m.others() {
		if o.id == member {
			o.FillList(ctx, r)
			list, ok = o.CopyList(r)
		}
	}
	asOf, _ = m.Began(everythingLogged)
	m.crew.mu.Lock()
	defer m.crew.mu.Unlock()
	if m.behind { // read last, because a test may set it and invalidate at the instant of a poll
		asOf = 0
	}
	return list, asOf, ok
}

func (m *mate) Publish(inv *registry.Invalidation, _ bool) {
	for _, o := range m.others() {
		o.Hint(inv)
	}
}

// The cache has methods of these names too.

func (m *mate) Confirmation(inv *registry.Invalidation) registry.Confirmation {
	return m.Alone.Confirmation(inv)
}

func (m *mate) Await(ctx context.Context, inv *registry.Invalidation, level registry.Level) (registry.Confirmation, error) {
	return m.Alone.Await(ctx, inv, level)
}

func (m *mate) OpenBody(ctx context.Context, from string, key registry.Key, id string, offset int64) (io.ReadCloser, error) {
	return m.Alone.OpenBody(ctx, from, key, id, offset)
}

func (m *mate) Push(of []registry.Ask) {
	for _, o := range m.others() {
		for _, a := range of {
			if cp, asOf, ok := m.copyFor(o, a); ok && cp.Fresh {
				o.Offer(cp, a.Source, asOf)
			}
		}
	}
}

// inBothWays runs a test for a registry whose names are watched one by one, and
// for one that is watched as a whole.
func inBothWays(t *testing.T, test func(t *testing.T, whole bool)) {
	for name, whole := range map[string]bool{"by name": false, "as a whole": true} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, whole) }) })
	}
}

// mustFollow changes all names, and demands that the nodes know of it at once.
// A node may have to fetch the new record, if the owner does not hold it.
func (c *crew) mustFollow(id string, mates ...*mate) {
	c.t.Helper()
	c.put(id)
	time.Sleep(10 * time.Millisecond)
	for _, m := range mates {
		got := m.answers(cached)
		if again := m.answersAgain(); outdated(got, id) || again != id {
			c.t.Errorf("n%d has %q and then %q after the change to %s", m.id, got, again, id)
		}
	}
}

// outdated reports whether one of some answers is fresh, and not the given one.
func outdated(answers, id string) bool {
	return slices.ContainsFunc(strings.Split(answers, ", "), func(s string) bool { return s != id && !strings.HasSuffix(s, "stale") })
}

// answersAgain returns the answers after the fetches that lookups start.
func (m *mate) answersAgain() string {
	m.answers(asked)
	time.Sleep(10 * time.Millisecond)
	return m.answers(cached)
}

func (c *crew) watches() (n int) {
	for _, m := range c.mates {
		n += m.fake.Watches()
	}
	return n
}

// oneWatchEach demands that no name is watched twice.
func (c *crew) oneWatchEach() {
	c.t.Helper()
	want := len(crewNames)
	if c.whole {
		want = 1
	}
	if got := c.watches(); got != want {
		c.t.Errorf("%d watches, want %d", got, want)
	}
}
