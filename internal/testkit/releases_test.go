package testkit_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestTheTestsKnowEachReleaseOfTheManual(t *testing.T) {
	page, err := os.ReadFile(testkit.InRepository(t, "docs/reference/versions.md"))
	if err != nil {
		t.Fatal(err)
	}
	rows := regexp.MustCompile("(?m)^\\| [0-9.]+ \\| `([0-9a-f]+)` \\|").FindAllStringSubmatch(string(page), -1)
	known := testkit.Releases()
	if len(rows) != len(known) || known[0] != testkit.LastRelease {
		t.Fatalf("the manual has %d releases; the tests know %v, and take %s for the last", len(rows), known, testkit.LastRelease)
	}
	for i, row := range rows {
		if !strings.HasPrefix(known[i], row[1]) {
			t.Errorf("the tests have %s where the manual has %s", known[i], row[1])
		}
	}
}
