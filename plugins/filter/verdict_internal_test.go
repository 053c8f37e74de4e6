package filter

import (
	"encoding/binary"
	"errors"
	"slices"
	"testing"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

func TestPlacesComeOnceAndBelowN(t *testing.T) {
	for _, n := range []int{1, 20, 64, 65, 200, maxInstances} {
		read := readPlaces
		if n > 64 {
			read = readManyPlaces
		}
		all := make([]int, n)
		for i := range all {
			all[i] = n - 1 - i
		}
		for _, row := range []struct {
			name   string
			places []int
			want   int
		}{
			{"all, backwards", all, -1},
			{"none", nil, -1},
			{"the last", []int{n - 1}, -1},
			{"one too many", []int{0, n}, n},
			{"the greatest", []int{0xffff}, 0xffff},
			{"64 apart", []int{0, 64}, map[bool]int{true: -1, false: 64}[n > 64]},
			{"twice", []int{n - 1, n - 1}, n - 1},
			{"twice, apart", append(slices.Clone(all), n-1), n - 1},
		} {
			var list []byte
			for _, p := range row.places {
				list = binary.LittleEndian.AppendUint16(list, uint16(p))
			}
			picks := make([]int32, len(row.places))
			if got := read(picks, list, n); got != row.want {
				t.Errorf("%d instances, %s: %d, want %d", n, row.name, got, row.want)
			}
			for i, p := range picks {
				if row.want == -1 && int(p) != row.places[i] {
					t.Errorf("%d instances, %s: place %d is %d", n, row.name, i, p)
				}
			}
		}
	}
}

// This mask has each third instance. They must be the only ones left, or come
// first.
func TestAMaskKeepsOrComesFirst(t *testing.T) {
	g := &generation{Program: &guest.Program{Name: "x"}, may: allMay}
	i := &instance{gen: g, view: make([]byte, arenaSize), picks: make([]int32, 0, maxInstances)}
	for _, n := range []int{0, 1, 20, 32, 33, 63, 64, 65, 1000, maxInstances} {
		var third, others []int32
		mask := i.view[inCap:]
		clear(mask)
		for at := range int32(n) {
			if at%3 == 1 {
				third = append(third, at)
				mask[at/8] |= 1 << (at % 8)
			} else {
				others = append(others, at)
			}
		}
		mask[n/8] |= 0xff << (n % 8) // bits from n on must be ignored
		verdicts := []uint64{actMask | uint64(n+7)/8<<32}
		if n <= 32 {
			verdicts = append(verdicts, actMask32|uint64(binary.LittleEndian.Uint32(mask))<<32)
		}
		for _, v := range verdicts {
			for flags, want := range map[uint64][]int32{0: third, verdictFirst << 8: slices.Concat(third, others)} {
				if n == 0 || n == 1 && flags != 0 {
					continue // tested below
				}
				var d decision
				err := i.decide(&d, v|flags, n, i.picks)
				if err != nil || d.pass || !slices.Equal(d.picks, want) {
					t.Errorf("%d instances, verdict %#x: %v, %v", n, v|flags, d, err)
				}
			}
		}
	}
}

func TestAMaskOfAllOrNoneChangesNothing(t *testing.T) {
	rec := benchRecord(2)
	for _, v := range []uint64{actMask32 | 3<<32, actMask32 | 3<<32 | verdictFirst<<8, actMask32 | verdictFirst<<8} {
		g := &generation{Program: &guest.Program{Name: "x"}, may: []guest.May{guest.MayDrop}} // it may not reorder
		i := &instance{gen: g, view: make([]byte, arenaSize), picks: make([]int32, 0, maxInstances)}
		var d decision
		err := i.decide(&d, v, 2, i.picks)
		sel := registry.Selection{All: true}
		if err == nil {
			err = d.apply(rec, &sel, 1)
		}
		if sel.Expand(rec); err != nil || !slices.Equal(sel.Picks, []int32{0, 1}) {
			t.Errorf("verdict %#x: %v, %v", v, sel.Picks, err)
		}
	}
}

func TestWhatComesFirstIsAnOrder(t *testing.T) {
	for _, row := range []struct {
		may     []guest.May
		verdict uint64
		ok      bool
	}{
		{[]guest.May{guest.MayReorder}, actMask32 | 2<<32 | verdictFirst<<8, true},
		{[]guest.May{guest.MayDrop}, actMask32 | 2<<32 | verdictFirst<<8, false},
		{[]guest.May{guest.MayReorder}, actMask32 | 2<<32, false},
		{allMay, actOrder | verdictFirst<<8, false},
		{allMay, actPass | verdictFirst<<8, false},
		{allMay, actMask32 | 8<<8, false},
	} {
		g := &generation{Program: &guest.Program{Name: "x"}, may: row.may, reorders: slices.Contains(row.may, guest.MayReorder)}
		i := &instance{gen: g, view: make([]byte, arenaSize), picks: make([]int32, 0, maxInstances)}
		var d decision
		if err := i.decide(&d, row.verdict, 2, i.picks); (err == nil) != row.ok {
			t.Errorf("verdict %#x of one that may %v: %v, %v", row.verdict, row.may, d, err)
		}
	}
}

// If min_keep is greater than the number of instances, the filter may still
// reorder them.
func TestNoMoreIsKeptThanThereIs(t *testing.T) {
	rec := benchRecord(2)
	sel, d := registry.Selection{All: true}, decision{picks: []int32{1, 0}}
	if err := d.apply(rec, &sel, 5); err != nil || !slices.Equal(sel.Picks, d.picks) {
		t.Errorf("%v: %v, %v", d, err, sel)
	}
	sel = registry.Selection{All: true}
	for final, want := range map[bool]error{false: registry.ErrMinKeep, true: registry.ErrMinKeepFinal} {
		if d := (decision{picks: []int32{1}, final: final}); !errors.Is(d.apply(rec, &sel, 5), want) || !sel.All {
			t.Errorf("one of two, five to be kept: %v, want that all are, and %v", sel, want)
		}
	}
}

func TestAVerdictThatIsNotCacheableIsUnsteady(t *testing.T) {
	for verdict, want := range map[uint64]bool{actPass: true, actPass | verdictCacheable<<8: false} {
		var d decision
		sel := registry.Selection{All: true}
		err := (&instance{}).decide(&d, verdict, 0, nil)
		if err != nil || d.apply(&registry.Record{}, &sel, 0) != nil || sel.Unsteady != want {
			t.Errorf("verdict %#x: unsteady %t, %v", verdict, sel.Unsteady, err)
		}
	}
}
