package bodies

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/mirror/bodies/pagecache"
)

func TestADailyScrubFindsDamageBlockByBlock(t *testing.T) {
	for _, closed := range []bool{false, true} {
		withCheckedFile(t, threeBlocks, func(f *checkedFile) {
			<-time.After(scrubEvery)
			f.scrub(10)
			if f.rot(); closed {
				f.closeIdle()
			}
			f.scrub(10)
			<-time.After(scrubEvery)
			if f.scrub(2); f.lost != 0 {
				f.t.Error("the third block was read too early")
			}
			f.scrub(1)
			if got := f.store.Stats(); f.lost != 1 || got != (Stats{Damaged: 1}) || len(f.store.files.checked) != 0 {
				f.t.Errorf("%d reports, %+v, checks of %d files", f.lost, got, len(f.store.files.checked))
			}
		})
	}
}

func TestAScrubLeavesAColdFileClosedUnchangedAndUncached(t *testing.T) {
	withCheckedFile(t, threeBlocks, func(f *checkedFile) {
		f.closeIdle()
		before, cached := f.stamp(), true
		for try := 0; try < 5 && cached; try++ { // the kernel may keep pages that are busy
			f.evict()
			<-time.After(scrubEvery)
			f.scrub(10)
			cached, _ = pagecache.Has(f.file, 0, blockSize)
		}
		if cached || f.stamp() != before || f.store.open.Len() != 0 {
			f.t.Errorf("cached: %t, changed: %t, %d open", cached, f.stamp() != before, f.store.open.Len())
		}
	})
}
