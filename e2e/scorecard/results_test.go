//go:build linux

package scorecard_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/edgecache/edgecache/internal/testkit/suite"
)

// A result is what the tables and the aims need of a score.
type result struct {
	Cells   []any              `json:",omitempty"` // texts
	Figures map[string]float64 `json:",omitempty"` // of aims and of clusters, by their descriptions
}

func (tab *table) resultOf(row string, s score) result {
	res := result{Figures: map[string]float64{}}
	if tab.cells != nil {
		for _, cell := range tab.cells(s) {
			res.Cells = append(res.Cells, fmt.Sprint(cell))
		}
	}
	for f, n := range s.figures {
		res.Figures[f.what] = float64(n)
	}
	for _, a := range aimsOf(row) {
		res.Figures[a.what] = math.Round(10*a.figure(s)) / 10
	}
	return res
}

// results has the result of each row and program that has run to its end, or is stored.
type results struct {
	byName  sync.Map
	release string // the name of that program; "": it does not run
	store   *suite.Store[result]
	tried   []*suite.Row
	stored  int // counts the rows that need not run
}

func (r *results) get(row, program string) (result, bool) {
	found, _ := r.byName.Load(row + "/" + program)
	res, ran := found.(result)
	return res, ran
}

func (r *results) playTables(t *testing.T, atOnce int, tables ...*table) {
	var running errgroup.Group
	running.SetLimit(max(atOnce, 1))
	for _, tab := range tables {
		for _, row := range tab.rows {
			var others sync.WaitGroup
			for _, p := range slices.Backward(tab.programs) { // this build comes last, because its aims wait for the release
				next := r.prepare(tab, row, p, &others)
				if next == nil {
					continue
				}
				done := func() {}
				if p.name != thisBuild {
					others.Add(1)
					done = others.Done
				}
				r.tried = append(r.tried, next)
				running.Go(func() error { defer done(); next.Try(t); return nil })
				withProcessor(func() { <-time.After(300 * time.Millisecond) }) // for the start of the row
			}
		}
	}
	must(t, running.Wait())
}

// prepare returns nil if it could take the result from the store.
func (r *results) prepare(tab *table, row row, p program, others *sync.WaitGroup) *suite.Row {
	name, digest := row.name+"/"+p.name, suite.Digest(tab.digest, p.version)
	storable := p.version != "" && !dependsOnMachine(row.name) && !measuresSpeed(row.name)
	if res, found := r.store.Get(name, digest); found && storable && !*afresh {
		r.byName.Store(name, res)
		r.stored++
		return nil
	}
	return &suite.Row{Name: name, Play: func(t testing.TB) {
		s := row.play(t, p)
		res := tab.resultOf(row.name, s)
		r.byName.Store(name, res)
		if storable && !t.Failed() {
			r.store.Put(name, digest, res)
		}
		if p.name != thisBuild {
			return
		}
		found := row.budget.excesses(s)
		if r.release != "" && aimsOf(row.name) != nil {
			others.Wait()
			before, _ := r.get(row.name, r.release)
			found = append(found, missedAims(row.name, res, before)...)
		}
		if found != nil {
			t.Error(strings.Join(found, "\n"))
		}
	}}
}

func (r *results) format(tab table) string {
	text := tab.head
	for _, row := range tab.rows {
		for _, p := range tab.programs {
			cells := []any{notRun}
			if res, ran := r.get(row.name, p.name); ran {
				cells = res.Cells
			}
			text += line(row.name, p.name, cells...)
		}
	}
	return text
}

func TestOnlyTheCountsOfAnUnchangedProgramAreReused(t *testing.T) {
	all := results{store: suite.OpenStore[result](t, t.TempDir()+"/stored.json")}
	release := program{name: "0.5", version: "a"}
	for i, c := range []struct {
		row, code string
		program   program
		runs      bool
	}{
		{"pip", "x", release, true},
		{"pip", "x", release, false},
		{"pip", "y", release, true},
		{"pip", "y", program{name: "0.5", version: "b"}, true},
		{"pip", "y", program{name: thisBuild}, true},
		{"pip", "y", program{name: thisBuild}, true},
		{machineAims[0].row, "y", release, true},
		{machineAims[0].row, "y", release, true},
	} {
		next := all.prepare(&table{digest: c.code}, row{name: c.row, play: func(testing.TB, program) score { return score{} }}, c.program, nil)
		if (next != nil) != c.runs {
			t.Fatalf("step %d: the row runs: %t", i, !c.runs)
		} else if c.runs {
			next.Play(t)
		}
	}
}
