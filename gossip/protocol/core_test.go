package protocol_test

import (
	"reflect"
	"slices"
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
)

const (
	second      = protocol.Second
	millisecond = protocol.Millisecond
)

func TestFirstNodeBeginsAlone(t *testing.T) {
	c := newCluster(t)
	a := c.start(1, protocol.Config{})
	c.run(0)
	if want := []protocol.Member{{ID: 1, Entry: 1, In: true, Name: "edge-1", Address: "edge-1:7946"}}; !slices.Equal(a.core.Members(), want) {
		t.Errorf("members are %+v, want %+v", a.core.Members(), want)
	}
	if a.until != protocol.Forever {
		t.Errorf("synced until %d, want for ever: there is nobody to hear from", a.until)
	}
}

func TestSecondNodeEnters(t *testing.T) {
	c := newCluster(t)
	a := c.start(1, protocol.Config{})
	b := c.start(2, protocol.Config{Join: true, Alone: protocol.Forever})
	c.run(second)
	if b.until != 0 || len(b.core.Members()) != 0 {
		t.Errorf("before it found the first: synced until %d, members %+v", b.until, b.core.Members())
	}
	c.connect(b, a)
	c.run(100 * millisecond) // it requests the record of the first node's entry after 50 ms
	for _, n := range []*node{a, b} {
		m := n.core.Members()
		if len(m) != 2 || !m[0].In || !m[1].In || n.until <= c.now || n.until > c.now+4*second {
			t.Errorf("%s: members %+v, synced for another %d", n.self.Name, m, n.until-c.now)
		}
	}
}

func TestInvalidationIsConfirmedOnceLogged(t *testing.T) {
	c, a, b := pair(t)
	b.holds = true
	id := a.issue()
	a.step(protocol.Await{Token: 7, ID: id, Level: protocol.LevelQuorum})
	c.run(0)
	if e, ok := last[protocol.Log](b); !ok || e.Records[0].ID != id {
		t.Fatalf("the second node logs %+v, want %s", e, id)
	}
	if e, ok := last[protocol.Reached](a); ok {
		t.Errorf("confirmed before it is on disk: %+v", e)
	}
	b.release()
	c.run(0)
	want := protocol.Reached{Token: 7, Confirmation: protocol.Confirmation{Confirmed: []protocol.NodeID{1, 2}}}
	if e, _ := last[protocol.Reached](a); !reflect.DeepEqual(e, want) {
		t.Errorf("reached %+v, want %+v", e, want)
	}
}

func TestNodeThatIsCutOffKnows(t *testing.T) {
	c, a, b := pair(t)
	c.run(10*second + 300*millisecond)
	asked := a.asked
	c.cut = true
	for range 50 {
		c.run(100 * millisecond)
		if a.until > asked+3800*millisecond {
			t.Fatalf("synced until %d, %d after the last heartbeat that was answered", a.until, a.until-asked)
		}
		if c.now < asked+2*second && a.until <= c.now {
			t.Errorf("not synced any more %d after the last heartbeat", c.now-asked)
		}
	}
	c.cut = false
	c.connect(a, b)
	c.run(0)
	if a.until <= c.now {
		t.Error("not synced after the other is back")
	}
}

// A core that rests gets fewer ticks, and must not when a caller or a missing record
// waits for them.
func TestACoreRestsUntilSomethingIsDue(t *testing.T) {
	c, a, b := pair(t)
	c.run(second)
	if !a.core.Rests() || !b.core.Rests() {
		t.Error("not at rest, and nothing happens")
	}
	b.holds = true
	a.step(protocol.Await{Token: 7, ID: a.issue(), Level: protocol.LevelAll})
	if c.run(0); a.core.Rests() {
		t.Error("at rest, and a caller waits")
	}
	b.release()
	if c.run(0); !a.core.Rests() {
		t.Error("not at rest, and the caller has its answer")
	}
	missing := protocol.RecordID{EpochID: protocol.EpochID{Origin: 1, Epoch: 99}, Seq: 1}
	if b.step(protocol.Shown{ID: missing}); b.core.Rests() {
		t.Error("at rest, and a record is missing")
	}
}
