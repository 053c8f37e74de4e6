package lowprio

import (
	"iter"
	"runtime"
	"sync/atomic"
)

// batchSize is how many elements are handled between two yields. A lookup may have
// to wait that long.
const batchSize = 16

// Loops counts the calls of [ForEach] and the Pacers that are running. The zero value is ready.
type Loops struct{ running atomic.Int32 }

func (l *Loops) occupyAll() bool { return int(l.running.Load()) >= runtime.GOMAXPROCS(0) }

// ForEach calls do for each element, in order. While such loops occupy all
// processors, it regularly yields to the goroutines that the network has woken.
func ForEach[T any](loops *Loops, all iter.Seq[T], do func(T)) {
	loops.running.Add(1)
	defer loops.running.Add(-1)
	var y *yielder
	done := 0
	for one := range all {
		if done++; done%batchSize == 0 && loops.occupyAll() {
			if y == nil {
				y = newYielder()
				defer y.close()
			}
			y.yield()
		}
		do(one)
	}
}
