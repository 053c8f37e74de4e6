package gossip_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
	"github.com/edgecache/edgecache/store"
)

// A member is a node of a test's cluster, with a real store, a real cache and
// real streams.
type member struct {
	t       testing.TB
	name    string
	dir     string
	options gossip.Options
	fake    *registrytest.Fake
	watch   bool // the cache watches the registry for changes
	serve   func(context.Context, uint64, []byte) []byte
	journal func(*store.Store) gossip.Log   // nil: the store itself
	local   func(*cache.Cache) gossip.Local // nil: the cache itself

	store *store.Store
	cache *cache.Cache
	node  *gossip.Node
}

func newMember(t testing.TB, name string, fake *registrytest.Fake, change func(*gossip.Options)) *member {
	o := gossip.Defaults()
	// The others go on calling a member that has stopped, and a restart listens at the same addresses.
	o.PeerListen, o.Listen, o.Name, o.ReadyAfter = testkit.Address(t), testkit.Address(t), name, time.Minute
	if change != nil {
		change(&o)
	}
	return &member{t: t, name: name, dir: filepath.Join(t.TempDir(), name), options: o, fake: fake}
}

func (m *member) start() {
	m.t.Helper()
	so := store.Defaults()
	so.Dir, so.MaxBytes, so.MinFree = m.dir, 64<<20, 0
	var err error
	if m.store, err = store.Open(so); err != nil {
		m.t.Fatal(err)
	}
	o := m.options
	if o.Log = m.store; m.journal != nil {
		o.Log = m.journal(m.store)
	}
	if m.node, err = gossip.New(o); err != nil {
		m.t.Fatal(err)
	}
	m.node.Serve(m.serve)
	co := cache.Defaults()
	co.Node, co.Store, co.Journal, co.Clock, co.Members = m.name, m.store, m.store, m.store.Clock(), m.node
	co.Registries = []cache.Registry{{Name: "r", Type: "fake", Kind: registry.KindService, Source: m.fake, Identity: "r", Watch: m.watch, Timeout: testkit.Patience}}
	if m.cache, err = cache.New(co); err != nil {
		m.t.Fatal(err)
	}
	if err := m.cache.Open(); err != nil {
		m.t.Fatal(err)
	}
	var local gossip.Local = m.cache
	if m.local != nil {
		local = m.local(m.cache)
	}
	if err := m.node.Open(local); err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(m.stop)
}

func (m *member) stop() {
	if m.node == nil {
		return
	}
	if err := errors.Join(m.node.Close(), m.cache.Close(), m.store.Close()); err != nil {
		m.t.Errorf("%s: %v", m.name, err)
	}
	m.node = nil
}

func (m *member) lookup() (registry.Answer, error) {
	return m.cache.Lookup(m.t.Context(), &registry.Query{Name: "web", MaxAge: -1, Timeout: testkit.Patience, Select: registry.DefaultSelect})
}

// invalidate invalidates a name, and returns who has confirmed that at the
// given level.
func (m *member) invalidate(level registry.Level) (registry.Confirmation, error) {
	m.t.Helper()
	inv := &registry.Invalidation{Mode: registry.ModeVerify, Selectors: []registry.Selector{{Key: registry.Key{Name: "web"}}}}
	if err := m.cache.Invalidate(m.t.Context(), inv); err != nil {
		m.t.Fatalf("%s: %v", m.name, err)
	}
	ctx, cancel := context.WithTimeout(m.t.Context(), testkit.Patience)
	defer cancel()
	return m.cache.Await(ctx, inv.ID(), level)
}

func (m *member) mustSync(want bool) {
	m.t.Helper()
	testkit.Eventually(m.t, fmt.Sprintf("%s: synced %t", m.name, want), func() error {
		if m.node.Synced() != want {
			return errors.New("not yet")
		}
		return nil
	})
}

// cluster starts nodes. All but the first one join the cluster at the first
// one's address.
func cluster(t testing.TB, names ...string) []*member {
	t.Helper()
	return clusterWith(t, func(*gossip.Options) {}, names...)
}

// clusterWith is like cluster, with other options.
func clusterWith(t testing.TB, change func(*gossip.Options), names ...string) []*member {
	t.Helper()
	fake := registrytest.NewFake("r")
	fake.Put("web", registry.Instance{ID: "a", Endpoints: []registry.Endpoint{{Address: "10.0.0.1", Port: 80}}})
	var all []*member
	for i, name := range names {
		m := newMember(t, name, fake, func(o *gossip.Options) {
			change(o)
			if i > 0 {
				o.Join = []string{all[0].node.Address()}
			}
		})
		m.start()
		m.mustSync(true)
		all = append(all, m)
	}
	for _, m := range all {
		testkit.Eventually(t, m.name+" knows all", func() error {
			if list := m.node.Members(t.Context()); len(list) != len(names) {
				return fmt.Errorf("members %v", list)
			}
			return nil
		})
		m.mustSync(true)
	}
	return all
}

const (
	firstKey  = "the first key of the cluster"
	secondKey = "the second key of the cluster"
	sealed    = "a label"
)

// sealedCluster is like cluster, with a label and a secret_file for each node.
func sealedCluster(t *testing.T, names ...string) []*member {
	t.Helper()
	return clusterWith(t, func(o *gossip.Options) {
		o.Label, o.Zone, o.Version = sealed, "zone-of-"+o.Name, "4cdbddc"
		o.SecretFile = secretFile(t, firstKey)
	}, names...)
}

func secretFile(t testing.TB, keys ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(path, []byte(strings.Join(keys, "\n")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// meets waits until a node's memberlist knows a number of other nodes.
func (m *member) meets(others int) {
	m.t.Helper()
	testkit.Eventually(m.t, m.name+" meets the others", func() error {
		if n := m.node.Met(); n != others {
			return fmt.Errorf("it knows %d, want %d", n, others)
		}
		return nil
	})
}

// logged returns the greatest sequence in a node's journal from an origin's
// present epoch.
func (m *member) logged(origin *member) (last uint64) {
	m.t.Helper()
	err := m.store.Epochs(func(e registry.EpochState) bool {
		if e.Origin == origin.store.Node() && e.Epoch == origin.store.Epoch() {
			last = e.Last
		}
		return true
	})
	if err != nil {
		m.t.Error(err)
	}
	return last
}

func (m *member) issue(tags ...string) *registry.Invalidation {
	m.t.Helper()
	inv := &registry.Invalidation{Mode: registry.ModeVerify}
	for _, tag := range tags {
		inv.Selectors = append(inv.Selectors, registry.Selector{Tag: tag})
	}
	if err := m.cache.Invalidate(m.t.Context(), inv); err != nil {
		m.t.Fatalf("%s: %v", m.name, err)
	}
	return inv
}

// nonMember runs memberlist as a program that is not edgecache would.
func nonMember(t *testing.T, label string, key []byte) *memberlist.Memberlist {
	t.Helper()
	c := memberlist.DefaultLocalConfig()
	c.Name, c.BindAddr, c.BindPort, c.AdvertiseAddr = "stranger", "127.0.0.1", 0, "127.0.0.1"
	c.Label, c.SecretKey, c.Logger = label, key, log.New(io.Discard, "", 0)
	list, err := memberlist.Create(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := list.Shutdown(); err != nil {
			t.Error(err)
		}
	})
	return list
}

// mustCallID waits until a node reports a state for the member with an id.
func (m *member) mustCallID(id, state string) {
	m.t.Helper()
	testkit.Eventually(m.t, fmt.Sprintf("%s calls %s %q", m.name, id, state), func() error {
		list := m.node.Members(m.t.Context())
		for _, one := range list {
			if one.ID == id && one.State == state {
				return nil
			}
		}
		return fmt.Errorf("it has %+v", list)
	})
}

// mustFail waits until a node reports that a member with this name does not
// answer.
func (m *member) mustFail(name string) {
	m.t.Helper()
	testkit.Eventually(m.t, fmt.Sprintf("%s misses %s", m.name, name), func() error {
		list := m.node.Members(m.t.Context())
		for _, one := range list {
			if one.Name == name && one.State == "failed" {
				return nil
			}
		}
		return fmt.Errorf("it has %+v", list)
	})
}

// mustBeWell waits until a node reports no problems.
func (m *member) mustBeWell() {
	m.t.Helper()
	testkit.Eventually(m.t, m.name+" is well", func() error {
		if list := m.node.Degraded(); len(list) > 0 {
			return fmt.Errorf("it says %q", list)
		}
		return nil
	})
}

// mustSay waits until a text is among the problems that a node reports.
func (m *member) mustSay(what string) {
	m.t.Helper()
	testkit.Eventually(m.t, m.name+" says "+what, func() error {
		if list := m.node.Degraded(); !strings.Contains(strings.Join(list, "\n"), what) {
			return fmt.Errorf("it says %q", list)
		}
		return nil
	})
}

// states returns the states that a node reports for the members, by their
// names.
func (m *member) states() map[string]string {
	list := map[string]string{}
	for _, one := range m.node.Members(m.t.Context()) {
		list[one.Name] = one.State
	}
	return list
}

// mustCall waits until a node reports a state for a member with this name.
func (m *member) mustCall(other, state string) {
	m.t.Helper()
	testkit.Eventually(m.t, fmt.Sprintf("%s calls %s %q", m.name, other, state), func() error {
		if is := m.states(); is[other] != state {
			return fmt.Errorf("it has %v", is)
		}
		return nil
	})
}
