package generation

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/edgecache/edgecache/registry"
)

// TestHistoryTellsWhatAPeerLacks compares a history with a plain list of
// everything that was applied.
func TestHistoryTellsWhatAPeerLacks(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := NewHistory()
		h.limit = rapid.IntRange(1, 40).Draw(t, "limit")
		type applied struct {
			position   registry.Position
			epoch, seq uint64 // seq 0: it has no id yet
		}
		var all []applied
		taken := map[uint64]map[uint64]bool{}
		seqOf := func(epoch uint64) uint64 {
			if taken[epoch] == nil {
				taken[epoch] = map[uint64]bool{}
			}
			seq := rapid.Uint64Range(1, 60).Filter(func(s uint64) bool { return !taken[epoch][s] }).Draw(t, "seq")
			taken[epoch][seq] = true
			return seq
		}
		position := registry.Position(0)
		for range rapid.IntRange(0, 40).Draw(t, "steps") {
			epoch := rapid.Uint64Range(1, 3).Draw(t, "epoch")
			switch rapid.IntRange(0, 2).Draw(t, "kind") {
			case 0:
				position++
				seq := seqOf(epoch)
				all = append(all, applied{position, epoch, seq})
				h.Add(position, &registry.Invalidation{Epoch: epoch, Seq: seq})
			case 1:
				position++
				all = append(all, applied{position: position})
				h.Reserve(position)
			default:
				for i := range all {
					if all[i].seq == 0 {
						all[i].epoch, all[i].seq = epoch, seqOf(epoch)
						h.SetID(all[i].position, &registry.Invalidation{Epoch: epoch, Seq: all[i].seq})
						break
					}
				}
			}
		}
		has := map[uint64]uint64{}
		for epoch := uint64(1); epoch <= 3; epoch++ {
			has[epoch] = rapid.Uint64Range(0, 60).Draw(t, "has")
		}
		want := registry.Position(1<<64 - 1)
		for _, a := range all {
			if a.seq == 0 || a.seq > has[a.epoch] {
				want = min(want, a.position)
			}
		}
		first, ok := h.FirstMissing(new(uint64), func(_, epoch uint64) uint64 { return has[epoch] })
		switch {
		case ok && first != want:
			t.Fatalf("the first that is lacked is at %d, want %d", first, want)
		case !ok && len(h.order) < h.limit:
			t.Fatal("nothing left the history, and it cannot tell")
		}
	})
}

func TestHistoryCannotTellOfWhatWasBefore(t *testing.T) {
	h := NewHistory()
	h.Restore(registry.EpochState{Origin: 1, Epoch: 1, Start: 3, Last: 9})
	for has, want := range map[uint64]bool{0: false, 8: false, 9: true, 10: true} {
		if _, ok := h.FirstMissing(new(uint64), func(_, _ uint64) uint64 { return has }); ok != want {
			t.Errorf("of a peer that has %d: %t, want %t", has, ok, want)
		}
	}
}

func TestAPeerIsComparedInOldEpochsOnlyUntilItHasThem(t *testing.T) {
	const epochs = 10 * recentEpochs
	h := NewHistory()
	for epoch := range uint64(epochs) {
		h.Add(registry.Position(1+epoch), &registry.Invalidation{Epoch: epoch, Seq: 1})
	}
	var memo uint64
	ask := func(lacked uint64) (first registry.Position, asked int) {
		first, _ = h.FirstMissing(&memo, func(_, epoch uint64) uint64 {
			if asked++; epoch == lacked {
				return 0
			}
			return 1
		})
		return first, asked
	}
	for range 2 {
		if first, _ := ask(7); first != 8 {
			t.Errorf("a peer that lacks an old epoch first lacks %d", first)
		}
	}
	ask(epochs)
	if first, asked := ask(epochs); first <= epochs || asked > recentEpochs {
		t.Errorf("a peer that has everything first lacks %d, after %d comparisons", first, asked)
	}
	h.Add(epochs+1, &registry.Invalidation{Epoch: 7, Seq: 2})
	for epoch := range uint64(2 * recentEpochs) { // the news of the old epoch is recent at first, and then no longer
		if first, _ := ask(epochs); first != epochs+1 {
			t.Fatalf("after %d further changes, the peer first lacks %d", epoch, first)
		}
		h.Restore(registry.EpochState{Epoch: 100 + epoch, Last: 1})
	}
}

func TestHistoryDropsOnlyEpochsWithoutLaterRecords(t *testing.T) {
	h := NewHistory()
	h.limit = 2
	h.Add(1, &registry.Invalidation{Epoch: 1, Seq: 1})
	h.Add(2, &registry.Invalidation{Epoch: 2, Seq: 2})
	h.Drop([]registry.EpochState{{Epoch: 1, Start: 2}, {Epoch: 2, Start: 2}})
	h.Add(3, &registry.Invalidation{Epoch: 3, Seq: 1})
	if first, ok := h.FirstMissing(new(uint64), func(_, _ uint64) uint64 { return 0 }); !ok || first != 2 {
		t.Errorf("a peer without records lacks position %d, %t; want 2", first, ok)
	}
}
