package lowprio

import (
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestPacedWorkYieldsAfterItsTurnIfNoProcessorIsLeft(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	synctest.Test(t, func(t *testing.T) {
		var loops Loops
		p := loops.Pace()
		<-time.After(shortestTurn)
		if p.Step(); p.yielder != nil {
			t.Error("it has yielded beside a free processor")
		}
		runtime.GOMAXPROCS(1)
		if p.Step(); p.yielder != nil {
			t.Error("it has yielded within its turn")
		}
		yielded := false
		for range 20 { // the scheduler promises no order
			<-time.After(shortestTurn)
			var ran atomic.Bool
			go ran.Store(true)
			p.Step()
			yielded = yielded || ran.Load()
		}
		p.End()
		if p.End(); !yielded || loops.running.Load() != 0 {
			t.Errorf("others have run: %t; %d loops are left", yielded, loops.running.Load())
		}
	})
}

func TestATurnIsAsLongAsTheWaitBeforeIt(t *testing.T) {
	for waited, want := range map[time.Duration]time.Duration{0: shortestTurn, 3 * time.Millisecond: 3 * time.Millisecond, time.Second: longestTurn} {
		if got := turnAfter(waited); got != want {
			t.Errorf("%v after %v, want %v", got, waited, want)
		}
	}
}
