package freeze_test

import (
	"fmt"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/node/freeze"
	"github.com/edgecache/edgecache/registry"
)

// allocations returns the least of five runs of a step, so that periodic work does not count.
func allocations(step func(run int)) uint64 {
	var counts []uint64
	for run := range 5 {
		var before, after runtime.MemStats
		synctest.Wait()
		runtime.ReadMemStats(&before)
		step(run)
		synctest.Wait()
		runtime.ReadMemStats(&after)
		counts = append(counts, after.Mallocs-before.Mallocs)
	}
	return slices.Min(counts)
}

func serviceName(i int) string { return fmt.Sprint("s", i) }

func (n *node) putMany(services, instances int) {
	for i := range services {
		n.source.Put(serviceName(i), instancesOf(instances)...)
	}
	time.Sleep(time.Second)
	for i := range services {
		n.get(serviceName(i), -1)
	}
}

func TestAFreezeCostsTheSameAfterManyOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const services = 500
		taker, other, l := &partner{}, &partner{}, startLeaf(t, nil)
		taker.node = startWith(t, vfs.NewMem(), false, freeze.Options{Members: other})
		other.node = startWith(t, vfs.NewMem(), false, freeze.Options{Members: taker})
		taker.Follow()
		other.Follow()
		l.moveTo(other.node)
		taker.putMany(services, 1)
		next := 0
		freezeNext := func(int) {
			taker.freeze(registry.FreezeRequest{FreezeScope: only(serviceName(next))})
			next++
		}
		sent := func() int { return int(taker.bytes.Load()+other.bytes.Load()) + l.line.Bytes() }
		costAfter := func(others int) (allocated uint64, bytes int) {
			for next < others {
				freezeNext(0)
			}
			before := sent()
			return allocations(freezeNext), sent() - before
		}
		firstAllocated, firstBytes := costAfter(5)
		lastAllocated, lastBytes := costAfter(services - 5)
		if 2*lastAllocated > 3*firstAllocated || 2*lastBytes > 3*firstBytes || len(l.Freezes()) != services {
			t.Errorf("allocations have grown from %d to %d, and bytes from %d to %d; the leaf has %d freezes", firstAllocated, lastAllocated, firstBytes, lastBytes, len(l.Freezes()))
		}
	})
}

func TestAFreezeCostsTheSameAfterManyPurges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := start(t, vfs.NewMem(), false)
		n.putMany(100, 2)
		time.Sleep(time.Minute)
		at := time.Now()
		n.putMany(100, 1)
		freezeAll := func(int) {
			if r := n.freeze(registry.FreezeRequest{At: at}); r.Freeze.Healthy != 200 {
				t.Errorf("got %+v", r.Freeze)
			}
		}
		first := allocations(freezeAll)
		for i := range 100 {
			inv := &registry.Invalidation{Mode: registry.ModeHard}
			for j := range 1000 {
				inv.Selectors = append(inv.Selectors, registry.Selector{Tag: fmt.Sprint("page-", i, "-", j)})
			}
			inv.At = time.Now().UnixMilli()
			n.Invalidated(inv)
		}
		if last := allocations(freezeAll); 2*last > 3*first {
			t.Errorf("allocations have grown from %d to %d", first, last)
		}
	})
}

func TestAFrozenHitAllocatesNoMoreThanAnother(t *testing.T) {
	collapsed(t, func(t *testing.T, n *node, before time.Time) {
		ctx, q := t.Context(), &registry.Query{Registry: "r", Name: "web", MaxAge: -1}
		hit := func() { _, _ = n.cache.Lookup(ctx, q) }
		usual := testing.AllocsPerRun(100, hit)
		n.freeze(registry.FreezeRequest{At: before})
		if frozen := testing.AllocsPerRun(100, hit); frozen > usual {
			t.Errorf("%v allocations, and %v without a freeze", frozen, usual)
		}
	})
}
