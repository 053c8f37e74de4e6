package seeded

import (
	"slices"
	"testing"
)

// runAs makes the package behave as in the program, or as in a test with a seed.
func runAs(t *testing.T, isTest bool, seed string) {
	before := testKey
	t.Cleanup(func() { testKey = before })
	testKey = keyOf(isTest, seed)
}

// results returns what a new Source and a new Hasher give.
func results() []uint64 {
	s, h := new(Source), NewHasher()
	return []uint64{s.Uint64(), s.Uint64(), h.String("a"), h.Bytes([]byte("b")), h.Pair("a", "b"), h.Pair("b", "a"), h.Pair("ab", "")}
}

func allDiffer(numbers []uint64) bool {
	return len(slices.Compact(slices.Sorted(slices.Values(numbers)))) == len(numbers)
}

func TestASeedGivesTheSameResultsInEachProcess(t *testing.T) {
	if testKey != keyOf(true, OfTests()) {
		t.Error("this test's process does not follow its seed")
	}
	runAs(t, true, "1")
	want := []uint64{0xde67a1cc4428a750, 0x3a1ae827a84a27bc, 0xab2586009376b723, 0xd59c787c7ae0845b, 0x96aa7d8c21babd45, 0x2a36ac8faee176ec, 0xa40e240906a6b5f3}
	if got := results(); !slices.Equal(got, want) {
		t.Errorf("got %#x", got)
	}
	runAs(t, true, "2")
	if got := results(); !allDiffer(slices.Concat(got, want)) {
		t.Errorf("another seed gives %#x", got)
	}
}

func TestTheProgramIgnoresTheSeed(t *testing.T) {
	runAs(t, false, "1")
	if got := slices.Concat(results(), results()); !allDiffer(got) {
		t.Errorf("two sources and two hashers give %#x", got)
	}
}

func TestBelowGivesEachNumberEquallyOften(t *testing.T) {
	runAs(t, true, "1")
	var s Source
	var counts [3]int
	for range 3000 {
		counts[s.Below(3)]++
	}
	if slices.Min(counts[:]) < 900 {
		t.Errorf("got %v", counts)
	}
}

func TestNothingAllocates(t *testing.T) {
	for _, isTest := range []bool{false, true} {
		runAs(t, isTest, "1")
		s, h := new(Source), NewHasher()
		allocations := testing.AllocsPerRun(10, func() {
			onStack := []byte{'a', byte(s.Below(9))}
			_ = h.Bytes(onStack) + h.String(string(onStack)) + h.Pair("r", string(onStack))
		})
		if allocations > 0 {
			t.Errorf("in a test %t: %v allocations", isTest, allocations)
		}
	}
}
