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

// peersBegin stands before the ranking of the peers, which ends the conditions of a row.
const peersBegin = "; peers: "

// The page is meant to have the figures of one run. Until a whole run has replaced
// them, rows of other runs have a mark, which a note explains.
const (
	earlier     = "†"
	earlierNote = earlier + " This figure is left from an earlier run, on: "
	orMachine   = "; or "
)

// A page is the manual's page.
type page struct {
	path          string
	before, after string
	sections      []section
	rows          map[string]string // the lines of the tables, by figure

	run             string   // the line that describes the run
	earlierMachines []string // of the marked rows
}

// openPage is called before the run, so that a page without markers does not
// cost its results.
func openPage(path string, entries int) (*page, error) {
	before, written, after, err := readMarked(path)
	if err != nil {
		return nil, err
	}
	clients, err := halfOfDescriptors()
	p := &page{path: path, before: before, after: after, sections: pageSections(entries, clients), rows: map[string]string{}}
	for line := range strings.SplitSeq(written, "\n") {
		if m := rowLine.FindStringSubmatch(line); m != nil {
			p.rows[m[1]] = line
		} else if runLine.MatchString(line) {
			p.run = line
		} else if machines, ok := strings.CutPrefix(line, earlierNote); ok {
			p.earlierMachines = strings.Split(machines, orMachine)
		}
	}
	return p, err
}

// readMarked returns the text of a file before, between and after the markers.
func readMarked(path string) (before, written, after string, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return "", "", "", err
	}
	before, rest, _ := strings.Cut(string(text), pageBegin)
	written, after, ok := strings.Cut(rest, pageEnd)
	if !ok {
		err = fmt.Errorf("%s: the lines %q and %q expected around the figures", path, pageBegin, pageEnd)
	}
	return before, written, after, err
}

var (
	rowLine  = regexp.MustCompile("^\\|.*\\| `([^`]+)` \\|$")
	rowEnd   = regexp.MustCompile("( " + earlier + ")? (\\| `[^`]+` \\|)$")
	runLine  = regexp.MustCompile("^Measured with `[^`]+`: ([^;]+)")
	cpuRatio = regexp.MustCompile(`\| \*\*([\d.]+) ×\*\* \([^)]* µs`)
)

// leaveBehind marks all rows as those of an earlier run, and keeps the name of its machine.
func (p *page) leaveBehind() {
	for figure, line := range p.rows {
		if !strings.Contains(line, "| not measured |") {
			p.rows[figure] = rowEnd.ReplaceAllString(line, " "+earlier+" $2")
		}
	}
	if run := runLine.FindStringSubmatch(p.run); run != nil && !slices.Contains(p.earlierMachines, run[1]) {
		p.earlierMachines = append(p.earlierMachines, run[1])
	}
}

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
// rows stay, and are marked unless this run has the same build and settings. The error names the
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
	if p.run != run.line() {
		p.leaveBehind()
	}
	var tables strings.Builder
	for _, s := range p.sections {
		fmt.Fprintf(&tables, "\n### %s\n\n| what is measured | result | conditions | figure |\n|---|---|---|---|\n", s.title)
		for _, r := range s.rows {
			if o, ok := measured[r.figure]; ok {
				p.rows[r.figure] = r.line(o)
			}
			fmt.Fprintln(&tables, cmp.Or(p.rows[r.figure], r.unmeasured()))
		}
	}
	about := run.line() + "\n"
	if strings.Contains(tables.String(), earlier) {
		about += "\n" + earlierNote + strings.Join(p.earlierMachines, orMachine) + "\n"
	}
	text := fmt.Sprintf("%s%s\n![Bars for ratios in the tables below](%s)\n%s\n### The run\n\n%s\n%s%s",
		p.before, pageBegin, chartName, &tables, about, pageEnd, p.after)
	errs = append(errs, os.WriteFile(p.path, []byte(text), 0o644))
	if ratios := p.cpuRatios(); len(ratios) > 0 {
		errs = append(errs, os.WriteFile(filepath.Join(filepath.Dir(p.path), chartName), []byte(chart(p.sections, ratios)), 0o644))
	}
	return errors.Join(errs...)
}

// cpuRatios returns the ratios of the rows that compare microseconds. Of those, only CPU times have a bar.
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
	return fmt.Sprintf("| %s | not measured | %s | `%s` |", r.what, r.conditions, r.figure)
}

// line returns the row with its value, and with what stands behind a ratio.
func (r row) line(o outcome) string {
	value, conditions := fmt.Sprintf("**%s %s**", rounded(o.value), r.unit), r.conditions
	switch {
	case o.byCPU():
		peer := o.fastestPeer()
		costs := fmt.Sprintf("%s against %s µs", rounded(o.ourCost()), rounded(peer.cost()))
		if o.beside != "" {
			costs += "; " + o.beside
		}
		value += " (" + costs + ")"
		if o.note != "" {
			conditions += "; " + o.note
		}
		if len(o.sides) > firstPeer+1 && o.peers == "" {
			conditions += "; fastest: " + peer.name
		}
	case o.beside != "":
		value += " (" + o.beside + ")"
	case len(o.sides) == 2:
		rate := func(s side) string { return rounded(median(all(s.samples, func(s sample) float64 { return s.rate }))) }
		value += fmt.Sprintf(" (%s against %s a second)", rate(o.sides[0]), rate(o.sides[1]))
		conditions += limit(o.result)
	case r.unit == ofTheRule:
		conditions += "; " + o.note
	}
	if o.peers != "" {
		conditions += peersBegin + o.peers
	}
	return fmt.Sprintf("| %s | %s | %s | `%s` |", r.what, value, conditions, r.figure)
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
