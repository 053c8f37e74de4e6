package plugins_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/edgecache/edgecache/internal/plugin/builtin"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/guest"
)

// TestExamples runs the fixtures of each example with its built-in module, and
// with its committed modules in other languages. TestGoGuest of package filter has
// the one that is not committed.
func TestExamples(t *testing.T) {
	list, err := builtin.List()
	if err != nil || len(list) == 0 {
		t.Fatal("no examples: ", err)
	}
	for _, p := range list {
		example := filepath.Join("../wasm-examples", p.Name)
		t.Run(p.Name, func(t *testing.T) { passesFixtures(t, example, builtin.Prefix+p.Name, "") })
		for _, language := range p.Languages[1:] {
			if language != "go" {
				t.Run(p.Name+" in "+language, func(t *testing.T) {
					passesFixtures(t, example, filepath.Join(example, language, p.Stem+".wasm"), filepath.Join(example, p.Stem+".yaml"))
				})
			}
		}
	}
}

func passesFixtures(t *testing.T, example, module, manifest string) {
	t.Parallel()
	m, err := guest.Load(module, manifest, "")
	if err != nil {
		t.Fatal(err)
	}
	// With Go's runtime in the module, the fixtures of one example take five seconds.
	if m.Size > 1<<20 && os.Getenv("EDGECACHE_TEST_TOOLCHAINS") == "" {
		t.Skip("the module is valid, and scripts/wasm runs its fixtures")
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
