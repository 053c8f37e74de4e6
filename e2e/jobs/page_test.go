//go:build linux

package jobs_test

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/suite"
)

const resultsPage = "docs/reference/jobs.md"

// writePage replaces the tables of results. The page itself chooses the jobs of the first one.
func writePage(t testing.TB, path string, rows []*row) {
	page, err := os.ReadFile(path)
	must(t, err)
	_, listed, _ := strings.Cut(string(page), "\n## Results\n")
	jobs := "| job | reads | answered, refused origin | answered after `kill -9` | calls in step 1 | forecast / outage, % |\n|---|--:|--:|--:|--:|--:|\n"
	sites := "| site | cache | answered, refused origin | answered after `kill -9` | calls in step 1 + in the outages | stranger | forecast / outage, % | MiB |\n" +
		"|---|---|--:|--:|--:|--:|--:|--:|\n"
	for _, r := range rows {
		name := "`" + r.job.name + "`"
		both := func(column string) string {
			first := func(r *row) string { return strings.Fields(r.cell(column))[0] }
			return first(r.peer) + " / " + first(r)
		}
		switch {
		case r.shape.name == "edits":
		case r.job.profile == "site":
			sites += tableLine(name, r.shape.name, r.cell("refused"), r.cell("kill -9"), r.cell("calls"), r.cell("stranger"), r.cell("forecast, %"), r.cell("MiB"))
		case r.shape.name == cmp.Or(r.job.onlyShape, "node") && strings.Contains(listed, "\n| "+name+" |"):
			jobs += tableLine(name, r.cell("reads"), both("refused"), both("kill -9"), both("calls"), r.cell("forecast, %"))
		}
	}
	for _, text := range []string{jobs, sites, totalsTable(rows)} {
		suite.WriteTable(t, path, text)
	}
}

func tableLine(cells ...string) string { return "| " + strings.Join(cells, " | ") + " |\n" }

// cell returns what the printed table has in a column.
func (r *row) cell(column string) string {
	if r.score == nil {
		return "–"
	}
	before, _, _ := strings.Cut(tableHead, "| "+column+" |")
	return r.score.cells()[strings.Count(before, "|")-2] // the job and the cache come first
}

func totalsTable(rows []*row) string {
	var wrong, ours, peers int
	var slowest time.Duration
	names := map[suite.Verdict][]string{}
	for _, r := range rows {
		names[r.Verdict] = append(names[r.Verdict], "`"+r.Name+"`")
		if r.score == nil {
			continue
		}
		if wrong += len(r.score.wrong); r.peer == nil {
			peers = max(peers, r.score.memory)
		} else {
			ours, slowest = max(ours, r.score.memory), max(slowest, r.score.untilCurrent)
		}
	}
	return "| in all rows | result |\n|---|---|\n" +
		tableLine("rows", fmt.Sprint(len(rows))) +
		tableLine("failed", cmp.Or(strings.Join(names[suite.Failed], ", "), "none")) +
		tableLine("passed only when repeated alone", cmp.Or(strings.Join(names[suite.Unsteady], ", "), "none")) +
		tableLine("wrong answers", fmt.Sprint(wrong)) +
		tableLine("most memory, nginx / edgecache", fmt.Sprintf("%d / %d MiB", peers/1024, ours/1024)) +
		tableLine("longest time until a node's answers are current", fmt.Sprintf("%.0f s", slowest.Seconds()))
}

func TestARunRewritesEachTableOfThePage(t *testing.T) {
	page, err := os.ReadFile(testkit.InRepository(t, resultsPage))
	must(t, err)
	path := filepath.Join(t.TempDir(), "jobs.md")
	testkit.WriteFile(t, path, string(page))
	rows := chosenRows(new(gitea), program{commands: "any"}, 0)
	for _, r := range rows {
		r.score = &score{outages: map[stage]tally{refused: {9, 8, 0}, killed: {9, 7, 0}}, calls: len(r.shape.name), memory: 2048}
		switch r.Name {
		case "git/leaf":
			r.Verdict = suite.Unsteady
		case "apt/node":
			r.Verdict, r.score = suite.Failed, nil
		}
	}
	writePage(t, path, rows)
	written, err := os.ReadFile(path)
	must(t, err)
	for _, want := range []string{"| `git` | 9 | 8 / 8 | 7 / 7 | 5 / 4 | – |", "| `apt` | – | 8 / – |", "| `gitea-pip` | 9 | 8 / 8 | 7 / 7 | 5 / 6 |",
		"| `site-django` | leaf | 8 | 7 | 4 + 0 | – | – | 2 |", "| failed | `apt/node` |", "alone | `git/leaf` |"} {
		if !strings.Contains(string(written), want) {
			t.Errorf("the page lacks %s", want)
		}
	}
}
