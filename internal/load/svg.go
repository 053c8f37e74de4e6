package load

import (
	"encoding/xml"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// The measures of the drawing, in pixels.
const (
	svgWidth = 960
	svgLeft  = 70
	svgTall  = 200 // a plot of latencies
	svgLow   = 120 // a plot of rates
	svgGap   = 70
)

const (
	blue  = "#1f6feb"
	amber = "#9a6700"
	red   = "#d1242f"
	grey  = "#6e7781"
)

// SVG draws the latencies by percentile, and by time the latencies, the rate, the
// failures and the stale answers. A search begins with the latencies by rate. The
// title may be any text.
func (r *Result) SVG(title string) []byte {
	var b strings.Builder
	height, first := 2*svgTall+2*svgLow+4*svgGap+40, float64(svgGap)
	if r.Search != nil {
		height += svgTall + svgGap
	}
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="sans-serif" font-size="12">`+"\n", svgWidth, height)
	fmt.Fprintf(&b, `<rect width="%d" height="%d" fill="#fff"/>`+"\n", svgWidth, height)
	writeText(&b, svgLeft, 24, "start", "#000", title)
	if r.Search != nil {
		r.Search.draw(&b, first)
		first += svgTall + svgGap
	}
	r.drawPercentiles(&b, first)

	var p50, p99, most, rate, wanted, failed, stale []spot
	before := 0.0
	for _, p := range r.Periods {
		if p.Max > 0 { // without a request there is no latency
			p50, p99, most = append(p50, spot{p.At, p.P50}), append(p99, spot{p.At, p.P99}), append(most, spot{p.At, p.Max})
		}
		seconds := max(p.At-before, 1e-3)
		steps := func(line []spot, v float64) []spot { return append(line, spot{before, v}, spot{p.At, v}) }
		rate, failed, stale = steps(rate, p.PerSecond), steps(failed, float64(p.Failed)/seconds), steps(stale, float64(p.Stale)/seconds)
		before = p.At
	}
	if r.Rate > 0 {
		wanted = []spot{{0, r.Rate}, {min(r.Seconds, before), r.Rate}}
	}
	top := first + svgGap + svgTall
	for _, p := range []*plot{
		latencyPlot("latency by time", line{"max", red, most}, line{"p99", amber, p99}, line{"p50", blue, p50}),
		ratePlot("answers a second", line{"--rate", grey, wanted}, line{"answers", blue, rate}),
		ratePlot("failures and stale answers a second",
			line{fmt.Sprintf("stale: %d in all", r.All.Stale), amber, stale}, line{fmt.Sprintf("failed: %d in all", r.All.Failed), red, failed}),
	} {
		p.top, p.right = top, max(before, 1e-9)
		p.draw(&b)
		step := roundUp(p.right / 8)
		for i := 0.0; i*step <= p.right && before > 0; i++ {
			p.mark(&b, i*step, fmt.Sprintf("%.6gs", i*step))
		}
		top += p.height + svgGap
	}
	b.WriteString("</svg>\n")
	return []byte(b.String())
}

// drawPercentiles draws the curve on a scale that gives each further nine the same room.
func (r *Result) drawPercentiles(b *strings.Builder, top float64) {
	nines := func(percentile float64) float64 { return -math.Log10(1 - percentile/100) }
	var curve []spot
	for _, p := range r.Curve {
		if p.Percentile < 100 {
			curve = append(curve, spot{nines(p.Percentile), p.MS})
		}
	}
	right := 1e-9
	if n := len(curve); n > 0 {
		right = curve[n-1].x + 0.125
		curve = append(curve, spot{right, r.Curve[len(r.Curve)-1].MS})
	}
	p := latencyPlot("latency by percentile", line{"", blue, curve})
	p.top, p.right = top, right
	p.draw(b)
	for _, percentile := range []float64{0, 50, 90, 99, 99.9, 99.99, 99.999, 99.9999} {
		if x := nines(percentile); x <= right {
			p.mark(b, x, fmt.Sprintf("%g%%", percentile))
		}
	}
}

// A spot is a point of a line.
type spot struct{ x, value float64 }

type line struct {
	name, colour string
	spots        []spot
}

// A plot has lines over a grid.
type plot struct {
	title       string
	lines       []line
	top, height float64
	right       float64                     // the greatest x
	levels      []float64                   // of the grid, from the lowest to the highest
	scale       func(value float64) float64 // equal steps of its result are equally high
	label       func(value float64) string
}

// latencyPlot has a logarithmic scale of milliseconds, from a power of ten to another.
func latencyPlot(title string, lines ...line) *plot {
	low, high := math.Inf(1), math.Inf(-1)
	for _, l := range lines {
		for _, s := range l.spots {
			if s.value > 0 {
				low, high = min(low, math.Floor(math.Log10(s.value))), max(high, math.Ceil(math.Log10(s.value)))
			}
		}
	}
	if low > high {
		low, high = 0, 1
	}
	p := &plot{
		title: title, lines: lines, height: svgTall,
		scale: func(ms float64) float64 { return math.Log10(max(ms, 1e-6)) },
		label: func(ms float64) string { return time.Duration(math.Round(ms * 1e6)).String() },
	}
	for power := low; power <= max(high, low+1); power++ {
		p.levels = append(p.levels, math.Pow(10, power))
	}
	return p
}

// ratePlot has a linear scale from 0.
func ratePlot(title string, lines ...line) *plot {
	most := 1.0
	for _, l := range lines {
		for _, s := range l.spots {
			most = max(most, s.value)
		}
	}
	p := &plot{
		title: title, lines: lines, height: svgLow,
		scale: func(v float64) float64 { return v },
		label: func(v float64) string { return strconv.FormatFloat(v, 'f', 0, 64) },
	}
	step := max(1, roundUp(most/4))
	for level := 0.0; level < most+step; level += step {
		p.levels = append(p.levels, level)
	}
	return p
}

// roundUp returns the next number that is 1, 2 or 5 times a power of ten.
func roundUp(v float64) float64 {
	power := math.Pow(10, math.Floor(math.Log10(v)))
	for _, times := range []float64{1, 2, 5} {
		if times*power >= v {
			return times * power
		}
	}
	return 10 * power
}

func (p *plot) x(v float64) float64 { return svgLeft + v/p.right*(svgWidth-2*svgLeft) }

func (p *plot) y(value float64) float64 {
	low, high := p.scale(p.levels[0]), p.scale(p.levels[len(p.levels)-1])
	return p.top + p.height*(1-min(max((p.scale(value)-low)/(high-low), 0), 1))
}

func (p *plot) draw(b *strings.Builder) {
	writeText(b, svgLeft, p.top-10, "start", "#000", p.title)
	for _, level := range p.levels {
		fmt.Fprintf(b, `<path d="M%d %.1fH%d" stroke="#d0d7de"/>`+"\n", svgLeft, p.y(level), svgWidth-svgLeft)
		writeText(b, svgLeft-6, p.y(level)+4, "end", "#000", p.label(level))
	}
	legend := float64(svgWidth - svgLeft)
	for _, l := range p.lines {
		if len(l.spots) == 0 {
			continue
		}
		b.WriteString(`<polyline fill="none" stroke-width="1.5" stroke="` + l.colour + `" points="`)
		for _, s := range l.spots {
			fmt.Fprintf(b, "%.1f,%.1f ", p.x(s.x), p.y(s.value))
		}
		b.WriteString(`"/>` + "\n")
		if l.name != "" {
			writeText(b, legend, p.top-10, "end", l.colour, l.name)
			legend -= float64(7*len(l.name) + 16)
		}
	}
}

// mark draws a place on the horizontal axis.
func (p *plot) mark(b *strings.Builder, x float64, label string) {
	fmt.Fprintf(b, `<path d="M%.1f %.1fv%.0f" stroke="#000" stroke-opacity="0.08"/>`+"\n", p.x(x), p.top, p.height+4)
	writeText(b, p.x(x), p.top+p.height+18, "middle", "#000", label)
}

// writeText writes a text that cannot be markup, and whose direction cannot
// change that of another.
func writeText(b *strings.Builder, x, y float64, anchor, colour, text string) {
	fmt.Fprintf(b, `<text x="%.1f" y="%.1f" text-anchor="%s" fill="%s" direction="ltr" unicode-bidi="isolate">`, x, y, anchor, colour)
	_ = xml.EscapeText(b, []byte(text)) // a Builder returns no errors
	b.WriteString("</text>\n")
}
