package suite

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestOnlyTheTableWithTheSameFirstCellIsReplaced(t *testing.T) {
	const before, table, after = "Text\n\n| jobs | a |\n| job | 1 |\n\n", "| job | c |\n| $1 | 4 |\n", "\nText\n"
	path := filepath.Join(t.TempDir(), "page.md")
	testkit.WriteFile(t, path, before+"| job | b |\n| x | 2 |\n| y | 3 |\n"+after)
	WriteTable(t, path, table)
	missing := &attempt{TB: t}
	if WriteTable(missing, path, "| site | d |\n"); !missing.Failed() {
		t.Error("a table that the page lacks is no error")
	}
	if got, err := os.ReadFile(path); string(got) != before+table+after {
		t.Errorf("the page is %q, %v", got, err)
	}
}
