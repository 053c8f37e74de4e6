package bodies_test

import (
	"testing"

	"github.com/edgecache/edgecache/internal/mirror/bodies"
)

func TestFilesThatHaveYieldedGoFirst(t *testing.T) {
	reads := func(times int) func(*bodies.Store, []string) {
		return func(s *bodies.Store, ids []string) {
			for range times {
				must(s.Get(key, ids[1], 1000))
			}
		}
	}
	for name, c := range map[string]struct {
		then  func(s *bodies.Store, ids []string)
		order []int
	}{
		"in their order":          {reads(2), []int{2, 1, 0}},
		"unless much read":        {reads(3), []int{2, 0, 1}},
		"unless reclaimed":        {func(s *bodies.Store, _ []string) { s.ReclaimAll() }, []int{0, 2, 1}},
		"unless one is reclaimed": {func(s *bodies.Store, ids []string) { s.Reclaim(ids[2]) }, []int{1, 0, 2}},
	} {
		s := open(t, bodies.Options{Dir: t.TempDir(), Room: func() int64 { return 3900 }})
		ids := []string{bodies.NewID(), bodies.NewID(), bodies.NewID()}
		for _, id := range ids {
			s.Put(key, id, noise(1000)).Release()
		}
		s.Yield(ids[2])
		s.Yield(ids[1])
		c.then(s, ids)
		for _, i := range c.order {
			s.Put(key, bodies.NewID(), noise(1000)).Release()
			if s.Has(key, ids[i]) || s.Stats().Files != 3 {
				t.Errorf("%s: file %d was not the next to go: %+v", name, i, s.Stats())
			}
		}
	}
}
