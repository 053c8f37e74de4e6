package lease_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// waitsForFleet returns how long wait=fleet takes at a node.
func waitsForFleet(t *testing.T, at *spy) time.Duration {
	t.Helper()
	began := time.Now()
	if _, err := at.Await(t.Context(), at.send(t, registry.ModeSoft, named("a/web")), registry.LevelFleet); err != nil {
		t.Fatal(err)
	}
	return time.Since(began)
}

func TestWaitingForTheFleetOutlastsALeafThatIsCutOff(t *testing.T) {
	for name, shorten := range map[string]func(*testing.T, *member, *journal) *member{
		"as it is": func(_ *testing.T, m *member, _ *journal) *member { return m },
		"after a reload": func(_ *testing.T, m *member, _ *journal) *member {
			m.SetLease(5 * time.Second)
			return m
		},
		"after a restart": func(t *testing.T, m *member, j *journal) *member {
			m.stop()
			return openMember(t, j, 5*time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				j := newJournal(1)
				m, l := openMember(t, j, term), openLeaf(t, nil)
				l.connect(t, m.Parent, mayAll).Close()
				m = shorten(t, m, j)
				if !l.Synced() {
					t.Error("the leaf's lease has ended with its connection")
				}
				if took := waitsForFleet(t, m.cache); took > term || l.Synced() {
					t.Errorf("after %s, synced: %v", took, l.Synced())
				}
				if took := waitsForFleet(t, m.cache); took > time.Second {
					t.Errorf("the next wait took %s", took)
				}
			})
		})
	}
}

func TestALeafCatchesUpFromAMemberThatHasRestarted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJournal(1)
		m, l := openMember(t, j, term), openLeaf(t, nil)
		m.cache.send(t, registry.ModeSoft, named("a/old"))
		l.connect(t, m.Parent, mayAll).Close()
		m.cache.send(t, registry.ModeHard, named("a/web"))
		m.stop()
		l.connect(t, openMember(t, j, term).Parent, mayAll)
		l.cache.saw(t, "verify everything", "hard a/web")
	})
}

func TestAMemberKeepsRecordsForAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, l := openMember(t, newJournal(1), term), openLeaf(t, nil)
		l.connect(t, m.Parent, mayAll).Close()
		m.cache.send(t, registry.ModeSoft, named("a/gone"))
		pass(time.Minute)
		m.cache.send(t, registry.ModeSoft, named("a/kept"))
		pass(time.Hour - time.Second*30)
		if seq, _ := m.KeepsFrom(registry.EpochID{Origin: 1, Epoch: 1}); seq != 2 {
			t.Errorf("the journal is to keep the records from %d on", seq)
		}
		l.connect(t, m.Parent, mayAll)
		l.cache.saw(t, "verify everything", "verify everything", "soft a/kept", "verify everything")
	})
}

func TestLeavesHearNothingOfOtherMembersThatTheirParentKeepsFromClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newJournal(1)
		m, here, away := openMember(t, j, term), openLeaf(t, nil), openLeaf(t, nil)
		line := here.connect(t, m.Parent, mayAll)
		away.connect(t, m.Parent, mayAll).Close()
		change := &registry.Invalidation{Origin: 2, Epoch: 1, Seq: 1, Mode: registry.ModeSoft,
			Selectors: []registry.Selector{named("unknown/secret"), named("a/web")}, Versions: make([]registry.Revision, 2)}
		_ = j.Records(t.Context(), []registry.Received{{Inv: change}})
		m.Publish(change, true)
		joined, _ := protocol.ParseRecord(protocol.AppendChange(nil, protocol.RecordID{EpochID: change.EpochID(), Seq: 2}, protocol.Member{Name: "core-2"}))
		m.Applied([]protocol.Record{joined})
		pass(delay)
		here.cache.saw(t, "verify everything", "soft a/web", "soft")

		line.Close()
		m.stop()
		away.connect(t, openMember(t, j, term).Parent, mayAll)
		away.cache.saw(t, "verify everything", "soft unknown/ a/")
	})
}

func TestLeavesFollowAMemberThatInvalidatesEverything(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, site, shop := openMember(t, newJournal(1), term), openLeaf(t, nil), openLeaf(t, nil)
		site.connect(t, m.Parent, mayAll)
		shop.connect(t, site.Parent(), mayAll)
		m.Raised(protocol.Raise{Mode: registry.ModeHard, Adopt: []protocol.Adoption{{EpochID: registry.EpochID{Origin: 2}, Upto: 9, Hard: 3}}})
		pass(time.Second)
		m.Raised(protocol.Raise{Mode: registry.ModeVerify})
		pass(time.Second)
		shop.cache.saw(t, "verify everything", "hard everything", "verify everything")
	})
}
