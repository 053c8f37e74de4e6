//go:build linux

package scorecard_test

import (
	"flag"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

var (
	million   = flag.Bool("million", false, "take nodes with many entries through a fill, a restart, a join, a death and a purge")
	entries   = flag.Int("entries", 1_000_000, "with -million, the number of entries")
	withTenth = flag.Bool("tenth", true, "with -million, also run a tenth of the entries")
	onlyNodes = flag.Int("nodes", 0, "with -million, run only the shape with so many nodes: 1 or 3")
)

var shapes = []clusterSize{{title: "1 node", count: 1}, {title: "3 members", count: 3}}

// A measurement names an effort.
type measurement struct {
	shape, phase string
	items        int
}

func TestMillion(t *testing.T) {
	if !*million {
		t.Skip("`make million` runs this test")
	}
	if *entries < 10*folders {
		t.Fatalf("-entries must be at least %d", 10*folders)
	}
	build := program{name: thisBuild, path: *ready}
	if build.path == "" {
		build.path = filepath.Join(t.TempDir(), "edgecache")
		must(t, testkit.BuildNode(build.path))
	}
	sizes := []int{*entries / 10, *entries}
	if !*withTenth {
		sizes = sizes[1:]
	}
	efforts := map[measurement]effort{}
	for _, items := range sizes {
		for _, shape := range shapes {
			if *onlyNodes == 0 || *onlyNodes == shape.count {
				t.Run(fmt.Sprint(shape.title, ", ", items), func(t *testing.T) { playPhases(t, build, shape, items, efforts) })
			}
		}
	}
	if len(efforts) == 0 {
		t.Fatal("no phase has ended; -nodes takes 1 or 3")
	}
	fmt.Print("\n", formatEfforts(efforts, *entries), "\n")
}

func playPhases(t testing.TB, build program, shape clusterSize, items int, efforts map[measurement]effort) {
	s := startStock(t, build, shape.count, items)
	for _, p := range phases {
		if p.onlyMembers && shape.count == 1 {
			continue
		}
		e := s.measure(p)
		efforts[measurement{shape.title, p.name, items}] = e
		fmt.Printf("million: %s, %d entries, %s: %.2f s of CPU, %d MiB, %.2f s until the probe passes\n",
			shape.title, items, p.name, e.processor.Seconds(), e.memory/mib, e.wall.Seconds())
		s.checkAfter(p)
	}
}

var effortColumns = []struct {
	title, format string
	of            func(effort) float64
}{
	{"CPU, s", "%.2f", func(e effort) float64 { return e.processor.Seconds() }},
	{"memory, MiB", "%.0f", func(e effort) float64 { return float64(e.memory) / mib }},
	{"probe, s", "%.2f", func(e effort) float64 { return e.wall.Seconds() }},
}

// formatEfforts sets each figure beside that of a tenth of the items.
func formatEfforts(efforts map[measurement]effort, items int) string {
	var head []any
	for _, c := range effortColumns {
		head = append(head, fmt.Sprint(c.title, ", at ", items/10), fmt.Sprint("at ", items), "ratio")
	}
	text := line("shape", "phase", head...) + "|---|---|" + strings.Repeat("--:|", len(head)) + "\n"
	for _, shape := range shapes {
		for _, p := range phases {
			tenth, hasTenth := efforts[measurement{shape.title, p.name, items / 10}]
			whole, hasWhole := efforts[measurement{shape.title, p.name, items}]
			if !hasTenth && !hasWhole {
				continue
			}
			var cells []any
			for _, c := range effortColumns {
				few, many := c.of(tenth), c.of(whole)
				cells = append(cells, cellIf(hasTenth, c.format, few), cellIf(hasWhole, c.format, many), cellIf(hasWhole && few > 0, "%.1f", many/few))
			}
			text += line(shape.title, p.name, cells...)
		}
	}
	return text
}

func cellIf(known bool, format string, value float64) string {
	if !known {
		return noFigure
	}
	return fmt.Sprintf(format, value)
}
