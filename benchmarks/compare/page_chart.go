package main

import (
	"fmt"
	"html"
	"strings"
)

// The chart has a background of its own, because a site's theme may differ from
// the system's, which is all that an image can ask for.
const chartHead = `<svg xmlns="http://www.w3.org/2000/svg" width="%[1]d" height="%[2]d" viewBox="0 0 %[1]d %[2]d" role="img">
<title>CPU time of other servers for an answer, over that of edgecache</title>
<style>
svg { --back: #ffffff; --text: #1f2328; --faint: #59636e; --bar: #0969da; font: 14px system-ui, sans-serif }
@media (prefers-color-scheme: dark) { svg { --back: #0d1117; --text: #e6edf3; --faint: #9198a1; --bar: #4493f8 } }
text { fill: var(--text, #1f2328) }
.back { fill: var(--back, #ffffff) }
.bar { fill: var(--bar, #0969da) }
.strong { font-weight: 600 }
.note { fill: var(--faint, #59636e); font-size: 12px }
.even { stroke: var(--text, #1f2328); stroke-dasharray: 3 3 }
</style>
<rect class="back" width="100%%" height="100%%" rx="6"/>
`

// These are the chart's measures, in pixels.
const (
	chartWidth  = 720
	chartMargin = 20
	barsLeft    = 300
	barsWidth   = chartWidth - barsLeft - chartMargin
	rowHeight   = 28
)

// chart draws the ratios that have a bar, all to one scale that begins at zero.
func chart(sections []section, results map[string]float64) string {
	most := 1.0
	for _, s := range sections {
		for _, r := range s.bars(results) {
			most = max(most, results[r.figure])
		}
	}
	even := barsWidth / most // the length of a ratio of 1
	var out strings.Builder
	y := 4
	text := func(x int, attributes, words string) {
		fmt.Fprintf(&out, "<text x=\"%d\" y=\"%d\"%s>%s</text>\n", x, y, attributes, html.EscapeString(words))
	}
	for _, s := range sections {
		bars := s.bars(results)
		if len(bars) == 0 {
			continue
		}
		y += rowHeight
		text(chartMargin, ` class="strong"`, s.chart)
		top := y + 9
		for _, r := range bars {
			y += rowHeight
			value := results[r.figure]
			text(chartMargin, "", r.bar)
			text(barsLeft-12, ` class="strong" text-anchor="end"`, number(value)+" ×")
			fmt.Fprintf(&out, "<rect class=\"bar\" x=\"%d\" y=\"%d\" width=\"%.0f\" height=\"18\" rx=\"2\"/>\n", barsLeft, y-14, value*even)
		}
		y += 9
		fmt.Fprintf(&out, "<path class=\"even\" d=\"M%.0f %dV%d\"/>\n", barsLeft+even, top, y)
	}
	y += 16
	text(barsLeft+int(even), ` class="note" text-anchor="middle"`, "1 ×: equally fast")
	y += 22
	text(chartMargin, ` class="note"`, "Their CPU time for an answer over ours, so longer is faster. The tables have the conditions.")
	return fmt.Sprintf(chartHead, chartWidth, y+16) + out.String() + "</svg>\n"
}

// bars returns the rows that have a bar and a result.
func (s section) bars(results map[string]float64) []row {
	var rows []row
	for _, r := range s.rows {
		if _, ok := results[r.figure]; ok && r.bar != "" {
			rows = append(rows, r)
		}
	}
	return rows
}
