package cache_test

import (
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

const smallMemory = 1 << 20

func inSmallMemory(o *cache.Options) {
	o.Memory, o.TTL, o.StaleIfError = smallMemory, time.Hour, 24*time.Hour
}

// withNames returns a registry with the names n0, n1 and so on.
func withNames(name string, count int) *registrytest.Fake {
	f := registrytest.NewFake(name)
	for i := range count {
		f.Put(fmt.Sprintf("n%d", i), instance("a"))
	}
	return f
}

// eachRecord looks up the numbered names from one number up to another.
func eachRecord(t *testing.T, c *cache.Cache, from, to int, use func(*registry.Record)) {
	t.Helper()
	for i := from; i < to; i++ {
		a, err := c.Lookup(t.Context(), query(fmt.Sprintf("n%d", i)))
		if err != nil {
			t.Fatal(err)
		}
		use(a.Record)
	}
}

func withinBudget(t *testing.T, c *cache.Cache) {
	t.Helper()
	testkit.Until(t, "memory is within its limit", func() bool { return c.Memory().Bytes <= smallMemory })
}

func TestDerivedValuesFillFreeMemoryAndEvictNoRecord(t *testing.T) {
	const names = 100
	for name, list := range map[string][]cache.Registry{
		"one registry": {unwatched("r", withNames("r", names))},
		"a merge":      {{Name: "m", Kind: registry.KindService, Of: []string{"r"}}, unwatched("r", withNames("r", names))},
	} {
		c, o := open(t, inSmallMemory, list...), new(registry.Owner)
		eachRecord(t, c, 0, names, func(rec *registry.Record) { rec.Derive(o, make([]byte, 16<<10)) })
		withinBudget(t, c)
		testkit.Until(t, name+": memory is nearly full", func() bool { return c.Memory().Bytes > smallMemory*9/10 })
		if m := c.Memory(); m.Entries != names {
			t.Errorf("%s: %+v, want %d entries", name, m, names)
		}
	}
}

func TestAFullCacheLeavesDerivedValuesAnEighth(t *testing.T) {
	const names, size = 2000, 8 << 10
	c, o := open(t, inSmallMemory, unwatched("r", withNames("r", names))), new(registry.Owner)
	records := map[*registry.Record]bool{}
	kept := func() (bytes int) {
		for rec := range records {
			if rec.Derived(o) != nil {
				bytes += size
			}
		}
		return bytes
	}
	derive := func(rec *registry.Record) {
		records[rec] = true
		rec.Derive(o, make([]byte, size))
	}
	if eachRecord(t, c, 0, 90, derive); kept() != 90*size {
		t.Errorf("%d bytes of %d are kept while memory is free", kept(), 90*size)
	}
	eachRecord(t, c, 90, names, func(*registry.Record) {})
	withinBudget(t, c)
	for i := range names {
		if a, err := cached(c, fmt.Sprintf("n%d", i)); err == nil {
			derive(a.Record)
		}
	}
	withinBudget(t, c)
	if n := kept(); n == 0 || n > smallMemory/3 {
		t.Errorf("%d bytes of values are kept in a full cache", n)
	}
}

func TestDerivedValuesTakeUnusedSharesBeforeTheyDisplaceRecords(t *testing.T) {
	const names = 500
	c := open(t, func(o *cache.Options) {
		inSmallMemory(o)
		o.NegativeShare = 0.3
	}, unwatched("r", withNames("r", names)))
	o := new(registry.Owner)
	eachRecord(t, c, 0, names, func(rec *registry.Record) { rec.Derive(o, make([]byte, 8<<10)) })
	withinBudget(t, c)
	if m := c.Memory(); m.Entries != names {
		t.Errorf("%+v, want %d entries", m, names)
	}
}

func TestValuesLeaveWithTheirRecord(t *testing.T) {
	f := withNames("r", 1)
	c, o := open(t, inSmallMemory, unwatched("r", f)), new(registry.Owner)
	eachRecord(t, c, 0, 1, func(rec *registry.Record) { rec.Derive(o, make([]byte, 64<<10)) })
	if a, err := c.Lookup(t.Context(), now("n0")); err != nil || a.Record.Derived(o) == nil || c.Memory().Bytes < 64<<10 {
		t.Errorf("after a confirmation: %+v, %v", c.Memory(), err)
	}
	f.Put("n0", instance("b"))
	if _, err := c.Lookup(t.Context(), now("n0")); err != nil || c.Memory().Bytes > 4<<10 {
		t.Errorf("after a change: %+v, %v", c.Memory(), err)
	}
}

func TestAChargeTakesTheRoomOfRecordsUntilItIsReturned(t *testing.T) {
	const names, charge = 2000, smallMemory / 4
	c := open(t, inSmallMemory, unwatched("r", withNames("r", names)))
	if c.Charge(charge); c.Memory().Bytes != charge {
		t.Errorf("%+v after a charge of %d", c.Memory(), charge)
	}
	eachRecord(t, c, 0, names, func(*registry.Record) {})
	withinBudget(t, c)
	c.Charge(-charge)
	eachRecord(t, c, 0, names, func(*registry.Record) {})
	testkit.Until(t, "records fill the room", func() bool { return c.Memory().Bytes > smallMemory-charge })
}

func TestDerivedAnswersKeepNoDroppedRecordAlive(t *testing.T) {
	for name, first := range map[string]cache.Registry{
		"two registries": unwatched("m", withNames("m", 0)),
		"a merge":        {Name: "m", Kind: registry.KindService, Of: []string{"r"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := withNames("r", 1)
			c := open(t, inSmallMemory, first, unwatched("r", f))
			part := func(q *registry.Query) weak.Pointer[registry.Record] {
				q.Registry = "r"
				a, err := c.Lookup(t.Context(), q)
				if err != nil {
					t.Fatal(err)
				}
				return weak.Make(a.Record)
			}
			eachRecord(t, c, 0, 1, func(*registry.Record) {})
			old := part(query("n0"))
			f.Put("n0", instance("b"))
			part(now("n0"))
			time.Sleep(time.Minute) // the goroutine of the fetch ends
			if runtime.GC(); old.Value() != nil {
				t.Errorf("%s: the old record is still alive", name)
			}
		})
	}
}
