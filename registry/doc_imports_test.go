package registry_test

import (
	"errors"
	"go/build"
	"io/fs"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

const module = "github.com/edgecache/edgecache/"

// layers has the top-level folders. A package may import its own folder and the lower layers. The parts
// of a node share one layer, so they meet only in package node. "adapters" is all below registry.
var layers = []string{
	"e2e benchmarks scripts",
	"cmd",
	"node",
	"fleet",
	"cache store gossip http dns plugins",
	"adapters",
	"mirror client wasm-examples",
	"internal docs deploy",
	"registry pdk",
}

// TestImportsPointDownward reads the sources instead of calling `go list`, so that `go test`
// does not return a cached result after a source has changed.
func TestImportsPointDownward(t *testing.T) {
	testkit.WithoutRace(t)
	found := 0
	err := filepath.WalkDir("..", func(dir string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		if name := entry.Name(); name == "testdata" || name != ".." && strings.HasPrefix(name, ".") {
			return filepath.SkipDir
		}
		pkg, err := build.ImportDir(dir, 0)
		if err != nil {
			if _, none := errors.AsType[*build.NoGoError](err); none {
				return nil
			}
			return err
		}
		found++
		name, err := filepath.Rel("..", dir)
		if err != nil {
			return err
		}
		for _, path := range pkg.Imports { // imports of tests do not count
			if dep, ours := strings.CutPrefix(path, module); ours && !mayImport(filepath.ToSlash(name), dep) {
				t.Errorf("%s imports %s", name, dep)
			}
		}
		return nil
	})
	if err != nil || found < 2 {
		t.Fatalf("%d packages found, %v", found, err)
	}
}

// layerOf returns the top-level folder of a package and its place in [layers], which is -1 if that lacks it.
func layerOf(pkg string) (folder string, layer int) {
	folder, below, _ := strings.Cut(pkg, "/")
	if folder == "registry" && below != "" {
		folder = "adapters"
	}
	return folder, slices.IndexFunc(layers, func(l string) bool { return slices.Contains(strings.Fields(l), folder) })
}

func mayImport(pkg, dep string) bool {
	from, upper := layerOf(pkg)
	to, lower := layerOf(dep)
	servesTests := strings.HasSuffix(pkg, "test") // such a package may connect parts, as the node does
	return upper >= 0 && (from == to || upper < lower || upper == lower && servesTests)
}

func TestRulesOfImports(t *testing.T) {
	for imports, want := range map[string]bool{
		"cache registry": true, "cache cache/internal/health": true, "cache mirror/bodies": true, "node http": true,
		"registry/consul registry/fetch": true, "http/face/facetest cache": true,
		"cache store": false, "http cache": false, "http node/config": false, "mirror/server cache": false,
		"registry registry/fetch": false, "registry internal/base/retry": false, "internal/base/retry cache": false,
		"pdk/go registry": false, "unlisted registry": false, "cache unlisted": false,
	} {
		if pkg, dep, _ := strings.Cut(imports, " "); mayImport(pkg, dep) != want {
			t.Errorf("%s may import %s: %v, want %v", pkg, dep, !want, want)
		}
	}
}

func TestRegistryNeedsTheStandardLibraryOnly(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", "-f", "{{.ImportPath}} {{.Standard}}", ".").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	for line := range strings.Lines(string(out)) {
		path, standard, _ := strings.Cut(strings.TrimSpace(line), " ")
		if path == "net/http" || standard == "false" && path != module+"registry" {
			t.Errorf("registry depends on %s", path)
		}
	}
}
