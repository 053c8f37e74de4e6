package registry_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// These find the names of sources and tests in code spans. A source may stand
// there with or without its folder.
var (
	namedSource = regexp.MustCompile("`(?:[a-z]+ )?([a-zA-Z0-9_./*-]+\\.go)`")
	namedTest   = regexp.MustCompile("`((?:Test|Fuzz)[A-Z][A-Za-z0-9]+)`")
	aTest       = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz)\w+)\(`)
)

func TestDocumentsNameWhatIsThere(t *testing.T) {
	testkit.WithoutRace(t)
	sources, tests := sourcesAndTests(t)
	for _, document := range []string{"ARCHITECTURE.md", "CONTRIBUTING.md", "README.md", "docs/develop/RATIONALE.md", "docs/develop/TESTING.md"} {
		b, err := os.ReadFile(filepath.Join("..", document))
		if err != nil {
			t.Fatal(err)
		}
		for _, found := range namedSource.FindAllSubmatch(b, -1) {
			name := string(found[1])
			if !slices.ContainsFunc(sources, func(path string) bool { return path == name || strings.HasSuffix(path, "/"+name) }) {
				t.Errorf("%s names %s, which is nowhere", document, name)
			}
		}
		for _, found := range namedTest.FindAllSubmatch(b, -1) {
			if !slices.Contains(tests, string(found[1])) {
				t.Errorf("%s names %s, which is nowhere", document, found[1])
			}
		}
	}
}

// earlierRelease matches the ways in which a sentence names a release of edgecache by its number.
var earlierRelease = regexp.MustCompile(`(?i)\b(releases?|(nodes?|members?|leaf|leaves|peers?) (of|(that )?runs?))( up to| before| since)? 0\.\d+\b` +
	`|\b0\.\d+ or (older|earlier)\b|\b(since|until|before) 0\.\d+[,.]\s`)

// The manual describes the present program. Whoever upgrades finds all differences in the changelog and two pages.
func TestOnlyThePagesOnUpgradesSayWhatEarlierReleasesDo(t *testing.T) {
	testkit.WithoutRace(t)
	homes := []string{"CHANGELOG.md", "docs/operate/upgrade.md", "docs/reference/versions.md"}
	method := []string{"CONTRIBUTING.md", "docs/develop/TESTING.md"} // they say which releases the tests run
	for name, text := range textFiles(t) {
		if filepath.Ext(name) != ".md" || slices.Contains(method, name) {
			continue
		}
		found := earlierRelease.FindAllString(strings.Join(strings.Fields(text), " "), -1)
		if !slices.Contains(homes, name) && found != nil {
			t.Errorf("%s speaks of %q; move that to %s", name, found, strings.Join(homes, " or "))
		} else if name == homes[0] && found == nil {
			t.Errorf("%s names no release, so the pattern is outdated", name)
		}
	}
}

func sourcesAndTests(t *testing.T) (sources, tests []string) {
	t.Helper()
	err := filepath.WalkDir("..", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !strings.HasSuffix(path, ".go") {
			return err
		}
		sources = append(sources, strings.TrimPrefix(filepath.ToSlash(path), "../"))
		if strings.HasSuffix(path, "_test.go") {
			b, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			for _, found := range aTest.FindAllSubmatch(b, -1) {
				tests = append(tests, string(found[1]))
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return sources, tests
}
