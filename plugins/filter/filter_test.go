package filter_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

func TestAZoneFilterDropsOrReorders(t *testing.T) {
	rec := sealed(7) // zones a b c a b c a
	for _, c := range []struct {
		what   string
		strict bool
		zone   string
		from   []int32 // nil: all
		want   []int32
	}{
		{"strict, in a", true, "a", nil, []int32{0, 3, 6}},
		{"strict, in c", true, "c", nil, []int32{2, 5}},
		{"strict, of a selection", true, "a", []int32{6, 5, 4, 3}, []int32{6, 3}},
		{"strict, where there are none", true, "z", nil, nil},
		{"strict, no zone", true, "", nil, nil},
		{"in b", false, "b", nil, []int32{1, 4, 0, 2, 3, 5, 6}},
		{"of a selection", false, "c", []int32{6, 5, 4, 3, 2}, []int32{5, 2, 6, 4, 3}},
	} {
		t.Run(c.what, func(t *testing.T) {
			f := newFilter(t, options(map[string]any{"strict": c.strict}))
			for again := range 3 { // the frame is kept after the first time, and the verdict after the second
				sel := &registry.Selection{All: c.from == nil, Picks: slices.Clone(c.from)}
				if err := f.Filter(&request{zone: c.zone}, rec, sel); err != nil && !errors.Is(err, registry.ErrMinKeep) {
					t.Fatal(err)
				}
				if got := picks(rec, sel); !slices.Equal(got, c.want) {
					t.Errorf("call %d: %v, want %v", again, got, c.want)
				}
			}
		})
	}
}

// The kits process several instances in each round, and keep 32 of them in one
// word of bits. So large services need a test of their own.
func TestAFilterOverManyInstances(t *testing.T) {
	for _, language := range []string{"c", "rust", "as"} {
		for _, strict := range []bool{true, false} {
			o := options(map[string]any{"strict": strict})
			o.Plugin = "../../wasm-examples/zone-affinity/" + language + "/zone.wasm"
			f := newFilter(t, o)
			for _, n := range []int{0, 1, 4, 7, 8, 9, 31, 32, 33, 45, 63, 64, 65, 96, 200} {
				var in, others []int32
				for i := range int32(n) {
					if i%3 == 1 {
						in = append(in, i)
					} else {
						others = append(others, i)
					}
				}
				if !strict {
					in = append(in, others...)
				}
				for _, room := range []int{0, max(0, n-1), n} {
					sel := &registry.Selection{All: true, Picks: make([]int32, 0, room)}
					rec := sealed(n)
					if err := f.Filter(&request{zone: "b"}, rec, sel); err != nil && !errors.Is(err, registry.ErrMinKeep) {
						t.Fatal(language, n, err)
					}
					if got := picks(rec, sel); !slices.Equal(got, in) {
						t.Errorf("%s, strict %t, %d instances: %v, want %v", language, strict, n, got, in)
					}
				}
			}
		}
	}
}

func TestACallOfAFilterAllocatesNothing(t *testing.T) {
	rec := sealed(20)
	f := newFilter(t, options(map[string]any{"strict": true}))
	sel := &registry.Selection{All: true, Picks: make([]int32, 0, 64)}
	r := &request{zone: "a"}
	if n := testing.AllocsPerRun(100, func() {
		sel.All, sel.Picks = true, sel.Picks[:0]
		if err := f.Filter(r, rec, sel); err != nil {
			t.Fatal(err)
		}
	}); n != 0 {
		t.Errorf("a verdict that is kept: %v allocations", n)
	}
}
