package guest

import (
	"log/slog"
	"testing"
)

func TestProgramsOfAModuleShareItsCodeUntilTheLastIsFreed(t *testing.T) {
	c := NewCache("", Compile, Defaults(), slog.New(slog.DiscardHandler))
	defer c.Close()
	program := func(name string) *Program {
		m, err := c.Load("../testdata/hostile/"+name+".wasm", "../testdata/hostile/hostile.yaml", "")
		if err != nil {
			t.Fatal(err)
		}
		p, err := NewProgram(m, ProgramOptions{Logger: c.logger, Stats: &Stats{}})
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	first, second, other := program("moody"), program("moody"), program("leak")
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
