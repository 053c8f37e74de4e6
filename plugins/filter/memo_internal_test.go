package filter

import (
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A zoneFilter puts the client's zone first, and calls that cacheable. A budget holds its records.
type zoneFilter struct {
	*generation
	records []*registry.Record
	budget  *registry.Budget
}

func newZoneFilter(t *testing.T, services, instances int) zoneFilter {
	m, err := guest.Load("../../wasm-examples/zone-affinity/c/zone.wasm", "../../wasm-examples/zone-affinity/zone.yaml", "")
	if err != nil {
		t.Fatal(err)
	}
	o, f := Defaults(), zoneFilter{budget: registry.NewBudget(func() {})}
	if f.generation, err = newGeneration(&o, m, slog.New(slog.DiscardHandler), &guest.Stats{}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.close(); <-f.over })
	for range services {
		rec := benchRecord(instances)
		f.budget.Hold(rec)
		f.records = append(f.records, rec)
	}
	return f
}

// round asks about each service for some zones in turn, and returns the share of requests that called the guest.
func (f zoneFilter) round(t *testing.T, first, zones int) float64 {
	before, sel := f.pool.Calls(), registry.Selection{}
	for zone := range zones {
		for _, rec := range f.records {
			sel.All = true
			if err := f.run(zoned(strconv.Itoa(first+zone)), rec, &sel); err != nil {
				t.Fatal(err)
			}
		}
	}
	return float64(f.pool.Calls()-before) / float64(zones*len(f.records))
}

func TestRequestsThatComeInTurnStopCallingTheGuest(t *testing.T) {
	for _, c := range []struct{ services, zones int }{{1, 1}, {50, 1}, {5000, 1}, {1, 12}, {1, 1000}, {50, 12}, {50, 100}} {
		f := newZoneFilter(t, c.services, 3)
		for range 5 {
			f.round(t, 0, c.zones)
		}
		if called := f.round(t, 0, c.zones); called > 0.001 {
			t.Errorf("%d services and %d zones: %.3f of the requests still call the guest", c.services, c.zones, called)
		}
	}
}

func TestValuesThatComeOnceTakeNoMemory(t *testing.T) {
	f := newZoneFilter(t, 10, 3)
	f.round(t, 0, 1)
	before := f.budget.Bytes()
	f.round(t, 1, 1000)
	if grown := f.budget.Bytes() - before; grown > 256 { // two fingerprints may be equal
		t.Errorf("%d more bytes are charged", grown)
	}
}

func TestAFullMemoStillAnswersItsShare(t *testing.T) {
	const zones = 4000 // about twice as many as fit
	f := newZoneFilter(t, 1, 3)
	f.round(t, 0, zones)
	before := f.budget.Bytes()
	for range 5 {
		f.round(t, 0, zones)
	}
	if called, grown := f.round(t, 0, zones), f.budget.Bytes()-before; called > 0.7 || grown > memoLeast || grown < memoLeast/2 {
		t.Errorf("%.2f of the requests call the guest, and %d bytes are charged; want about half, and %d", called, grown, memoLeast)
	}
	for range 40 {
		f.round(t, zones, 10)
	}
	if called := f.round(t, zones, 10); called > 0.5 {
		t.Errorf("%.2f of the requests that are new and frequent call the guest", called)
	}
}

func TestWhatAFrameKeepsIsChargedAndBounded(t *testing.T) {
	for _, c := range []struct{ instances, weights, bytes int }{{1024, 0, memoResults * 4096}, {10_000, 10_000, memoMost}} {
		b, rec := registry.NewBudget(func() {}), new(registry.Record)
		b.Hold(rec)
		e := rec.Derive(new(registry.Owner), &entryFrame{part: make([]byte, 4096)}).(*entryFrame)
		before, d := b.Bytes(), decision{picks: make([]int32, c.instances), weights: make([]registry.Weighting, c.weights)}
		for i := range uint32(2 * memoResults) {
			e.keep(keyStart.mix(uint64(i)), d)
			e.partAt(i)
		}
		held := len(e.part)
		for kept := range e.memo.all() {
			held += 4*cap(kept.result.picks) + 8*cap(kept.result.weights)
		}
		if grown := int(b.Bytes() - before); grown < held || grown < c.bytes*95/100 || grown > c.bytes*105/100 {
			t.Errorf("%d instances: %d more bytes are charged for %d, want about %d", c.instances, grown, held, c.bytes)
		}
	}
}

func TestAKeptDecisionIsACopy(t *testing.T) {
	var e entryFrame
	k, picks := keyStart.string("eu-1a"), []int32{2, 0}
	e.keep(k, decision{picks: picks})
	picks[0] = 9 // the instance uses this array again
	if d := e.memo.get(k); d == nil || !slices.Equal(d.picks, []int32{2, 0}) {
		t.Errorf("got %+v", d)
	}
	if e.memo.get(keyStart.string("eu-1b")) != nil {
		t.Error("it has what was not put")
	}
}

func TestAMemoGivesEachKeyItsOwnResultWhileOthersChangeIt(t *testing.T) {
	var m memo[uint64]
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			for n := range uint64(2000) {
				m.put(keyStart.mix(n), n, 1000)
				if got := m.get(keyStart.mix(n / 2)); got != nil && *got != n/2 {
					t.Errorf("the result of %d is %d", n/2, *got)
				}
			}
		})
	}
	wg.Wait()
	var count, bytes int32
	for e := range m.all() {
		count, bytes = count+1, bytes+e.size
	}
	if count != m.count || bytes != m.bytes {
		t.Errorf("it has %d results of %d bytes, and counts %d of %d", count, bytes, m.count, m.bytes)
	}
}
