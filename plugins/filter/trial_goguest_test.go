package filter_test

import (
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
)

// goGuest builds a filter in Go. That needs no network, and does not
// depend on the environment of the test.
func goGuest(t *testing.T, dir, manifest string) *guest.Module {
	t.Helper()
	// Read the sources here, too, because go test only keeps a result as long
	// as the files that the test itself has read stay the same.
	sources, _ := filepath.Glob("../../pdk/go/*.go")
	example, _ := filepath.Glob(dir + "/*.go")
	for _, path := range append(sources, example...) {
		if _, err := os.ReadFile(path); err != nil {
			t.Fatal(err)
		}
	}
	path := filepath.Join(t.TempDir(), "filter.wasm")
	cmd := exec.Command("go", "build", "-buildvcs=false", "-trimpath", "-buildmode=c-shared", "-ldflags=-s -w", "-o", path, ".")
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm", "GOFLAGS=", "GOWORK=off", "GOTOOLCHAIN=local", "GOPROXY=off", "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("go build in %s: %v\n%s", cmd.Dir, err, out)
	}
	m, err := guest.Load(path, manifest, "")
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
	m := goGuest(t, "../../wasm-examples/zone-affinity/go", "../../wasm-examples/zone-affinity/zone.yaml")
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

func TestAGoGuestMayKeepItsStrings(t *testing.T) {
	m := goGuest(t, "testdata/tenants", "testdata/tenants/tenants.yaml")
	trial, err := filter.NewTrial(m, nil, true, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer trial.Close()
	call := func(instances int, key string) filter.Outcome {
		t.Helper()
		out, err := trial.Call(sealed(instances), &request{headers: map[string]string{"x-key": key}})
		if err != nil {
			t.Fatalf("%d instances: %v", instances, err)
		}
		return out
	}
	for zone, letter := range []string{"a", "b", "c"} {
		if out := call(3, strings.Repeat(letter, 100)); len(out.Kept) != 1 || out.Kept[0] != zone {
			t.Errorf("the key of %s gets the instances %v, want only %d", letter, out.Kept, zone)
		}
	}
	// Each of these records is new to the guest, so the default fuel must pay for all copies.
	for _, instances := range []int{30, 900, 9000} {
		out := call(instances, "a")
		if len(out.Kept) != instances/3 {
			t.Errorf("it keeps %d of %d instances, want a third", len(out.Kept), instances)
		}
	}
	if out := call(1, "first"); out.Denied == nil || out.Denied.Reason != "checkout-0" {
		t.Errorf("the first id is now %+v, want checkout-0", out.Denied)
	}
}
