package main

import (
	"slices"
	"strings"
	"testing"
)

func TestFailuresAreRepeatedInShort(t *testing.T) {
	folder, noise := t.TempDir(), slices.Repeat([]string{"output m/a TestB noise"}, 500)
	keep(t, folder, "test", "output m/a - ok  \tm/a", "pass m/a -")
	keep(t, folder, "race", slices.Concat([]string{"output m/a TestA well", "pass m/a TestA", "output m/a TestB first"},
		noise, []string{"output m/a TestB --- FAIL: TestB"}, noise, []string{"fail m/a TestB", "output m/a - last", "fail m/a -"})...)
	var out strings.Builder
	err := failures(&out, []string{folder})
	const want = "=== failed in race: m/a\n=== NAME  TestB\nfirst\n…\n--- FAIL: TestB\nlast\n"
	if got := strings.ReplaceAll(out.String(), "noise\n", ""); err != nil || got != want || out.Len() > 1000 {
		t.Errorf("%v\n%s", err, &out)
	}
}
