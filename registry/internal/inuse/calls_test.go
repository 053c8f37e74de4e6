package inuse_test

import (
	"testing"

	"github.com/edgecache/edgecache/registry/internal/inuse"
)

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func TestARetiredConnectionIsDrainedWithItsLastCall(t *testing.T) {
	for underWay := range 3 {
		var calls inuse.Calls
		for range underWay + 1 {
			if !calls.Begin() {
				t.Fatal("a connection in use refuses a call")
			}
		}
		calls.End()
		drained := calls.Retire()
		for left := underWay; left > 0; left-- {
			if isClosed(drained) {
				t.Fatalf("drained with %d calls under way", left)
			}
			calls.End()
		}
		if !isClosed(drained) || !isClosed(calls.Retire()) {
			t.Errorf("not drained after %d calls", underWay)
		}
		if calls.Begin() {
			t.Error("a retired connection takes a call")
		}
	}
}
