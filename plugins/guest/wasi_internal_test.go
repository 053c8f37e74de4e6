package guest

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"
)

// started returns an instance of a small filter.
func started(t *testing.T) *Instance {
	t.Helper()
	m, err := Load("../testdata/hostile/moody.wasm", "../testdata/hostile/hostile.yaml", "")
	if err != nil {
		t.Fatal(err)
	}
	p, err := NewProgram(m, ProgramOptions{Name: "moody", Logger: slog.New(slog.DiscardHandler), Stats: &Stats{}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Free)
	i := &Instance{}
	if err := p.Start(i); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(i.Close)
	return i
}

func TestAllOfWASIIsLinkedWithTheTypesThatWazeroKnows(t *testing.T) {
	r := wazero.NewRuntimeWithConfig(t.Context(), runtimeConfig(true, 1))
	defer r.Close(t.Context())
	theirs, err := wasi_snapshot_preview1.NewBuilder(r).Compile(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if got, want := len(wasiFuncs), len(theirs.ExportedFunctions()); got != want {
		t.Errorf("%d functions, want %d", got, want)
	}
	for name, f := range theirs.ExportedFunctions() {
		ours := wasiFuncs[name]
		if got, want := signature(ours.params, ours.results), signature(f.ParamTypes(), f.ResultTypes()); got != want {
			t.Fatalf("%s is %s, want %s", name, got, want)
		}
		if kind, _, _ := strings.Cut(name, "_"); kind == "path" || kind == "sock" || kind == "fd" && name != "fd_write" {
			stack := make([]uint64, len(ours.params))
			if ours.call(&Instance{}, stack); stack[0] != wasiBadFile {
				t.Errorf("%s returns %d, want EBADF", name, stack[0])
			}
		}
	}
}

// Only the lower 32 bits of an i32 argument count.
func TestArgumentsHave32Bits(t *testing.T) {
	i := started(t)
	const above = 0xdead_beef << 32
	for _, c := range []struct {
		name  string
		count uint64
		want  uint64
	}{{"fd_write", 1, 0}, {"fd_write", 0, 0}, {"fd_write", 17, wasiInvalid}, {"poll_oneoff", 1, 0}, {"poll_oneoff", 0, wasiInvalid}, {"poll_oneoff", 65, wasiInvalid}} {
		stack := []uint64{above | 1024, above | 2048, above | c.count, above | 4096}
		if wasiFuncs[c.name].call(i, stack); stack[0] != c.want {
			t.Errorf("%s of %d: %d, want %d", c.name, c.count, stack[0], c.want)
		}
	}
	stack := []uint64{above | 1024, above, above | 2048, above | 16}
	if i.getConfig(stack); stack[0] != 2 {
		t.Errorf("config_get returned %#x, want the length of {}", stack[0])
	}
}
