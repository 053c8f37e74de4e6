package guest

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
)

func TestProgramsOfAModuleShareItsCodeUntilTheLastIsFreed(t *testing.T) {
	c := NewCache("", Compile, Defaults(), slog.New(slog.DiscardHandler))
	defer c.Close()
	program := func(name, manifest string) *Program {
		m, err := c.Load("../testdata/hostile/"+name+".wasm", manifest, "")
		if err != nil {
			t.Fatal(err)
		}
		p, err := NewProgram(m, ProgramOptions{Logger: c.logger, Stats: &Stats{}})
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	usual, small := "../testdata/hostile/hostile.yaml", filepath.Join(t.TempDir(), "small.yaml")
	if err := os.WriteFile(small, []byte("name: small\nkind: filter\nabi: \"1.0\"\nlimits: {memory_pages: 8}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	first, second, other, limited := program("moody", usual), program("moody", usual), program("leak", usual), program("moody", small)
	if limited.runtime == first.runtime {
		t.Error("programs with different limits of memory share a runtime, which has only one")
	}
	limited.Free()
	if first.compiled != second.compiled || first.compiled == other.compiled {
		t.Error("programs share code if and only if they have the same module")
	}
	first.Free()
	first.Free()
	i := &Instance{}
	if err := second.Start(i); err != nil {
		t.Fatalf("after another program was freed: %v", err)
	}
	i.Close()
	second.Free()
	other.Free()
	if err := second.Start(&Instance{}); err == nil || len(c.engines.byKey) != 0 {
		t.Errorf("after the last was freed, a start returns %v, and %d engines are left", err, len(c.engines.byKey))
	}
}
