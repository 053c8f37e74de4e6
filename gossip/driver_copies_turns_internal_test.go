package gossip

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestABurstWaitsForItsTurnsAndIsPromisedAnAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all sync.WaitGroup
		var working atomic.Int32
		line := newTurns()
		for range 400 {
			all.Go(func() {
				heard := time.Now()
				if !line.await(t.Context(), func() { heard = time.Now() }, func() bool { return true }) {
					t.Error("it has got no turn")
					return
				}
				if n, silence := working.Add(1), time.Since(heard); n > mostTurns || silence > 2*time.Second {
					t.Errorf("%d at once, after a silence of %s", n, silence)
				}
				time.Sleep(300 * time.Millisecond)
				working.Add(-1)
				line.end()
			})
		}
		all.Wait()
	})
}

func TestTurnsThatHangHoldUpNoCopyInMemoryAndPromiseNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		line := newTurns()
		for range mostTurns {
			line.await(t.Context(), nil, nil)
		}
		for _, inMemory := range []bool{true, false} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			got := line.await(ctx, func() { t.Error("a promise") }, func() bool { return inMemory })
			if waited := ctx.Err() != nil; got || waited == inMemory {
				t.Errorf("in memory: %t, a turn: %t, waited: %t", inMemory, got, waited)
			}
			cancel()
		}
	})
}
