package protocol_test

import (
	"fmt"
	"testing"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// If half of the time until the next heartbeat is over, an answer carries a heartbeat
// as well. That saves a frame.
func TestAnAnswerAsksAlong(t *testing.T) {
	c := newCrowd(1)
	for _, row := range []struct {
		after protocol.Time
		asks  bool
	}{{100 * millisecond, false}, {200 * millisecond, false}, {300 * millisecond, true}, {100 * millisecond, false}, {500 * millisecond, true}} {
		c.now += row.after
		c.heartbeat++
		before := c.asked[0]
		if n := c.state(0, protocol.State{Heartbeat: c.heartbeat}); n != 1 || (c.asked[0] != before) != row.asks {
			t.Errorf("%d ms on: %d answers, asks %t; want one, %t", row.after/millisecond, n, c.asked[0] != before, row.asks)
		}
		if n := c.state(0, protocol.State{}); n != 0 {
			t.Errorf("%d frames answer what asked for nothing", n)
		}
	}
}

// The number of allocations for a heartbeat is small and does not depend on the
// number of peers.
func TestAHeartbeatCostsAlikeAmongMany(t *testing.T) {
	const peers = 500
	c := newCrowd(peers)
	i := 0
	once := func() { c.next(i); i++ }
	for i < 3*peers {
		once()
	}
	if n := testing.AllocsPerRun(2*peers, once); n > 8 {
		t.Errorf("%.0f allocations, at most 8 expected", n)
	}
	if c.synced <= c.now {
		t.Error("not synced")
	}
}

// BenchmarkHeartbeat measures one exchange of heartbeats with one peer. The core and
// each of its peers send a heartbeat every second.
func BenchmarkHeartbeat(b *testing.B) {
	for _, peers := range []int{2, 64, 255, 1023} {
		b.Run(fmt.Sprint(peers), func(b *testing.B) {
			c := newCrowd(peers)
			for i := range 3 * peers {
				c.next(i)
			}
			b.ReportAllocs()
			i := 0
			for b.Loop() {
				c.next(i)
				i++
			}
			if c.synced <= c.now {
				b.Error("not synced")
			}
		})
	}
}
