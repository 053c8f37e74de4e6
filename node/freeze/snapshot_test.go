package freeze_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/node/freeze"
	"github.com/edgecache/edgecache/registry"
)

func TestAMemberThatHasMissedADeletionDoesNotBringTheServiceBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		away, witness := &partner{}, &partner{}
		away.node, witness.node = startWith(t, vfs.NewMem(), false, freeze.Options{Members: witness}), startWith(t, vfs.NewMem(), false, freeze.Options{Members: away})
		for _, p := range []*partner{away, witness} {
			p.Follow()
			p.put("old", 3)
			p.put("web", 3)
		}
		away.source.SetError(errors.New("unreachable"))
		time.Sleep(5 * time.Minute)
		witness.source.Remove("old")
		time.Sleep(5 * time.Minute)
		for _, p := range []*partner{away, witness} {
			for _, at := range []time.Time{time.Now(), {}} {
				if f := p.freeze(registry.FreezeRequest{At: at, DryRun: true}).Freeze; f.Services != 1 {
					t.Errorf("the snapshot of %v has %d services", at, f.Services)
				}
			}
		}
		if f := away.freeze(registry.FreezeRequest{At: time.Now().Add(-7 * time.Minute), DryRun: true}).Freeze; f.Services != 2 {
			t.Errorf("the snapshot from before the deletion has %d services", f.Services)
		}
	})
}

func TestAReportSaysWhatItDoesNotCover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		taker, holder := &partner{}, &partner{}
		taker.node, holder.node = startWith(t, vfs.NewMem(), false, freeze.Options{Members: holder}), startWith(t, vfs.NewMem(), false, freeze.Options{Members: taker})
		for _, p := range []*partner{taker, holder} {
			p.put("same", 2)
			p.put("changed", 2)
		}
		holder.put("elsewhere", 2)
		taker.source.Put("elsewhere")
		taker.source.Put("unread")
		time.Sleep(2 * time.Minute)
		at := time.Now()
		taker.put("changed", 1)
		r := taker.freeze(registry.FreezeRequest{At: at, DryRun: true})
		if r.Freeze.Services != 3 || fmt.Sprint(r.Changes) != "[{changed 1 2}]" || r.Unknown != 1 || r.Missing != 1 || r.Unheard != nil {
			t.Errorf("got %+v", r)
		}
		holder.History.SetKeep(0)
		if r := taker.freeze(registry.FreezeRequest{At: at, DryRun: true}); r.Missing != 2 || fmt.Sprint(r.Unheard) != "[two]" {
			t.Errorf("without the other history: %+v", r)
		}
	})
}

func TestAFreezeThatExceedsTheMemoryTakesTheChangedServicesFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const services, instances = 12, 500
		holder := &partner{node: start(t, vfs.NewMem(), false)}
		taker := startWith(t, vfs.NewMem(), false, freeze.Options{Members: holder})
		taker.setMemory(1 << 20)
		for i := range services {
			holder.put(fmt.Sprint("s", i), instances)
		}
		taker.put("s9", 1)
		time.Sleep(2 * time.Minute)
		taker.source.SetError(errors.New("unreachable"))
		time.Sleep(5 * time.Minute)
		r := taker.freeze(registry.FreezeRequest{Wait: registry.LevelLocal})
		if r.Unfitting == 0 || r.Unfitting+r.Freeze.Services != services || r.Freeze.Healthy != r.Freeze.Services*instances {
			t.Errorf("got %+v with %+v", r, r.Freeze)
		}
		taker.want("s9", -1, "500 frozen")
	})
}

func TestAllFreezesTogetherKeepToTheMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := start(t, vfs.NewMem(), false)
		setAll := func(instances int) {
			for i := range 80 {
				n.put(fmt.Sprint("ab"[i%2:][:1], i), instances)
			}
		}
		setAll(60)
		time.Sleep(time.Minute)
		at := time.Now()
		setAll(59)
		n.setMemory(1 << 20) // only now, since chance decides what is evicted, and so never reaches the history
		first := n.freeze(registry.FreezeRequest{FreezeScope: registry.FreezeScope{Prefix: "a"}, At: at})
		second := n.freeze(registry.FreezeRequest{FreezeScope: registry.FreezeScope{Prefix: "b"}, At: at})
		setAll(58)
		synctest.Wait()
		if m := n.cache.Memory(); m.Bytes > 1<<20 || second.Unfitting <= first.Unfitting {
			t.Errorf("%+v, with %d and %d services left out", m, first.Unfitting, second.Unfitting)
		}
		if r := n.freeze(registry.FreezeRequest{FreezeScope: first.Freeze.FreezeScope, Extend: true}); r.Freeze.Services != first.Freeze.Services {
			t.Errorf("%d of %d services are extended", r.Freeze.Services, first.Freeze.Services)
		}
	})
}

func TestFreezesAtTheSameTimeShareTheMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		other := &partner{node: start(t, vfs.NewMem(), false)}
		n := startWith(t, vfs.NewMem(), false, freeze.Options{Members: distant{other}})
		for i := range 80 {
			n.put(fmt.Sprint("ab"[i%2:][:1], i), 60)
		}
		n.setMemory(1 << 20)
		var commands sync.WaitGroup
		var unfitting [2]int
		for i, prefix := range []string{"a", "b"} {
			commands.Go(func() {
				r, _ := n.Freeze(t.Context(), registry.FreezeRequest{FreezeScope: registry.FreezeScope{Prefix: prefix}, Wait: registry.LevelLocal})
				unfitting[i] = r.Unfitting
			})
		}
		if commands.Wait(); len(n.Freezes()) != 2 || max(unfitting[0], unfitting[1]) < min(unfitting[0], unfitting[1])+10 {
			t.Errorf("%d freezes have left out %v services", len(n.Freezes()), unfitting)
		}
	})
}

// A distant member takes its time for each call.
type distant struct{ *partner }

func (d distant) Call(ctx context.Context, member uint64, request []byte) ([]byte, error) {
	time.Sleep(10 * time.Millisecond)
	return d.partner.Call(ctx, member, request)
}

func (n *node) setMemory(bytes registry.Size) {
	of := cache.Defaults()
	of.Memory, of.StaleIfError = bytes, 3*time.Hour
	of.Registries = []cache.Registry{{Name: "r", Type: "fake", Kind: registry.KindService, Source: n.source, Watch: true}}
	must(n.t, n.cache.Reload(of.Registries, of))
}

func TestANodeWithTooLittleMemoryHoldsAFreezeWholeAndSaysSo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := start(t, vfs.NewMem(), false)
		setAll := func(instances int) {
			for i := range 12 {
				n.put(fmt.Sprint("s", i), instances)
			}
		}
		setAll(500)
		time.Sleep(time.Minute)
		at := time.Now()
		setAll(499)
		n.freeze(registry.FreezeRequest{At: at})
		const excess = "too much for the cache.memory of 1MiB"
		if got := fmt.Sprint(n.Faults()); strings.Contains(got, "cache.memory") {
			t.Errorf("with enough memory: %s", got)
		}
		if n.setMemory(1 << 20); !strings.Contains(fmt.Sprint(n.Faults()), excess) {
			t.Errorf("got %v", n.Faults())
		}
		for i := range 12 {
			n.want(fmt.Sprint("s", i), -1, "500 frozen")
		}
	})
}

func TestADeletedServiceIsNotMissingThoughTheListHasIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := start(t, vfs.NewMem(), false)
		n.put("web", 2)
		n.put("old", 2)
		time.Sleep(time.Minute)
		n.source.SetError(errors.New("unreachable"))
		old := registry.Key{Registry: "r", Name: "old"}
		must(t, n.cache.Invalidate(t.Context(), &registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{{Key: old}}, Automatic: true}))
		n.History.Replaced(registry.Entry{Key: old}, registry.Entry{Key: old, Verified: time.Now().UnixMilli()})
		if r := n.freeze(registry.FreezeRequest{}); r.Missing != 0 || r.Freeze.Services != 1 || !n.cache.Listed(whole)["old"] {
			t.Errorf("got %+v with the list %v", r, n.cache.Listed(whole))
		}
	})
}
