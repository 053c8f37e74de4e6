package registry_test

import (
	"sync"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

// limited returns a budget that trims itself to a limit, and n records that it holds.
func limited(limit int64, n int) (*registry.Budget, []*registry.Record) {
	var b *registry.Budget
	b = registry.NewBudget(func() { b.Trim(limit) })
	records := make([]*registry.Record, n)
	for i := range records {
		records[i] = sealed(plain(3, 3), 7)
		b.Hold(records[i])
	}
	return b, records
}

func TestAValueIsChargedUntilItsRecordIsReleased(t *testing.T) {
	b, records := limited(1<<20, 1)
	rec, o := records[0], new(registry.Owner)
	rec.Derive(o, make([]byte, 4096))
	if n := b.Bytes(); n < 4096 || n > 4096+256 {
		t.Errorf("%d bytes are charged for 4096", n)
	}
	b.Hold(rec)
	if b.Release(rec); rec.Derived(o) == nil {
		t.Error("the value is gone while the record has a holder")
	}
	b.Release(rec)
	if got := rec.Derive(o, "again"); got != "again" || rec.Derived(o) != nil || b.Bytes() != 0 {
		t.Errorf("after the last release: got %v, %v is kept, %d bytes are charged", got, rec.Derived(o), b.Bytes())
	}
}

func TestValuesInUseOutliveTheOthers(t *testing.T) {
	const limit = 16 << 10
	b, records := limited(limit, 100)
	o := new(registry.Owner)
	for _, rec := range records {
		rec.Derive(o, make([]byte, 1024))
		if records[0].Derived(o) == nil || b.Bytes() > limit {
			t.Fatalf("%d bytes are charged, and the value in use is %v", b.Bytes(), records[0].Derived(o))
		}
	}
	if records[1].Derived(o) != nil || records[99].Derived(o) == nil {
		t.Error("want the old value dropped, and the new one kept")
	}
	before := b.Bytes()
	if records[1].Derive(o, make([]byte, 2*limit)); b.Bytes() != before {
		t.Errorf("a value that cannot fit changed the charge from %d to %d", before, b.Bytes())
	}
}

func TestAValueThatGrowsIsChargedForIt(t *testing.T) {
	b, records := limited(16<<10, 1)
	o, value := new(registry.Owner), new(struct {
		inner struct{ growth registry.Growth }
	})
	records[0].Derive(o, value)
	before := b.Bytes()
	if value.inner.growth.Add(1000); b.Bytes() != before+1000 {
		t.Errorf("%d bytes before, and %d after 1000 more", before, b.Bytes())
	}
	value.inner.growth.Add(1 << 20)
	if value.inner.growth.Add(1000); b.Bytes() != 0 || records[0].Derived(o) != nil {
		t.Errorf("%d bytes are charged for a value that outgrew the limit", b.Bytes())
	}
}

func TestValuesOfARecordInAValueAreChargedToo(t *testing.T) {
	b, records := limited(1<<20, 1)
	first, second := new(registry.Owner), new(registry.Owner)
	raised := records[0].Derive(first, records[0].WithIndex(8)).(*registry.Record)
	before := b.Bytes()
	if text := int64(len(raised.Fragments().All())); before < text || before > int64(raised.Size()) {
		t.Errorf("%d bytes for a copy with %d of JSON, of a record of %d", before, text, raised.Size())
	}
	if raised.Derive(second, make([]byte, 4096)); b.Bytes() < before+4096 {
		t.Errorf("%d bytes before, and %d after 4096 more", before, b.Bytes())
	}
	first.Retire()
	if records[0].Derive(second, 1); b.Bytes() > 256 {
		t.Errorf("%d bytes are charged after the copy's owner has retired", b.Bytes())
	}
}

func TestNothingStaysChargedAfterConcurrentUse(t *testing.T) {
	b, records := limited(4<<10, 20)
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			o := new(registry.Owner)
			for i := range 500 {
				records[i%len(records)].Derive(o, new(registry.Growth)).(*registry.Growth).Add(100)
			}
		})
	}
	for _, rec := range records {
		wg.Go(func() { b.Release(rec) })
	}
	if wg.Wait(); b.Bytes() != 0 {
		t.Errorf("%d bytes are charged without a record", b.Bytes())
	}
}

type saysItsSize struct{}

func (saysItsSize) DerivedSize() int { return 4096 }

func TestASizedValueIsChargedWhatItSays(t *testing.T) {
	b, records := limited(1<<20, 1)
	if records[0].Derive(new(registry.Owner), saysItsSize{}); b.Bytes() < 4096 || b.Bytes() > 4096+256 {
		t.Errorf("%d bytes are charged for 4096", b.Bytes())
	}
}
