package guest

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"
)

// unlimited compiles a hostile guest with a manifest that has no limits.
func unlimited(t *testing.T, name string) *Program {
	t.Helper()
	m, err := Load("../testdata/hostile/"+name+".wasm", "../testdata/hostile/touchy.yaml", "")
	if err != nil {
		t.Fatal(err)
	}
	p, err := NewProgram(m, ProgramOptions{Name: name, Logger: slog.New(slog.DiscardHandler), Stats: &Stats{}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Free)
	return p
}

func instanceOf(t *testing.T, p *Program) *Instance {
	t.Helper()
	i := &Instance{}
	if err := p.Start(i); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(i.Close)
	return i
}

func TestWithoutFuelTimeEndsEachKindOfLoop(t *testing.T) {
	for _, name := range []string{"loop", "looptable", "exptree", "bulk", "walk", "growpages", "growtable"} {
		i := instanceOf(t, unlimited(t, name))
		i.GivesWay = func(time.Duration) bool {
			i.budget.work = 2 * time.Millisecond // a second is long for a test
			return false
		}
		_, err := i.Call(i.Guest.ExportedFunction(ExportFilter), 0, 1)
		if f, ok := errors.AsType[*Failure](err); !ok || f.Kind != "deadline" || !strings.Contains(err.Error(), "has not ended after 2ms of work") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// This also fails if wazero keeps its stack elsewhere.
func TestEndlessRecursionEndsWithASmallStack(t *testing.T) {
	i := instanceOf(t, unlimited(t, "recurse"))
	f := i.Guest.ExportedFunction(ExportFilter)
	_, err := i.Call(f, 0, 0)
	if size := stackSize(f); !strings.Contains(fmt.Sprint(err), "trap: stack overflow") || size < maxStack || size > 3*maxStack {
		t.Errorf("%v with a stack of %d bytes", err, size)
	}
}

func TestAStoppedProcessUsesUpNoTime(t *testing.T) {
	i := instanceOf(t, unlimited(t, "loop"))
	i.fund(0, callWork)
	i.budget.call, i.budget.since = i.Guest.ExportedFunction(ExportFilter), time.Now().Add(-time.Hour)
	if i.endSlice(sliceFuel); i.Worked() != sliceFuel*slowestUnit {
		t.Errorf("it has worked for %s", i.Worked())
	}
}
