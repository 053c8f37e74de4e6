package bodies_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/mirror/eviction"
	"github.com/edgecache/edgecache/registry"
)

// shelf has three files of 1 000 bytes, the oldest first, and no room for a fourth. Their tags are 1 to 3.
type shelf struct {
	*bodies.Store
	ids   []string
	roles [4]eviction.Role
}

func newShelf(t *testing.T) *shelf {
	s := &shelf{}
	s.Store = open(t, bodies.Options{Dir: t.TempDir(), Room: func() int64 { return 3900 }, Judge: func(tag uint32, f eviction.Facts) eviction.Facts {
		f.Role = s.roles[tag]
		return f
	}})
	for i := range 3 {
		s.ids = append(s.ids, s.add())
		s.Label(s.ids[i], bodies.Label{Tag: uint32(i + 1)})
	}
	return s
}

func (s *shelf) add() (id string) {
	id = bodies.NewID()
	time.Sleep(time.Second)
	s.Put(key, id, noise(1000)).Release()
	return id
}

func (s *shelf) yield(i int, role eviction.Role) {
	s.roles[i+1] = role
	s.Label(s.ids[i], bodies.Label{})
}

func TestTheFileWithTheLowestPriorityGoesFirst(t *testing.T) {
	for name, c := range map[string]struct {
		given func(s *shelf)
		order []int
	}{
		"the least recently used": {func(s *shelf) { time.Sleep(time.Second); must(s.Get(key, s.ids[0], 1000)) }, []int{1, 2, 0}},
		"extra, then second":      {func(s *shelf) { s.yield(1, eviction.SecondCopy); s.yield(2, eviction.ExtraCopy) }, []int{2, 1, 0}},
		"its keeper is gone":      {func(s *shelf) { s.yield(2, eviction.SecondCopy); s.roles[3] = eviction.LastCopy }, []int{0, 1, 2}},
		"forgotten before second": {func(s *shelf) {
			s.yield(1, eviction.SecondCopy)
			s.Label(s.ids[2], bodies.Label{Used: time.Now().Add(-2 * eviction.InUseFor)})
		}, []int{2, 1, 0}},
		"it has become too old": {func(s *shelf) {
			s.yield(1, eviction.ExtraCopy)
			s.Label(s.ids[2], bodies.Label{Ends: time.Now().Add(time.Minute)})
			time.Sleep(2 * time.Minute)
			s.Trim()
		}, []int{2, 1, 0}},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newShelf(t)
			c.given(s)
			for _, i := range c.order {
				if s.add(); s.Has(key, s.ids[i]) || s.Stats().Files != 3 {
					t.Errorf("%s: file %d was not the next to go: %+v", name, i, s.Stats())
				}
			}
		})
	}
}

func TestOnlyALowerPriorityCountsAsRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShelf(t)
		s.yield(1, eviction.SecondCopy)
		for _, c := range []struct {
			tier eviction.Tier
			idle time.Duration
			fits bool
		}{{eviction.Last, time.Hour, true}, {eviction.Second, 0, true}, {eviction.Second, time.Hour, false}, {eviction.Extra, 0, false}} {
			if room := s.RoomFor(c.tier, time.Now().Add(-c.idle)); room >= 1000 != c.fits || room >= 2000 {
				t.Errorf("%+v: room for %d bytes", c, room)
			}
		}
		if s.WasCrowded() || s.add() == "" || !s.WasCrowded() {
			t.Error("the store is not crowded from its first eviction on")
		}
	})
}

// fullStore has room for ten files, and has them. The oldest comes first. Entries need the files that are not in gone.
func fullStore(t *testing.T, o bodies.Options) (s *bodies.Store, ids []string, gone map[string]bool) {
	gone = map[string]bool{}
	o.Dir, o.Block, o.Room = t.TempDir(), 4096, func() int64 { return 10 * 4096 }
	o.Needed = func(_ registry.Key, id string) bool { return !gone[id] }
	s = open(t, o)
	for i := range 10 {
		ids = append(ids, put(t, s, noise(100)))
		s.Label(ids[i], bodies.Label{Used: time.Now().Add(time.Duration(i-60) * time.Minute)})
	}
	return s, ids, gone
}

func wantEvicted(t *testing.T, s *bodies.Store, ids []string, want ...int) {
	t.Helper()
	for i, id := range ids {
		if s.Has(key, id) == slices.Contains(want, i) {
			t.Errorf("file %d is there: %t; want all but %v", i, s.Has(key, id), want)
		}
	}
}

func TestAnOrphanGoesFirstUnlessItHasAnEntry(t *testing.T) {
	s, ids, gone := fullStore(t, bodies.Options{})
	gone[ids[8]] = true
	s.Orphan(ids[7])
	s.Orphan(ids[8])
	if room := s.RoomFor(eviction.Second, time.Now()); room != 2*4096 {
		t.Errorf("a second copy has room for %d bytes, want that of the orphans", room)
	}
	put(t, s, noise(100))
	wantEvicted(t, s, ids, 8)
	put(t, s, noise(100))
	wantEvicted(t, s, ids, 0, 8)
}

func TestAfterAPurgeAnEvictionFindsTheFilesWithoutEntries(t *testing.T) {
	s, ids, gone := fullStore(t, bodies.Options{})
	gone[ids[4]], gone[ids[9]] = true, true
	s.Doubt()
	put(t, s, noise(100))
	put(t, s, noise(100))
	wantEvicted(t, s, ids, 4, 9)
	put(t, s, noise(100))
	wantEvicted(t, s, ids, 0, 4, 9)
}

func TestFilesCountInWholeBlocks(t *testing.T) {
	o := bodies.Options{Dir: t.TempDir(), Block: 4096}
	s := open(t, o)
	put(t, s, noise(4096)) // its trailer needs a further block
	put(t, s, noise(100))
	again := open(t, o)
	again.Load(t.Context())
	for _, s := range []*bodies.Store{s, again} {
		if got := s.Stats().Bytes; got != 3*4096 {
			t.Errorf("%d bytes, want three blocks", got)
		}
		if s.Sweep(func(registry.Key, string) bool { return false }); s.Stats().Bytes != 0 {
			t.Errorf("without files: %+v", s.Stats())
		}
	}
}

func TestFilesLeaveTheReserveOfInodes(t *testing.T) {
	var s *bodies.Store
	inodes := 10
	s, ids, _ := fullStore(t, bodies.Options{Inodes: func() int64 {
		if s == nil {
			return 1
		}
		return int64(inodes - s.Stats().Files)
	}})
	s.Room = func() int64 { return 1 << 30 }
	if s.Put(key, bodies.NewID(), noise(bodies.LeastFiled)) != nil {
		t.Error("a document has got a file, although its record could keep it")
	}
	wantEvicted(t, s, ids)
	put(t, s, noise(100))
	wantEvicted(t, s, ids, 0)
	inodes = 8
	s.Trim()
	wantEvicted(t, s, ids, 0, 1, 2)
	inodes = -1 // no eviction would restore the reserve
	s.Trim()
	wantEvicted(t, s, ids, 0, 1, 2)
}
