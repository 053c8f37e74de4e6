package plugins_test

import (
	"log/slog"
	"path/filepath"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/builtin"
	"github.com/edgecache/edgecache/plugins/guest"
)

// TestExamples runs the fixtures of each example with its built-in module, and
// with its committed modules in other languages. TestGoGuest of package filter has
// the one that is not committed.
func TestExamples(t *testing.T) { examplesPass(t, false) }

// With Go's runtime in the module, the fixtures of one example take five seconds.
func TestLargeExamples(t *testing.T) {
	testkit.Costly(t)
	testkit.WithoutRace(t)
	examplesPass(t, true)
}

// examplesPass validates all modules, and runs the fixtures of the large or the small ones.
func examplesPass(t *testing.T, large bool) {
	list, err := builtin.List()
	if err != nil || len(list) == 0 {
		t.Fatal("no examples: ", err)
	}
	for _, p := range list {
		example := filepath.Join("../wasm-examples", p.Name)
		t.Run(p.Name, func(t *testing.T) { passesFixtures(t, example, builtin.Prefix+p.Name, "", large) })
		for _, language := range p.Languages[1:] {
			if language != "go" {
				t.Run(p.Name+" in "+language, func(t *testing.T) {
					passesFixtures(t, example, filepath.Join(example, language, p.Stem+".wasm"), filepath.Join(example, p.Stem+".yaml"), large)
				})
			}
		}
	}
}

func passesFixtures(t *testing.T, example, module, manifest string, large bool) {
	t.Parallel()
	m, err := guest.Load(module, manifest, "")
	if err != nil {
		t.Fatal(err)
	}
	if isLarge := m.Size > 1<<20; isLarge != large {
		t.Skip("the module is valid, and the other test of the examples runs its fixtures")
	}
	defer m.Keep()()
	fixtures, err := filepath.Glob(example + "/tests/*.yaml")
	if err != nil || len(fixtures) == 0 {
		t.Fatal("no fixtures: ", err)
	}
	for _, fixture := range fixtures {
		f, err := plugins.ReadTest(m, fixture)
		if err != nil {
			t.Fatal(err)
		}
		for _, err := range f.Run(m, slog.New(slog.DiscardHandler)) {
			t.Errorf("%s: %v", fixture, err)
		}
	}
}
