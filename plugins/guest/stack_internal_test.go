package guest

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"testing"

	"github.com/edgecache/edgecache/plugins/artifact"
)

// withAStack starts stack.wasm, whose ec_filter is named deep, from the cache of machine code.
func withAStack(t *testing.T) *Instance {
	t.Helper()
	b, err := artifact.Read("../testdata/hostile/stack.wasm", "../testdata/hostile/hostile.yaml")
	if err != nil {
		t.Fatal(err)
	}
	b.Module = WithSection(b.Module, "name", []byte("\x01\x0c\x02\x04\x03off\x05\x04deep"))
	log := slog.New(slog.DiscardHandler)
	m, err := NewCache(filepath.Join(t.TempDir(), "code"), Compile, Options{}, log).LoadBundle("stack.wasm", b, "")
	if err != nil {
		t.Fatal(err)
	}
	p, err := NewProgram(m, ProgramOptions{Name: "stack", Logger: log, Stats: &Stats{}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Free)
	return instanceOf(t, p)
}

// This also fails if wazero no longer shows a global that is not exported.
func TestAnOverflowOfTheStackInMemoryIsCalledThat(t *testing.T) {
	for bytes, want := range map[uint64]string{
		1 << 20:    "<nil>",
		1<<20 + 16: "trap: stack overflow: its variables need more than its stack of 1024 KiB; in deep",
		0:          "trap: out of bounds memory access; in deep",
	} {
		i := withAStack(t)
		if _, err := i.Call(i.Guest.ExportedFunction(ExportFilter), bytes, 1000); fmt.Sprint(err) != want {
			t.Errorf("%d bytes: %v, want %s", bytes, err, want)
		}
	}
}

func TestALowLimitOfMemoryKeepsItsPages(t *testing.T) {
	for pages, want := range map[uint32]int{2: 64 << 10, 255: 64 << 10, 256: 2 << 20, usualFilterPages: 4 << 20, usualAdapterPages: 4 << 20} {
		if got := StackFor(&Manifest{Limits: Limits{MemoryPages: pages}}); got != want {
			t.Errorf("%d pages: a stack of %d bytes, want %d", pages, got, want)
		}
	}
}
