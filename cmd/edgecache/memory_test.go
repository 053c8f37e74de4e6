package main

import (
	"math"
	"runtime"
	"runtime/debug"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/doctor"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestServeCollectsGarbageBeforeTheMemoryEnds(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("this system does not tell how much memory a process may use")
	}
	config := testkit.Files(t, "edgecache.yaml", twoPorts+"registries: [{name: files, type: file, path: DIR/web.yaml}]\n", "web.yaml", webFile)
	for _, row := range []struct {
		variable string
		below    uint64
	}{
		{"", doctor.MemoryLimit()},
		{"off", math.MaxInt64 + 1}, // Go itself has read the variable
	} {
		t.Setenv("GOMEMLIMIT", row.variable)
		before := debug.SetMemoryLimit(math.MaxInt64)
		startServe(t, "--config", config)
		if got := uint64(debug.SetMemoryLimit(before)); got >= row.below || got < row.below/2 {
			t.Errorf("GOMEMLIMIT=%s: Go's limit is %d, want a little below %d", row.variable, got, row.below)
		}
	}
}
