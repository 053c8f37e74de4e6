package registry_test

import (
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// TestTestsAreFoundByTheirSource checks that each test file is named after its
// source. The tests of memo.go are in memo_test.go, or in memo_reload_test.go
// for a single aspect. Tests of several sources disk_*.go may be in
// disk_test.go.
func TestTestsAreFoundByTheirSource(t *testing.T) {
	testkit.WithoutRace(t)
	folders := map[string][2][]string{} // sources and tests, by name without ending
	err := filepath.WalkDir("..", func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name := entry.Name()
		if entry.IsDir() {
			if name == "testdata" || name == "node_modules" || name != ".." && strings.HasPrefix(name, ".") {
				return filepath.SkipDir
			}
			return nil
		}
		folder := folders[filepath.Dir(path)]
		if test, ok := strings.CutSuffix(name, "_test.go"); ok {
			folder[1] = append(folder[1], strings.TrimSuffix(test, "_internal"))
		} else if source, ok := strings.CutSuffix(name, ".go"); ok {
			folder[0] = append(folder[0], source)
		}
		folders[filepath.Dir(path)] = folder
		return nil
	})
	if err != nil || len(folders) < 10 {
		t.Fatalf("%d folders found, %v", len(folders), err)
	}
	for path, folder := range folders {
		for _, test := range folder[1] {
			if len(folder[0]) > 1 && !isFound(test, folder[0]) { // a folder with only doc.go has no source to name a test after
				t.Errorf("%s: no source has the name of %s_test.go", path, test)
			}
		}
	}
}

// common are the names of test files that belong to a whole package.
var common = []string{"main", "export", "example", "bench", "fuzz", "helpers", "imports"}

func isFound(test string, sources []string) bool {
	first, _, _ := strings.Cut(test, "_")
	return slices.Contains(common, first) || slices.ContainsFunc(sources, func(source string) bool {
		return test == source || strings.HasPrefix(test, source+"_") || strings.HasPrefix(source, test+"_")
	})
}

func TestRulesOfTestNames(t *testing.T) {
	sources := []string{"memo", "disk_read", "disk_write"}
	for test, want := range map[string]bool{
		"memo": true, "memo_reload": true, "disk": true, "disk_read_late": true, "helpers_race": true,
		"memory": false, "disc": false, "read": false,
	} {
		if got := isFound(test, sources); got != want {
			t.Errorf("%s_test.go is found beside %q: %v, want %v", test, sources, got, want)
		}
	}
}
