package filter_test

import (
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
)

// goGuest builds the zone filter in Go. That needs no network, and does not
// depend on the environment of the test.
func goGuest(t *testing.T) *guest.Module {
	t.Helper()
	// Read the sources here, too, because go test only keeps a result as long
	// as the files that the test itself has read stay the same.
	sources, _ := filepath.Glob("../../pdk/go/*.go")
	example, _ := filepath.Glob("../../wasm-examples/zone-affinity/go/*.go")
	for _, path := range append(sources, example...) {
		if _, err := os.ReadFile(path); err != nil {
			t.Fatal(err)
		}
	}
	path := filepath.Join(t.TempDir(), "zone.wasm")
	cmd := exec.Command("go", "build", "-buildvcs=false", "-trimpath", "-buildmode=c-shared", "-ldflags=-s -w", "-o", path, ".")
	cmd.Dir = "../../wasm-examples/zone-affinity/go"
	cmd.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm", "GOFLAGS=", "GOWORK=off", "GOTOOLCHAIN=local", "GOPROXY=off", "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("go build in %s: %v\n%s", cmd.Dir, err, out)
	}
	m, err := guest.Load(path, "../../wasm-examples/zone-affinity/zone.yaml", "")
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// TestGoGuest runs the fixtures of the zone filter with the module in Go, which
// is built here and not committed. wazero takes long to compile Go's runtime.
// So the module is compiled only once for each of the two configurations, and
// each uses another engine of wazero.
func TestGoGuest(t *testing.T) {
	m := goGuest(t)
	fixtures, err := filepath.Glob("../../wasm-examples/zone-affinity/tests/*.yaml")
	if err != nil || len(fixtures) == 0 {
		t.Fatal("no fixtures: ", err)
	}
	trials := map[string]*filter.Trial{}
	for _, path := range fixtures {
		f, err := filter.ReadFixture(path)
		if err != nil {
			t.Fatal(err)
		}
		if f.Init != "" {
			_, err := filter.NewTrial(m, f.Config, true, slog.New(slog.DiscardHandler))
			if wrong := guest.WantError(err, f.Init); wrong != nil {
				t.Errorf("%s: %v", path, wrong)
			}
			continue
		}
		config := fmt.Sprint(f.Config)
		if trials[config] == nil {
			if trials[config], err = filter.NewTrial(m, f.Config, len(trials)%2 == 1, slog.New(slog.DiscardHandler)); err != nil {
				t.Fatal(err)
			}
			defer trials[config].Close()
		}
		t.Run(filepath.Base(path), func(t *testing.T) { runCases(t, trials[config], f) })
	}
}

// runCases does the same as [filter.Fixture.Run], but with a guest that runs
// already.
func runCases(t *testing.T, trial *filter.Trial, f *filter.Fixture) {
	memory := uint32(0)
	for i := range f.Cases {
		c := &f.Cases[i]
		for range 2 {
			out, err := trial.Call(f.Record(), c)
			if err != nil {
				t.Fatalf("%s: %v", c.Name, err)
			}
			kept := []string{}
			for _, at := range out.Kept {
				kept = append(kept, f.Record().Instances[at].ID)
			}
			if got, want := fmt.Sprint(kept), fmt.Sprint(c.Keep); got != want {
				t.Errorf("%s: it keeps %s, want %s", c.Name, got, want)
			}
			if memory == 0 {
				memory = out.Memory
			}
			if out.Memory != memory {
				t.Errorf("%s: its memory grew from %d bytes to %d: calls must not allocate", c.Name, memory, out.Memory)
			}
			t.Logf("%s: %d units of fuel", c.Name, out.Fuel)
		}
	}
}
