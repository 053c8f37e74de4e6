package generation

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// The table remembers as many keys as fit, which are those that were raised
// last. When it forgets a key, it reports the key's whole generation.
func TestGenerationsOfKeysAreForgottenOldestFirst(t *testing.T) {
	testkit.WithoutRace(t)
	for _, limit := range []int{1, 10, 64, 300} {
		rng := rand.New(rand.NewPCG(1, uint64(limit)))
		g := newKeyGenerations()
		want := map[registry.Key]*registry.Generation{}
		for position := registry.Position(1); position <= 20_000; position++ {
			k := registry.Key{Registry: "r", Name: fmt.Sprint(rng.IntN(3 * limit))}
			if rng.IntN(3) > 0 {
				k.Name = "hot" // so that most raises in the ring are void
			}
			m := registry.ModeSoft + registry.Mode(rng.IntN(3))
			var oldest *registry.Key
			if want[k] == nil {
				if len(want) == limit {
					oldest = oldestOf(want)
				}
				want[k] = new(registry.Generation)
			}
			g.raise(k, m, position, limit, func(forgotten *registry.Generation) {
				if oldest == nil || *want[*oldest] != *forgotten {
					t.Fatalf("at most %d, position %d: forgot %v instead of %v", limit, position, *forgotten, oldest)
				}
				delete(want, *oldest)
				oldest = nil
			})
			if want[k][m] = position; oldest != nil {
				t.Fatalf("at most %d, position %d: did not forget %v", limit, position, oldest)
			}
			if position%97 == 0 {
				checkGenerations(t, &g, want, 3*limit)
			}
		}
		if len(g.ring) > max(minRing, 4*limit) {
			t.Errorf("at most %d: a ring of %d", limit, len(g.ring))
		}
	}
}

// The ring is compacted in place, unless it grows.
func TestRaisingKnownKeysAllocatesNothing(t *testing.T) {
	g := newKeyGenerations()
	position := registry.Position(0)
	raise := func() {
		for i := range 1000 {
			position++
			g.raise(registry.Key{Registry: "r", Name: names[i]}, registry.ModeSoft, position, 1<<16, nil)
		}
	}
	for range 10 {
		raise()
	}
	if n := testing.AllocsPerRun(100, raise); n > 0 {
		t.Errorf("%.0f allocations for a thousand keys", n)
	}
}

// BenchmarkCompact compacts a ring of which at most half is in use.
func BenchmarkCompact(b *testing.B) {
	g := newKeyGenerations()
	for i := range 40_000 {
		g.raise(registry.Key{Registry: "r", Name: fmt.Sprint(i)}, registry.ModeSoft, registry.Position(i+1), 1<<16, nil)
	}
	g.compact() // it grows
	b.ReportAllocs()
	for b.Loop() {
		g.compact()
	}
}

// names has the names of a thousand keys.
var names = func() (list [1000]string) {
	for i := range list {
		list[i] = fmt.Sprint("service-", i)
	}
	return list
}()

func checkGenerations(t *testing.T, g *keyGenerations, want map[registry.Key]*registry.Generation, names int) {
	t.Helper()
	for i := range names {
		k := registry.Key{Registry: "r", Name: fmt.Sprint(i)}
		got := g.get(k)
		if (got == nil) != (want[k] == nil) || got != nil && *got != *want[k] {
			t.Fatalf("%s: got %v, want %v", k, got, want[k])
		}
	}
}

func oldestOf(all map[registry.Key]*registry.Generation) *registry.Key {
	var oldest registry.Key
	lowest := ^registry.Position(0)
	for k, g := range all {
		if g.Newest() < lowest {
			oldest, lowest = k, g.Newest()
		}
	}
	return &oldest
}
