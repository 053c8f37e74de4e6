package gossip_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

func TestAnInvalidationReachesEveryMember(t *testing.T) {
	t.Parallel()
	all := cluster(t, "edge-1", "edge-2", "edge-3")
	for _, m := range all {
		if a, err := m.lookup(); err != nil || a.Stale {
			t.Fatalf("%s: %+v, %v", m.name, a, err)
		}
	}
	fake := all[0].fake
	fake.Put("web", registry.Instance{ID: "b", Endpoints: []registry.Endpoint{{Address: "10.0.0.2", Port: 80}}})
	conf, err := all[1].invalidate(registry.LevelAll)
	if err != nil || len(conf.Confirmed) != 3 || len(conf.Pending)+len(conf.Fenced) != 0 {
		t.Fatalf("%+v, %v; want three that confirmed", conf, err)
	}
	for _, m := range all {
		a, err := m.lookup()
		if err != nil || a.Record.Instances[0].ID != "b" {
			t.Errorf("%s: %+v, %v; want what the registry says since", m.name, a.Record, err)
		}
	}
}

func TestADeadMemberIsFencedAndCatchesUp(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	all := cluster(t, "edge-1", "edge-2", "edge-3")
	dead := all[2]
	dead.stop()
	conf, err := all[0].invalidate(registry.LevelQuorum)
	if err != nil || !slices.Contains(conf.Pending, "edge-3") || len(conf.Confirmed) != 2 {
		t.Fatalf("quorum: %+v, %v", conf, err)
	}
	conf, err = all[0].invalidate(registry.LevelAll)
	if err != nil || !slices.Equal(conf.Fenced, []string{"edge-3"}) {
		t.Fatalf("all: %+v, %v; want edge-3 fenced", conf, err)
	}
	dead.start()
	dead.mustSync(true)
	testkit.Eventually(t, "edge-3 lacks nothing", func() error {
		for _, m := range all[0].node.Members(t.Context()) {
			if m.State != "alive" || m.Lag != 0 {
				return fmt.Errorf("%+v", m)
			}
		}
		return nil
	})
	if conf, err := all[0].invalidate(registry.LevelAll); err != nil || len(conf.Confirmed) != 3 {
		t.Errorf("%+v, %v", conf, err)
	}
}

func TestOfTwoTheSurvivorIsUnsyncedUntilTheOtherIsForgotten(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	all := cluster(t, "edge-1", "edge-2")
	survivor := all[0]
	if _, err := survivor.lookup(); err != nil {
		t.Fatal(err)
	}
	all[1].stop()
	survivor.mustSync(false)
	a, err := survivor.lookup()
	if err != nil || !a.Stale || a.Details&registry.DetailUnsynced == 0 {
		t.Errorf("unsynced: %+v, %v; want a stale answer that says so", a, err)
	}
	if err := survivor.node.Forget(t.Context(), "edge-9"); !errors.Is(err, registry.ErrNotFound) {
		t.Errorf("forget of nobody: %v", err)
	}
	if err := survivor.node.Forget(t.Context(), "edge-1"); err == nil {
		t.Error("forgot itself")
	}
	if err := survivor.node.Forget(t.Context(), "edge-2"); err != nil {
		t.Fatal(err)
	}
	survivor.mustSync(true)
	if a, err := survivor.lookup(); err != nil || a.Stale {
		t.Errorf("synced again: %+v, %v", a, err)
	}
	all[1].start() // it enters the cluster again
	all[1].mustSync(true)
	survivor.mustSync(true)
}

func TestALeavingMemberIsNotWaitedFor(t *testing.T) {
	t.Parallel()
	all := cluster(t, "edge-1", "edge-2", "edge-3")
	if !all[2].node.Leave(t.Context()) {
		t.Fatal("leave: still a member")
	}
	all[2].stop()
	conf, err := all[0].invalidate(registry.LevelAll)
	if err != nil || conf.Members != 2 || len(conf.Confirmed) != 2 || len(conf.Fenced) > 0 {
		t.Errorf("%+v, %v; want two members, and nobody fenced", conf, err)
	}
}

func TestASilentMemberIsForgottenInTime(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	all := clusterWith(t, func(o *gossip.Options) { o.Forget = 10 * time.Second }, "edge-1", "edge-2", "edge-3")
	all[2].stop()
	testkit.Eventually(t, "edge-3 is forgotten", func() error {
		for _, m := range all[0].node.Members(t.Context()) {
			if m.Name == "edge-3" && m.State != "left" {
				return errors.New(m.State)
			}
		}
		return nil
	})
	// The others wait for it at first, because it may be alive without their
	// knowing.
	testkit.Eventually(t, "edge-3 is waited for no more", func() error {
		conf, err := all[0].invalidate(registry.LevelAll)
		if err != nil || len(conf.Confirmed) != 2 {
			t.Fatalf("%+v, %v; want the two that are left", conf, err)
		}
		if len(conf.Fenced) > 0 {
			return fmt.Errorf("fenced: %q", conf.Fenced)
		}
		return nil
	})
}
