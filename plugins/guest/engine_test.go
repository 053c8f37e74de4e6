package guest_test

import (
	"log/slog"
	"testing"

	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
)

func TestTrialsOfAKeptModuleShareOnlyItsCode(t *testing.T) {
	m, err := guest.Load("builtin:zone-affinity", "", "")
	if err != nil {
		t.Fatal(err)
	}
	keeps := func(strict, interpreted bool, want int) {
		trial, err := filter.NewTrial(m, map[string]any{"strict": strict}, interpreted, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		defer trial.Close()
		if out, err := trial.Call(inZones(6), &filter.Case{Zone: "a"}); err != nil || len(out.Kept) != want {
			t.Fatalf("strict %v, interpreted %v: %v, %v, want %d instances", strict, interpreted, out.Kept, err, want)
		}
	}
	trials := func() {
		for _, interpreted := range []bool{false, true} {
			keeps(true, interpreted, 2)
			keeps(false, interpreted, 6)
		}
	}
	done := m.Keep()
	kept := testing.AllocsPerRun(1, trials)
	done()
	if anew := testing.AllocsPerRun(1, trials); 2*kept > anew {
		t.Errorf("%v allocations with Keep and %v without: it saves less than half", kept, anew)
	}
}
