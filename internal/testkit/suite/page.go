package suite

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// WriteTable replaces the table of a Markdown page that begins with the same cell.
func WriteTable(t testing.TB, path, table string) {
	t.Helper()
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	firstCell, _, _ := strings.Cut(table, " | ")
	old := regexp.MustCompile(`\n\n` + regexp.QuoteMeta(firstCell) + ` (\|.*\n)+`)
	if n := len(old.FindAll(page, -1)); n != 1 {
		t.Errorf("%s has %d tables that begin with %q, want one", path, n, firstCell)
		return
	}
	testkit.WriteFile(t, path, old.ReplaceAllLiteralString(string(page), "\n\n"+table))
}
