package guest

import (
	"errors"
	"testing"
	"testing/synctest"
)

func TestInstancesWaitForMemoryThatOthersHave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := unlimited(t, "touchy")
		const most = usualFilterPages << 16
		var last *Instance
		for range sharedMemory/(most-OwnMemory) + 1 {
			last = instanceOf(t, p)
			if _, ok := last.Guest.Memory().Grow(usualFilterPages - 2); !ok {
				t.Fatal("it cannot grow")
			}
		}
		next := instanceOf(t, p)
		if err := next.memory.claim(most); !last.Exceeds() || !errors.Is(err, errNoMemory) {
			t.Errorf("beyond the bound: %v", err)
		}
		if err := next.memory.claim(OwnMemory); err != nil {
			t.Errorf("its own memory: %v", err)
		}
		claimed := make(chan error)
		go func() { claimed <- next.memory.claim(most) }()
		synctest.Wait()
		last.Close()
		if err := <-claimed; err != nil {
			t.Errorf("after another was closed: %v", err)
		}
	})
}
