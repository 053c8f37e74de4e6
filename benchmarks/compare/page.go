package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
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

// With these settings, the page takes less than ten minutes. Many short rounds
// let fewer changes of the machine's speed into a ratio than a few long ones.
const (
	pageRounds   = 7
	pageDuration = time.Second
	pageEntries  = 250_000
	pageCrowds   = 3 // rounds of blocking/*, which are long, and whose memory hardly varies
)

// A page is the manual's page, without the figures of the run before.
type page struct {
	path          string
	before, after string
	sections      []section
}

// openPage is called before the run, so that a page without markers does not
// cost its results.
func openPage(path string, entries int) (*page, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	before, rest, _ := strings.Cut(string(text), pageBegin)
	_, after, ok := strings.Cut(rest, pageEnd)
	if !ok {
		return nil, fmt.Errorf("%s: the lines %q and %q expected around the figures", path, pageBegin, pageEnd)
	}
	clients, err := halfOfDescriptors()
	return &page{path, before, after, pageSections(entries, clients)}, err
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

// write replaces the tables and the chart. A figure that was not measured is
// left out, since all values are from one run, and the error names it.
func (p *page) write(date string, setting []string, outcomes []outcome) error {
	results := map[string]result{}
	var errs []error
	for _, o := range outcomes {
		if o.err != nil {
			errs = append(errs, fmt.Errorf("the page lacks %s: %w", o.name, o.err))
			continue
		}
		results[o.name] = o.result
	}
	var out strings.Builder
	fmt.Fprintf(&out, "%s%s\n![Bars for the ratios in the tables below](%s)\n", p.before, pageBegin, chartName)
	for _, s := range p.sections {
		fmt.Fprintf(&out, "\n### %s\n\n| what is measured | result | conditions | figure |\n|---|---|---|---|\n", s.title)
		for _, r := range s.rows {
			if got, ok := results[r.figure]; ok {
				fmt.Fprintf(&out, "| %s | %s | %s | `%s` |\n", r.what, r.result(got), r.conditions+limit(got), r.figure)
			}
		}
	}
	fmt.Fprintf(&out, "\n### The run\n\n- date: %s\n- %s\n\n%s%s", date, strings.Join(setting, "\n- "), pageEnd, p.after)
	return errors.Join(append(errs,
		os.WriteFile(p.path, []byte(out.String()), 0o644),
		os.WriteFile(filepath.Join(filepath.Dir(p.path), chartName), []byte(chart(p.sections, results, date)), 0o644))...)
}

// result returns the cell with the value, and with the rates behind a ratio.
func (r row) result(got result) string {
	text := fmt.Sprintf("**%s %s**", rounded(got.value), r.unit)
	if len(got.sides) != 2 {
		return text
	}
	rate := func(s side) string { return rounded(median(all(s.samples, func(s sample) float64 { return s.rate }))) }
	return fmt.Sprintf("%s (%s against %s)", text, rate(got.sides[0]), rate(got.sides[1]))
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
