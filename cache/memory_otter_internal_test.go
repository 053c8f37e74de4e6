package cache

import (
	"runtime"
	"testing"
	"unsafe"
	"weak"

	"github.com/edgecache/edgecache/registry"
)

// The name of a lookup lies in the buffer of its request, which the next request
// overwrites. otter records each read for its eviction, and does not say with what.
func TestOtterKeepsNoKeyThatItWasAskedFor(t *testing.T) {
	m, err := newMemory()
	if err != nil {
		t.Fatal(err)
	}
	m.resize(1<<20, 0.5, 0)
	held := &entry{key: registry.Key{Name: "held"}, size: 1}
	m.putLocked(nil, held)
	for name, want := range map[string]*entry{"held": held, "absent": nil} {
		buffer := new([64]byte)
		key := registry.Key{Name: unsafe.String(&buffer[0], copy(buffer[:], name))}
		if m.get(key) != want || m.peek(key) != want {
			t.Fatalf("%s: another entry", name)
		}
		kept := weak.Make(buffer)
		if runtime.GC(); kept.Value() != nil {
			t.Errorf("%s: the caller's buffer is still in use", name)
		}
	}
	runtime.KeepAlive(m)
}
