//go:build linux

package scorecard_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/suite"
)

// publish prints a table, and writes it into the manual.
func publish(t testing.TB, table, release string) {
	fmt.Print("\n", table, "\n")
	writeTables(t, withoutRelease(table, release))
}

// publishWide is publish for a table with more columns than the page has room for.
func publishWide(t testing.TB, table, release string) {
	fmt.Print("\n", table, "\n")
	narrow, common := narrowed(withoutRelease(table, release))
	writeTables(t, narrow, common)
}

// writeTables replaces the manual's tables that begin with the same cells, after a whole run or with -page.
func writeTables(t testing.TB, tables ...string) {
	if !*writePage && !isWholeRun() {
		return
	}
	for _, table := range tables {
		suite.WriteTable(t, testkit.InRepository(t, "docs/reference/scorecard.md"), table)
	}
}

// narrowed moves each column that has one value in all rows to a second table, and joins equal neighbours.
func narrowed(table string) (narrow, common string) {
	head, _, _ := strings.Cut(table, "\n")
	columns := make([][]string, strings.Count(head, "|")-1) // each has its head, its alignment and its values
	for line := range strings.Lines(table) {
		rest := line[1:]
		for i := range columns {
			var cell string
			cell, rest, _ = strings.Cut(rest, "|") // a row that has not run ends early
			columns[i] = append(columns[i], strings.TrimSuffix(cell, "\n"))
		}
	}
	common = "| for each" + columns[0][0] + "| result |\n|---|--:|\n"
	kept := [][]string{columns[0]}
	for _, column := range columns[1:] {
		last, values := kept[len(kept)-1], column[2:]
		switch {
		case len(slices.Compact(slices.Clone(values))) == 1:
			common += "|" + column[0] + "|" + values[0] + "|\n"
		case slices.Equal(values, last[2:]):
			last[0] += "=" + column[0]
		default:
			kept = append(kept, column)
		}
	}
	for row := range kept[0] {
		for _, column := range kept {
			narrow += "|" + column[row]
		}
		narrow += "|\n"
	}
	return narrow, common
}

func TestThePageStatesEqualFiguresOnce(t *testing.T) {
	const table = "| user | slow | dead | wrong | disk |\n|---|--:|--:|--:|--:|\n| pip | 1 | 1 | 0 | 5 |\n| API | 2 | 2 | 0 | 2 |\n"
	const noCommon = "| for each user | result |\n|---|--:|\n"
	for _, c := range []struct{ table, narrow, common string }{
		{table, "| user | slow = dead | disk |\n|---|--:|--:|\n| pip | 1 | 5 |\n| API | 2 | 2 |\n", noCommon + "| wrong | 0 |\n"},
		{table + "| git | not run |\n", table + "| git | not run ||||\n", noCommon},
	} {
		if narrow, common := narrowed(c.table); narrow != c.narrow || common != c.common {
			t.Errorf("got\n%s%swant\n%s%s", narrow, common, c.narrow, c.common)
		}
	}
}

// withoutRelease returns a table without the rows and the column of a release, because the manual
// describes only this build. If no other program is left, the column of programs goes too.
func withoutRelease(table, release string) string {
	var rows [][]string
	for line := range strings.Lines(table) {
		if cells := strings.Split(line, "|"); strings.TrimSpace(cells[2]) != release {
			rows = append(rows, cells)
		}
	}
	needless := slices.Index(rows[0], " "+release+" ")
	if !strings.Contains(table, "| "+nginx+" |") && rows[0][2] == " program " {
		needless = 2
	}
	text := ""
	for _, cells := range rows {
		if needless >= 0 {
			cells = slices.Delete(cells, needless, needless+1)
		}
		text += strings.Join(cells, "|")
	}
	return text
}

func TestThePageHasNoFigureOfTheRelease(t *testing.T) {
	const head = "| user | program | reads |\n|---|---|--:|\n| pip | this build | 1 |\n"
	for table, want := range map[string]string{
		head + "| pip | 0.5 | 2 |\n":                                                          "| user | reads |\n|---|--:|\n| pip | 1 |\n",
		head + "| pip | 0.5 | 2 |\n| pip | nginx | 3 |\n":                                     head + "| pip | nginx | 3 |\n",
		"| figure | row | 0.5 | this build |\n|---|---|--:|--:|\n| calls | pip | 2 | 0.5 |\n": "| figure | row | this build |\n|---|---|--:|\n| calls | pip | 0.5 |\n",
	} {
		if got := withoutRelease(table, "0.5"); got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	}
}
