package strictyaml

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

var rounds = flag.Int("rounds", 100, "how many random documents are read in pieces")

// items has ways to write an item of a list.
var items = []string{
	"- name: web\n  port: 80",
	"- &a {x: 1, y: [10.0.0.1:80, 'b']}",
	"- &a\n  x: 2\n  z: [1]",
	"- &b\n  - 1\n  - *a",
	"- <<: *a\n  name: db",
	"- {<<: [*a], y: 3}",
	"- *a",
	"- name: *a\n  x: &a {n: 1}",
	"- name: |+\n    text\n    - no item\n\n",
	"- name: >-\n    folded\n\n    text",
	"- |2\n    text\n  # no comment",
	"- name: \"two\n    - lines\"",
	"- name: 'two\n\n    lines'",
	"- plain\n  words",
	"- x:\n  - 1\n  - name: [a,\n      b]",
	"- - 1\n  - 2",
	"-\n  name: größe",
	"-",
	"- name:",
	"- !!str 12 # comment",
	"- piece",
	"- ? name\n  : 1",
	"# - comment\n\n- 1.10",
}

// faults has items that are wrong, or that only the library accepts.
var faults = []string{
	"- *unknown", "- {a: 1, a: 2}", "- !odd 1", "- &c [*c]", "- <<: 1", "- a: b: c", "- a: 1\n b: 2", "- a:\n\tb: 1",
	"- a: 'x'\n    b: 2", "- a:\u00a0[1]\n  b: 1", "- {a: 1", "- [a,\n- b]", "- \"a\n- b\"", "- a]", "key: 1",
}

var frames = [][2]string{
	{"", ""}, {"services:\n", ""}, {"%YAML 1.2\n---\nservices: # all\n", "...\n"}, {"a: &a {x: 0}\nservices: &all\n", "again: *all\n"},
	{"services:\n", "---\nservices:\n- 1\n- 2\n- 3\n"}, {"services: !!seq\n", "more:\n- 1\n- *a\n- 3"}, {"services: |\n", ""}, {"<<:\n", ""},
}

func randomList(r *rand.Rand) string {
	list := []string{"- &a {x: 0}"}
	for range 3 + r.IntN(8) {
		list = append(list, items[r.IntN(len(items))])
	}
	if r.IntN(3) == 0 {
		list = slices.Insert(list, r.IntN(len(list)), faults[r.IntN(len(faults))])
	}
	indent := strings.Repeat("  ", r.IntN(2))
	frame := frames[r.IntN(len(frames))]
	text := frame[0] + indent + strings.ReplaceAll(strings.Join(list, "\n"), "\n", "\n"+indent) + "\n" + frame[1]
	return strings.ReplaceAll(text, "\n", []string{"\n", "\n", "\r\n", "\r"}[r.IntN(4)])
}

// outcome returns all that a caller can learn about a text.
func outcome(text string, size int) string {
	d, err := parse([]byte(text), 1<<20, size)
	if err != nil {
		return err.Error()
	}
	json, err := d.JSON(1 << 20)
	out := fmt.Sprintln(string(json), err)
	for i := range 12 {
		for _, path := range []string{"[%d]", "[%d].name", "services[%d]", "services[%d].x", "services[%d].name.x", "again[%d].y[1]"} {
			out += d.Locate(fmt.Errorf(path+": wrong", i)).Error() + "\n"
		}
	}
	return out
}

func TestPiecesMeanTheSameAsTheWhole(t *testing.T) {
	for seed := range uint64(*rounds) {
		r := rand.New(rand.NewPCG(seed, 1))
		text, size := randomList(r), 1+r.IntN(60)
		if whole, pieces := outcome(text, 0), outcome(text, size); whole != pieces {
			t.Fatalf("seed %d, pieces of %d bytes:\n%s\nwhole: %.600s\nin pieces: %.600s", seed, size, text, whole, pieces)
		}
	}
}

// longList returns a list that has each way to write an item, and odd in the middle.
func longList(odd string) string {
	half := strings.Repeat(strings.Join(items, "\n")+"\n", 4)
	return "services:\n- &a {x: 0}\n" + half + odd + half
}

func TestALongListIsNotParsedWholeEvenWithAMistake(t *testing.T) {
	for _, odd := range []string{"", "- *unknown\n", "- a: b: c\n", "- a: 1\n b: 2\n", "- a:\n\tb: 1\n", "- \"open\n", "stray\n", "key:\n", "---\n- &a 1\n"} {
		d := newDocument([]byte(longList(odd)), 1<<20)
		pieces := findPieces(d.text, 200)
		mistakes, wrong, fits := d.readInPieces(pieces)
		if len(pieces) < 10 || !fits && wrong == nil {
			t.Errorf("%q: %d pieces, which do not fit", odd, len(pieces))
		}
		got := errors.Join(mistakes...)
		if wrong != nil {
			got = wrong
		}
		if _, want := parse([]byte(d.text), 1<<20, 0); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%q: %v, want %v", odd, got, want)
		}
	}
}

func TestPiecesKeepNoMoreJSONThanTheLimit(t *testing.T) {
	text := "- &a " + strings.Repeat("x", 100) + "\n" + strings.Repeat("- *a\n", 100)
	d, err := parse([]byte(text), 1000, 20)
	if err != nil {
		t.Fatal(err)
	}
	kept := 0
	for i, item := range d.root.items {
		if item.kind == kindPiece && item.startsAt(i) {
			kept += len(item.piece.json)
		}
	}
	if _, err := d.JSON(1000); err == nil || kept == 0 || kept > 1000 {
		t.Errorf("%d bytes are kept: %v", kept, err)
	}
	if json, err := d.JSON(1 << 20); err != nil || len(json) != 101*103+1 {
		t.Errorf("with more room: %d bytes, %v", len(json), err)
	}
}
func TestTheLimitOfMergedValuesGrowsWithTheText(t *testing.T) {
	var text strings.Builder
	text.WriteString("- &a {k0: 0")
	for i := 1; i < 200; i++ {
		fmt.Fprintf(&text, ", k%d: 0", i)
	}
	text.WriteString("}\n" + strings.Repeat("- <<: *a\n", 501))
	if _, err := Parse([]byte(text.String()), 1<<20); err == nil || !strings.Contains(err.Error(), "more than 100000 values") {
		t.Errorf("a short text: %.200v", err)
	}
	text.WriteString(strings.Repeat("#"+strings.Repeat(" ", 999)+"\n", 500))
	if _, err := Parse([]byte(text.String()), 1<<20); err != nil {
		t.Errorf("a long text: %.200v", err)
	}
}
