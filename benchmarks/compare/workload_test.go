package main

import (
	"slices"
	"testing"
)

func TestARoundFailsIfItAsksTheOriginOtherwiseThanItsWorkload(t *testing.T) {
	for _, c := range []struct {
		asks  asking
		calls int64
		fails bool
	}{{asksNever, 10, false}, {asksNever, 11, true}, {asksAlways, 1000, false}, {asksAlways, 999, true}} {
		o := new(quickOrigin)
		o.calls.Store(5000)
		judge := workload{asks: c.asks}.watchOrigin(o)
		o.calls.Add(c.calls)
		if _, err := judge(1000); (err != nil) != c.fails {
			t.Errorf("%+v for 1000 answers: %v", c, err)
		}
	}
}

func TestAServerMustAnswerEachNameWithTheOriginsBytes(t *testing.T) {
	o, err := new(bench).newQuickOrigin("")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = o.down() }()
	w := workload{folder: originPath, names: 100}
	if err := w.readAll(t.Context(), front{base: "http://" + o.address, path: originPath + crawlFormat, origin: o}); err != nil || o.calls.Load() != 100 {
		t.Errorf("%d calls, %v; want 100", o.calls.Load(), err)
	}
	if w.readAll(t.Context(), front{base: "http://" + o.address, path: originPath + "other-%d", origin: o}) == nil {
		t.Error("the document of another name was accepted")
	}
}

func TestUnseenNamesComeOnceAndHaveSevenDigits(t *testing.T) {
	names := slices.Sorted(slices.Values(slices.Concat([]int{0}, unseen(0, 0, 5000), unseen(0, 1, 5000))))
	if names = slices.Compact(names); len(names) != 10_001 || slices.Max(names) > 9_999_999 {
		t.Errorf("%d different names up to %d, want 10001 of seven digits", len(names), slices.Max(names))
	}
}

func TestZipfDrawsTheSameNamesForAllSides(t *testing.T) {
	names := byZipf(1000, 1, 20_000)
	if !slices.Equal(names, byZipf(1000, 1, 20_000)) || slices.Equal(names, byZipf(1000, 2, 20_000)) {
		t.Error("the names should depend on the round, and on nothing else")
	}
	counts := make([]int, 1000)
	for _, name := range names {
		counts[name]++
	}
	if most := slices.Max(counts); most < 2400 || most > 2800 || counts[0] == most {
		t.Errorf("the most popular name came %d times and name 0 came %d times; want 13 %% of 20000, for a shuffled name", most, counts[0])
	}
}
