package gossip_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// expel makes a member expel another one.
func (m *member) expel(name string) {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(m.t.Context(), testkit.Patience)
	defer cancel()
	if err := m.node.Expel(ctx, name); err != nil {
		m.t.Fatalf("%s expels %s: %v", m.name, name, err)
	}
}

// For the other members, an expelled member is out at once, and it knows that
// itself. From then on it cannot change anything on the others, and learns
// nothing from them, even after all nodes restart.
func TestAnExpelledMemberStaysOut(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	all := sealedCluster(t, "edge-1", "edge-2", "edge-3", "edge-4")
	a, b, away, out := all[0], all[1], all[2], all[3]
	for _, m := range all {
		m.meets(3)
	}
	before := out.issue("before")
	testkit.Eventually(t, "what it sent before is taken", func() error {
		if got := a.logged(out); got < before.Seq {
			return fmt.Errorf("up to %d", got)
		}
		return nil
	})
	away.stop()
	a.expel("edge-4")
	for _, m := range []*member{a, b} {
		m.mustCall("edge-4", "expelled")
		m.mustSync(true)
	}
	out.mustSay("was expelled from the cluster")
	out.mustSync(false)
	b.meets(1) // of the three others, one is away and one is expelled

	if err := out.node.Expel(t.Context(), "edge-1"); err == nil {
		t.Error("an expelled member expels another")
	}
	after := out.issue("after")
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if r, err := out.node.Rotate(ctx, registry.KeyringInstall, "a key of who was expelled"); err == nil && r.Done {
		t.Errorf("an expelled member changes the others' keys: %+v", r)
	}

	away.start()
	away.mustCall("edge-4", "expelled")
	away.mustSync(true)
	for _, m := range []*member{a, out} {
		m.stop()
		m.start()
	}
	a.mustSync(true)
	a.mustCall("edge-4", "expelled")
	out.mustSay("was expelled from the cluster")
	conf, err := a.invalidate(registry.LevelAll)
	if err != nil || slices.Contains(conf.Confirmed, "edge-4") || len(conf.Confirmed) != 3 {
		t.Errorf("%+v, %v; want the other three to confirm", conf, err)
	}
	for _, m := range all[:3] {
		if got := m.secrets(); len(got) != 1 {
			t.Errorf("%s has the keys %v", m.name, got)
		}
		if _, last := m.has(before.Origin, before.Epoch); last != before.Seq {
			t.Errorf("%s has the records of who was expelled up to %d, want %d and not %d", m.name, last, before.Seq, after.Seq)
		}
	}
}

// has returns what a node's journal has of an epoch.
func (m *member) has(origin, epoch uint64) (start, last uint64) {
	m.t.Helper()
	err := m.store.Epochs(func(e registry.EpochState) bool {
		if e.Origin == origin && e.Epoch == epoch {
			start, last = e.Start, e.Last
		}
		return true
	})
	if err != nil {
		m.t.Error(err)
	}
	return start, last
}

// An expelled member has three ways to come back: with the old key, on its own
// disk or an empty one; with the new key, if it gets to know that; and on a
// copy of a member's disk.
func TestNoWayBackForWhoWasExpelled(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	all := sealedCluster(t, "edge-1", "edge-2", "edge-3")
	a, b, out := all[0], all[1], all[2]
	a.expel("edge-3")
	out.mustSay("was expelled from the cluster")
	out.stop()

	again := func(name, disk string) *member {
		t.Helper()
		m := newMember(t, name, registrytest.NewFake("r"), func(o *gossip.Options) {
			o.Label, o.SecretFile, o.Join = sealed, secretFile(t, firstKey), []string{a.node.Address(), b.node.Address()}
		})
		if disk != "" {
			copyDir(t, disk, m.dir)
		}
		m.start()
		return m
	}
	refused := "give it a newer key"
	fresh := again("edge-4", "") // while the key that it knows is still in force
	fresh.mustSay(refused)
	b.stop()
	disk := b.dir + " copied"
	copyDir(t, b.dir, disk)
	b.start()
	b.mustSync(true)
	twin := again("edge-5", disk)
	twin.mustSay(refused)
	a.mustSay("knows the key in use")

	for _, step := range []registry.KeyringStep{registry.KeyringInstall, registry.KeyringUse} {
		a.rotate(step, secondKey)
	}
	a.rotate(registry.KeyringRemove, firstKey)
	fresh.stop()
	twin.stop()
	fresh.start()
	twin.start()
	out.start()
	for _, m := range []*member{fresh, twin} {
		m.mustSay("no key in common")
	}
	for _, m := range []*member{out, fresh, twin} {
		if keys := m.secrets(); len(keys) != 1 || !strings.HasPrefix(keys[0], "the_first") {
			t.Errorf("%s was given a key: %v", m.name, keys)
		}
	}
	for _, m := range []*member{a, b} {
		m.mustSync(true)
		for name, state := range m.states() {
			if in := name == "edge-1" || name == "edge-2"; in != (state == "alive") {
				t.Errorf("%s calls %s %s", m.name, name, state)
			}
		}
	}

	anew := joiner(t, "edge-3", a, secondKey, func(*gossip.Options) {})
	anew.mustSync(true)
	conf, err := a.invalidate(registry.LevelAll)
	if err != nil || !slices.Equal(conf.Confirmed, []string{"edge-1", "edge-2", "edge-3"}) && len(conf.Confirmed) != 3 {
		t.Errorf("with the new key and an empty disk it is no member: %+v, %v", conf, err)
	}
}

// If one of two nodes is silent, the other one cannot expel it, because it may
// itself be the one that was cut off. An operator who knows better forgets the
// silent one first.
func TestTheCertificateOfAnExpelledMemberLetsNobodyIn(t *testing.T) {
	t.Parallel()
	certify := certified(t)
	all := clusterWith(t, certify, "edge-1", "edge-2", "edge-3")
	all[0].expel("edge-3")
	all[2].stop()
	join := func(name string, change func(*gossip.Options)) *member {
		m := newMember(t, name, all[0].fake, change)
		m.options.Join = []string{all[0].node.Address()}
		m.start()
		return m
	}
	join("disguised", func(o *gossip.Options) { o.TLS = all[2].options.TLS }).mustSay("the members refuse this node")
	join("edge-3", certify).mustSync(true)
}

func TestASilentMemberIsForgottenAndThenExpelled(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	all := sealedCluster(t, "edge-1", "edge-2")
	a, b := all[0], all[1]
	id := registry.NodeID(b.store.Node()).String()
	b.stop()
	a.mustSync(false)
	a.mustFail("edge-2")
	if err := a.node.Expel(t.Context(), id); err == nil || !strings.Contains(err.Error(), "forget dead members first") {
		t.Errorf("an unsynced node expels: %v", err)
	}
	if err := a.node.Forget(t.Context(), id); err != nil {
		t.Fatal(err)
	}
	a.mustSync(true)
	a.expel(id)
	b.start()
	b.mustSay("was expelled from the cluster")
	a.mustCallID(id, "expelled")
}

func copyDir(t *testing.T, from, to string) {
	t.Helper()
	err := os.CopyFS(to, os.DirFS(from))
	if err != nil && !errors.Is(err, fs.ErrExist) {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(to, "LOCK")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
}
