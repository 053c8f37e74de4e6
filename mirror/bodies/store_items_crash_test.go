package bodies_test

import (
	"flag"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"github.com/edgecache/edgecache/mirror/bodies"
)

var (
	crashSeed  = flag.Uint64("crash.seed", 1, "the seed of the test of power cuts")
	crashSteps = flag.Int("crash.steps", 24, "after how many steps it cuts the power")
)

// afterPowerCut returns what a disk may have that has synced nothing since the first of some states. Each file is there or not, and
// as long as, in any of them. Each sector is that of any of them. So any write may be lost or torn, in any order.
func afterPowerCut(rng *rand.Rand, states []map[string][]byte) map[string][]byte {
	const sector = 512
	paths := map[string]bool{}
	for _, state := range states {
		for path := range state {
			paths[path] = true
		}
	}
	disk, tears := map[string][]byte{}, rng.IntN(3)*rng.IntN(50) // of a thousand sectors
	for _, path := range slices.Sorted(maps.Keys(paths)) {
		content, exists := states[rng.IntN(len(states))][path]
		if !exists {
			continue
		}
		disk[path] = slices.Clone(content)
		for at := 0; at < len(content); at += sector {
			if rng.IntN(1000) < tears || len(content) < pageSize && rng.IntN(2) == 0 {
				part, other := disk[path][at:min(at+sector, len(content))], states[rng.IntN(len(states))][path]
				clear(part)
				copy(part, other[min(at, len(other)):])
			}
		}
	}
	return disk
}

// The versions of a page have one key and one length, so only their places tell them apart.
func TestAfterAPowerCutAPageIsRightOrMissingAndCanBeErased(t *testing.T) {
	rng := rand.New(rand.NewPCG(*crashSeed, 0))
	o := bodies.Options{Dir: t.TempDir(), Room: func() int64 { return 8 * pageSpace }}
	s := open(t, o)
	pages := putPages(t, s, 1)
	states, served := []map[string][]byte{contentsOf(o.Dir)}, 0
	for step := range *crashSteps {
		switch rng.IntN(8) {
		case 0:
			sweepBut(s, pages, func(int) bool { return rng.IntN(2) == 0 })
		case 1:
			s.Close()
			s = open(t, o)
		default:
			p := newPage(len(pages), pageSize)
			p.key = key
			pages = append(pages, p.put(t, s))
		}
		states = append(states, contentsOf(o.Dir))
		dir := t.TempDir()
		writeContents(dir, afterPowerCut(rng, states[max(len(states)-2-rng.IntN(8), 0):]))
		after := bodies.New(bodies.Options{Dir: dir})
		after.Load(t.Context())
		var kept []int
		for n, p := range pages {
			if p.isIn(t, after) && oddPages(n) {
				kept = append(kept, n)
			}
		}
		sweepBut(after, pages, oddPages)
		named := slices.Clone(pages)
		for n := range named { // the search on disk is for the text of a page
			if !slices.Contains(kept, n) {
				named[n].key = newPage(n, 0).key
			}
		}
		wantOnly(t, after, named, func(n int) bool { return slices.Contains(kept, n) })
		newPage(len(pages), pageSize).put(t, after)
		after.Close()
		must(0, os.RemoveAll(dir))
		if served += len(kept); t.Failed() {
			t.Fatalf("after step %d with -crash.seed=%d", step, *crashSeed)
		}
	}
	if served == 0 {
		t.Error("no page has ever survived")
	}
}
