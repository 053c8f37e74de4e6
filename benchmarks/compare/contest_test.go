package main

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"
)

func TestAContestTakesTheFastestPeerOverTheMeanOfBothNodes(t *testing.T) {
	if o := contested(t, "a", 99, 101, 300, 150, 200); o.err != nil || o.value != 1.5 {
		t.Errorf("value %v, %v; want 1.5", o.value, o.err)
	}
}

func TestAContestWhoseControlDisagreesHasNoFigure(t *testing.T) {
	for _, nodes := range [][2]float64{{100, 103.1}, {103.1, 100}} {
		o := contested(t, "a", nodes[0], nodes[1], 100)
		if !errors.Is(o.err, errNoisy) || !strings.HasPrefix(o.line(), "FAIL a no figure: two copies of edgecache differ by 3.1 %") {
			t.Errorf("nodes of %v µs: %s", nodes, o.line())
		}
	}
}

func TestABuildBesideThePeersGetsAFactorAndIsNoPeer(t *testing.T) {
	c := contest{play: func(context.Context, []*entrant) ([]share, error) {
		return []share{{1, 4 * time.Second}, {1, 4 * time.Second}, {1, 8 * time.Second}, {1, time.Second}}, nil
	}}
	o := outcome{figure: figure{name: "a"}}
	if err := c.playRound(t.Context(), &bench{}, []*entrant{{}, {}, {}, {beside: true}}, 1, &o.result); err != nil {
		t.Fatal(err)
	}
	if o.err = o.judge(); o.line() != "RATIO a 2\nFACTOR a 0.25" {
		t.Error(o.line())
	}
}

func TestOnlyTheBusiestProcessOfAServerCounts(t *testing.T) {
	before := clocks{1: time.Hour, 2: time.Second}
	if got := (clocks{1: time.Hour + 1, 2: 3 * time.Second, 3: time.Second}).since(before, 1); got != 2*time.Second {
		t.Errorf("CPU time = %v, want 2s", got)
	}
}

func TestAServerPaysForOneProcessOnEachOfItsCores(t *testing.T) {
	before, now := clocks{1: 5, 2: 5, 3: 5}, clocks{1: 6, 2: 25, 3: 15}
	if one, two := now.since(before, 1), now.since(before, 2); one != 20 || two != 30 {
		t.Errorf("%d on one core and %d on two, want 20 and 30", one, two)
	}
}

func TestTheCountsOfWrkAreRead(t *testing.T) {
	const report = "Transfer/sec: 1MB\ncounted 7 750 0\n"
	if got, err := (wrkLoad{}).answers(report); got != 7 || err != nil {
		t.Errorf("%v answers, %v; want 7", got, err)
	}
	if got, err := (wrkLoad{long: 100}).answers(report); got != 7.5 || err != nil {
		t.Errorf("%v long answers, %v; want 7.5", got, err)
	}
	for _, bad := range []string{"", "unable to connect\n", "\ncounted 7 750 1\n"} {
		if got, err := (wrkLoad{}).answers(bad); err == nil {
			t.Errorf("%q gave %v answers, an error expected", bad, got)
		}
	}
}
