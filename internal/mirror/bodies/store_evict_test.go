package bodies_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/mirror/bodies"
	"github.com/edgecache/edgecache/internal/mirror/worth"
)

// shelf has three files of 1 000 bytes, the oldest first, and no room for a fourth. Their tags are 1 to 3.
type shelf struct {
	*bodies.Store
	ids   []string
	roles [4]worth.Role
}

func newShelf(t *testing.T) *shelf {
	s := &shelf{}
	s.Store = open(t, bodies.Options{Dir: t.TempDir(), Room: func() int64 { return 3900 }, Judge: func(tag uint32, f worth.Facts) worth.Facts {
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

func (s *shelf) yield(i int, role worth.Role) {
	s.roles[i+1] = role
	s.Label(s.ids[i], bodies.Label{})
}

func TestTheFileThatIsWorthLeastGoesFirst(t *testing.T) {
	for name, c := range map[string]struct {
		given func(s *shelf)
		order []int
	}{
		"the least recently used": {func(s *shelf) { time.Sleep(time.Second); must(s.Get(key, s.ids[0], 1000)) }, []int{1, 2, 0}},
		"extra, then second":      {func(s *shelf) { s.yield(1, worth.SecondCopy); s.yield(2, worth.ExtraCopy) }, []int{2, 1, 0}},
		"its keeper is gone":      {func(s *shelf) { s.yield(2, worth.SecondCopy); s.roles[3] = worth.LastCopy }, []int{0, 1, 2}},
		"forgotten before second": {func(s *shelf) {
			s.yield(1, worth.SecondCopy)
			s.Label(s.ids[2], bodies.Label{Used: time.Now().Add(-2 * worth.InUseFor)})
		}, []int{2, 1, 0}},
		"it has become too old": {func(s *shelf) {
			s.yield(1, worth.ExtraCopy)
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

func TestOnlyWhatIsWorthLessCountsAsRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShelf(t)
		s.yield(1, worth.SecondCopy)
		for _, c := range []struct {
			tier worth.Tier
			idle time.Duration
			fits bool
		}{{worth.Last, time.Hour, true}, {worth.Second, 0, true}, {worth.Second, time.Hour, false}, {worth.Extra, 0, false}} {
			if room := s.RoomFor(c.tier, time.Now().Add(-c.idle)); room >= 1000 != c.fits || room >= 2000 {
				t.Errorf("%+v: room for %d bytes", c, room)
			}
		}
		if s.WasCrowded() || s.add() == "" || !s.WasCrowded() {
			t.Error("the store is not crowded from its first eviction on")
		}
	})
}
