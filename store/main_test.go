package store

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// TestMain looks for goroutines that outlive their store. goleak would also report
// those that Pebble keeps in a dead directory.
func TestMain(m *testing.M) {
	code := m.Run()
	for deadline := time.Now().Add(testkit.Patience); code == 0; time.Sleep(10 * time.Millisecond) {
		stack := leakedGoroutine()
		if stack == "" {
			break
		}
		if time.Now().After(deadline) {
			fmt.Fprintf(os.Stderr, "a goroutine of a store is left:\n%s\n", stack)
			code = 1
		}
	}
	os.Exit(code)
}

// leakedGoroutine returns the stack of a goroutine of the store, or "". It allows
// those that wait for ever in a dead directory, either blocked by the guard or
// inside Pebble.
func leakedGoroutine() string {
	stacks := make([]byte, 16<<20)
	stacks = stacks[:runtime.Stack(stacks, true)]
	for _, stack := range strings.Split(string(stacks), "\n\n")[1:] { // the first is the caller's
		inPebble := strings.Contains(stack, "pebble/v2.(*DB)") || strings.Contains(stack, "pebble/v2.Open(")
		if strings.Contains(stack, "edgecache/store.") && !strings.Contains(stack, blockedIn) && !inPebble {
			return stack
		}
	}
	return ""
}
