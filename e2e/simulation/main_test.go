package simulation_test

import (
	"runtime"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// The race detector can crash if two threads run timers of one bubble at once, see CONTRIBUTING.md. Whole
// nodes always have some timers that are due when they are read. The detector finds races on one processor too.
func TestMain(m *testing.M) {
	if testkit.Race {
		runtime.GOMAXPROCS(1)
	}
	m.Run()
}
