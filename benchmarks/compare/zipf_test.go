package main

import (
	"strings"
	"testing"
)

func TestAZipfLoadThatHardlyMissesMemoryIsNoResult(t *testing.T) {
	before := misses{lookups: 5000, fromDisk: 4000, fetches: 5000}
	note, err := misses{held: 100, lookups: 6000, fromDisk: 4250, fetches: 5240}.since(before, 1000)
	if err != nil || !strings.Contains(note, "25 % of the node's lookups") || !strings.Contains(note, "24 calls") {
		t.Errorf("note %q, %v", note, err)
	}
	for what, after := range map[string]misses{
		"few reads of the disk": {held: 100, lookups: 6000, fromDisk: 4100},
		"too much in memory":    {held: 200, lookups: 6000, fromDisk: 4250},
		"no lookups":            {held: 100, lookups: 5000, fromDisk: 4000},
	} {
		if note, err := after.since(before, 1000); err == nil {
			t.Errorf("%s: %q, but an error expected", what, note)
		}
	}
}

func TestAZipfSideMustAnswerEachNameWithItsDocument(t *testing.T) {
	o, err := new(bench).newQuickOrigin("")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = o.down() }()
	right := zipfSide{base: "http://" + o.address, path: originPath + crawlFormat}
	if err := right.serves(t.Context(), 10, 210, 2); err != nil || o.calls.Load() != 100 {
		t.Errorf("%d calls, %v; want 100", o.calls.Load(), err)
	}
	wrong := zipfSide{base: right.base, path: originPath + "other-%d"}
	if wrong.serves(t.Context(), 0, 1, 1) == nil {
		t.Error("the document of another name was accepted")
	}
}
