package cache

import (
	"time"

	"github.com/edgecache/edgecache/cache/internal/generation"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

// sweepPause is how long a sweep waits after it failed to mark the entries on
// disk.
const sweepPause = 10 * time.Second

// sweepIfFullLocked starts a sweep if there are too many tag and prefix
// generations, unless a sweep is under way.
func (f *fence) sweepIfFullLocked() {
	if f.sweeping || f.closed || !f.gens.Full() {
		return
	}
	f.sweeping = true
	if f.disk == nil {
		f.wg.Go(f.sweepGenerations)
	} else {
		f.disk.spawnLocked(f.sweepGenerations)
	}
}

// sweepGenerations forgets the older half of the tag and prefix generations.
// Before that, it marks the entries in memory and on disk that these cover.
func (f *fence) sweepGenerations() {
	f.order.Lock()
	upTo := f.gens.Median()
	old := f.gens.CopyWide(upTo)
	f.order.Unlock()
	f.markMemory()
	err := f.markDisk(old)
	if err == nil {
		f.order.Lock()
		f.gens.ForgetWide(upTo)
		f.order.Unlock()
		if err := f.journal.Forget(old.WideSelectors(), upTo); err != nil {
			f.opts.Logger.Warn("old invalidations not deleted from disk", "err", err)
		}
	} else {
		f.opts.Logger.Warn("entries on disk not marked as invalidated", "err", err)
		_ = retry.Sleep(f.ctx, sweepPause)
	}
	f.order.Lock()
	f.sweeping = false
	f.sweepIfFullLocked()
	f.order.Unlock()
}

// forgetEarly makes room in the tables while a sweep waits for the disk. It
// cannot mark the entries on disk, so all of them from before count as covered.
// The journal keeps the forgotten generations for the next restart.
func (f *fence) forgetEarly() {
	f.order.Lock()
	upTo := f.gens.Median()
	f.order.Unlock()
	f.markMemory()
	f.order.Lock()
	f.gens.ForgetWideUnmarked(upTo)
	f.order.Unlock()
}

// markMemory marks all entries in memory, and those that wait to be written,
// with the generations so far.
func (f *fence) markMemory() {
	for e := range f.mem.all() {
		f.order.Lock()
		if held := f.mem.peek(e.key); held != nil { // it may have been replaced
			held.raise(f.modeOfLocked(held))
		}
		f.order.Unlock()
	}
	if f.disk != nil {
		f.order.Lock()
		f.disk.markWaitingLocked()
		f.order.Unlock()
	}
}

// markDisk marks the entries on disk that old generations of tags and prefixes
// cover. The tables may have forgotten these meanwhile. The entries in memory
// must have been marked before, so that later writes include the marks.
func (f *fence) markDisk(old *generation.Table) error {
	if f.disk == nil {
		return nil
	}
	f.disk.awaitBatch(f.ctx)
	directory := f.disk.store.Directory()
	for _, u := range f.ups.Load().all {
		if u.merges() || directory == 0 {
			continue
		}
		if err := f.markRegistry(u.Name, old); err != nil {
			if f.disk.store.Directory() != directory {
				return nil // a fresh directory has no entries from before
			}
			return err
		}
	}
	return f.ctx.Err()
}

type markGroup struct {
	mode     registry.Mode
	position registry.Position
}

func (f *fence) markRegistry(name string, old *generation.Table) error {
	return f.disk.scanPages(name, nil, func(page []*registry.Stored) error {
		groups := map[markGroup][]registry.Key{}
		for _, s := range page {
			marks := old.WideGeneration(s.Key, tagsOf(s.Record))
			for m := registry.ModeSoft; m <= registry.ModeHard; m++ {
				if marks[m] > s.AsOf() {
					groups[markGroup{m, marks[m]}] = append(groups[markGroup{m, marks[m]}], s.Key)
				}
			}
		}
		for g, keys := range groups {
			if err := f.disk.store.Mark(keys, g.mode, g.position); err != nil {
				return err
			}
		}
		return nil
	})
}
