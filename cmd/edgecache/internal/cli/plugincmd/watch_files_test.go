package plugincmd

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
)

func TestWhatAWatchLooksAt(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, path := range strings.Fields(`go/m.go go/m.yaml go/go.mod go/m.wasm go/pdk/kit.go go/.#m.go go/m.go~ go/out.log go/target/x.rs go/node_modules/x.ts
		go/tests/a.yaml go/tests/answer.json go/tests/.a.yaml.swp js/canary.js js/other.mjs js/edgecache.d.ts js/edgecache.yaml js/deep/x.js js/tests/a.yaml
		zone/zone.yaml zone/tests/a.yaml zone/c/zone.c zone/c/zone.wasm zone/c/foreign.wasm`) {
		save(t, path, "")
	}
	const inGo, inC = "go/go.mod go/m.go go/m.yaml go/pdk/kit.go go/tests/a.yaml go/tests/answer.json", "zone/c/zone.c zone/tests/a.yaml zone/zone.yaml"
	for path, want := range map[string]string{
		"go": inGo, "go/m.go": inGo, "go/m.wasm": inGo, "zone/c": inC,
		"zone/c/foreign.wasm": "zone/c/foreign.wasm zone/tests/a.yaml",
		"js/canary.js":        "js/canary.js js/tests/a.yaml",
		"js":                  "js/canary.js js/other.mjs js/tests/a.yaml",
	} {
		w := watch{pluginTest: &pluginTest{}, path: path, build: pluginBuild{dir: path}}
		if filepath.Ext(path) != "" {
			w.build.dir = filepath.Dir(path)
		}
		files := w.look()
		maps.Copy(files.sources, files.fixtures)
		if got := filepath.ToSlash(strings.Join(slices.Sorted(maps.Keys(files.sources)), " ")); got != want {
			t.Errorf("%s: %s\nwant %s", path, got, want)
		}
	}
}

func TestABurstOfWritesIsOneSave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sizes := []int64{1, 1, 0, 1, 1, 2, 3, 4, 4, 5}
		look := func() (p pluginStamps) {
			p.sources, sizes = stamps{"a.js": {0, sizes[0]}}, sizes[1:]
			return p
		}
		if got := awaitSave(t.Context(), look(), look).sources["a.js"][1]; got != 4 {
			t.Errorf("the save has the size %d, want 4", got)
		}
	})
}
