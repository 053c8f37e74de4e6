package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The page of the manual has the tables between two markers, and the chart
// lies beside it.
const (
	pagePath  = "../docs/reference/benchmarks.md"
	chartName = "benchmarks.svg"
	pageBegin = "<!-- make compare ARGS=-page writes from here -->\n"
	pageEnd   = "<!-- to here -->\n"
)

// Many short rounds let fewer changes of the machine's speed into a ratio of
// rates than a few long ones.
const (
	pageRounds   = 7
	pageDuration = time.Second
	pageEntries  = 250_000
	pageCrowds   = 3 // rounds of blocking/*, which are long, and whose memory hardly varies
)

// byCPUTime begins the cell that says how a contest's row was measured.
const byCPUTime = "CPU time, "

// A page is the manual's page.
type page struct {
	path          string
	before, after string
	sections      []section
	rows          map[string]string // the lines of the tables, by figure
	runs          []string          // the lines of the list of runs
}

// openPage is called before the run, so that a page without markers does not
// cost its results.
func openPage(path string, entries int) (*page, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	before, rest, _ := strings.Cut(string(text), pageBegin)
	written, after, ok := strings.Cut(rest, pageEnd)
	if !ok {
		return nil, fmt.Errorf("%s: the lines %q and %q expected around the figures", path, pageBegin, pageEnd)
	}
	clients, err := halfOfDescriptors()
	p := &page{path: path, before: before, after: after, sections: pageSections(entries, clients), rows: map[string]string{}}
	for line := range strings.SplitSeq(written, "\n") {
		if m := rowLine.FindStringSubmatch(line); m != nil {
			p.rows[m[1]] = line
		} else if runLine.MatchString(line) {
			p.runs = append(p.runs, line)
		}
	}
	p.restoreCommits()
	return p, err
}

// restoreCommits gives the rows of the last run their commit, which the page names only in the list of runs.
func (p *page) restoreCommits() {
	if len(p.runs) == 0 {
		return
	}
	commit := runLine.FindString(p.runs[len(p.runs)-1])[len("- "):]
	for figure, line := range p.rows {
		if !strings.Contains(line, "| not measured |") {
			line = methodAlone.ReplaceAllString(line, "| $1, "+commit+" $2")
			p.rows[figure] = noMethod.ReplaceAllString(line, "| "+commit+" $1")
		}
	}
}

// withoutCommit takes a commit out of the rows.
func withoutCommit(tables, commit string) string {
	return strings.NewReplacer(", `"+commit+"` | `", " | `", "| `"+commit+"` | `", "| | `").Replace(tables)
}

var (
	rowLine     = regexp.MustCompile("^\\|.*\\| `([^`]+)` \\|$")
	runLine     = regexp.MustCompile("^- (`[^`]+`)")
	methodAlone = regexp.MustCompile("\\| (CPU time|rates) (\\| `[^`]+` \\|)$")
	noMethod    = regexp.MustCompile("\\| (\\| `[^`]+` \\|)$")
	cpuRatio    = regexp.MustCompile(`\| \*\*([\d.]+) ×\*\*.*\| ` + byCPUTime)
)

// names returns the page's figures in the form of -only.
func (p *page) names() string {
	var names []string
	for _, s := range p.sections {
		for _, r := range s.rows {
			names = append(names, r.figure)
		}
	}
	return strings.Join(names, ",")
}

// write replaces the rows that were measured, and draws the chart anew. The other
// rows stay as they are, with their method and commit. The error names the
// figures that could not be measured.
func (p *page) write(run runSetting, outcomes []outcome) error {
	var errs []error
	measured := map[string]outcome{}
	for _, o := range outcomes {
		if o.err != nil {
			errs = append(errs, fmt.Errorf("the row %s stays as it was: %w", o.name, o.err))
			continue
		}
		measured[o.name] = o
	}
	var tables strings.Builder
	for _, s := range p.sections {
		fmt.Fprintf(&tables, "\n### %s\n\n| what is measured | result | conditions | method | figure |\n|---|---|---|---|---|\n", s.title)
		for _, r := range s.rows {
			if o, ok := measured[r.figure]; ok {
				p.rows[r.figure] = r.line(o, run.commit)
			}
			fmt.Fprintln(&tables, cmp.Or(p.rows[r.figure], r.unmeasured()))
		}
	}
	p.runs = append(slices.DeleteFunc(p.runs, func(line string) bool { return line == run.line() }), run.line())
	p.runs = slices.DeleteFunc(p.runs, func(line string) bool {
		return line != run.line() && !strings.Contains(tables.String(), runLine.FindStringSubmatch(line)[1])
	})
	text := fmt.Sprintf("%s%s\n![Bars for ratios in the tables below](%s)\n%s\n### The runs\n\nA row without a commit is from the last commit in this list.\n\n%s\n\n%s%s",
		p.before, pageBegin, chartName, withoutCommit(tables.String(), run.commit), strings.Join(p.runs, "\n"), pageEnd, p.after)
	errs = append(errs, os.WriteFile(p.path, []byte(text), 0o644))
	if ratios := p.cpuRatios(); len(ratios) > 0 {
		errs = append(errs, os.WriteFile(filepath.Join(filepath.Dir(p.path), chartName), []byte(chart(p.sections, ratios)), 0o644))
	}
	return errors.Join(errs...)
}

// cpuRatios returns the values of the rows that were measured by CPU time.
func (p *page) cpuRatios() map[string]float64 {
	ratios := map[string]float64{}
	for figure, line := range p.rows {
		if m := cpuRatio.FindStringSubmatch(line); m != nil {
			ratios[figure], _ = strconv.ParseFloat(m[1], 64) // the pattern lets only numbers through
		}
	}
	return ratios
}

func (r row) unmeasured() string {
	return fmt.Sprintf("| %s | not measured | %s | | `%s` |", r.what, r.conditions, r.figure)
}

// line returns the row with its value, and with what stands behind a ratio.
func (r row) line(o outcome, commit string) string {
	value, conditions, method := fmt.Sprintf("**%s %s**", rounded(o.value), r.unit), r.conditions, ""
	switch {
	case o.byCPU():
		peer := o.fastestPeer()
		costs := fmt.Sprintf("%s against %s µs", rounded(o.ourCost()), rounded(peer.cost()))
		if o.beside != "" {
			costs += "; " + o.beside
		}
		value += " (" + costs + ")"
		method = byCPUTime
		if o.note != "" {
			conditions += "; " + o.note
		}
		if len(o.sides) > firstPeer+1 {
			conditions += "; fastest: " + peer.name
		}
	case o.beside != "":
		value += " (" + o.beside + ")"
	case len(o.sides) == 2:
		rate := func(s side) string { return rounded(median(all(s.samples, func(s sample) float64 { return s.rate }))) }
		value += fmt.Sprintf(" (%s against %s)", rate(o.sides[0]), rate(o.sides[1]))
		method = "rates, "
		conditions += limit(o.result)
	case r.unit == ofTheRule:
		conditions += "; " + o.note
	}
	return fmt.Sprintf("| %s | %s | %s | %s`%s` | `%s` |", r.what, value, conditions, method, commit, r.figure)
}

// limit returns a further condition if a server had time to spare.
func limit(got result) string {
	for _, s := range got.sides {
		if median(all(s.samples, func(s sample) float64 { return s.server })) < 0.9 {
			return "; the load generator was the limit"
		}
	}
	return ""
}

// rounded writes at most three significant digits.
func rounded(v float64) string {
	if v < 1000 {
		return number(v)
	}
	v, _ = strconv.ParseFloat(strconv.FormatFloat(v, 'g', 3, 64), 64) // FormatFloat writes what ParseFloat reads
	return grouped(v)
}

// grouped writes a whole number in groups of three digits.
func grouped(v float64) string {
	text := strconv.FormatFloat(v, 'f', 0, 64)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + " " + text[i:]
	}
	return text
}
