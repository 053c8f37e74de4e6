package lowprio

import (
	"runtime"
	"slices"
	"testing"
)

// The work is done on all processors here, so it pauses for others.
func TestALoopThatYieldsIsDoneWhole(t *testing.T) {
	var loops Loops
	loops.running.Add(int32(runtime.GOMAXPROCS(0)))
	numbers := make([]int, 100*batchSize)
	for i := range numbers {
		numbers[i] = i
	}
	var done []int
	ForEach(&loops, slices.Values(numbers), func(i int) { done = append(done, i) })
	if !slices.Equal(done, numbers) {
		t.Errorf("%d of %d were done, or in another order", len(done), len(numbers))
	}
	if n := loops.running.Load(); n != int32(runtime.GOMAXPROCS(0)) {
		t.Errorf("%d loops are running after the end", n)
	}
}
