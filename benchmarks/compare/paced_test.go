package main

import (
	"slices"
	"testing"
	"time"
)

func TestAStallCountsForEveryHitThatWasDueMeanwhile(t *testing.T) {
	o, err := new(bench).newQuickOrigin("")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = o.down() }()
	var now time.Duration
	stalled := func() time.Duration {
		defer func() { now = time.Second }()
		return now
	}
	p := pace{Base: "http://" + o.address, Path: originPath + crawlFormat, Names: 1, Hits: 3, Misses: 1, FirstNew: 1, For: time.Second}
	times, err := p.send(1, stalled)
	if want := []float64{1e6, 750e3, 500e3}; err != nil || !slices.Equal(times, want) {
		t.Errorf("hits took %v µs, %v; want %v", times, err, want)
	}
	p.Path = "/nothing/" + crawlFormat
	if _, err := p.send(1, stalled); err == nil {
		t.Error("a 404 counted as a hit")
	}
}
