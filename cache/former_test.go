package cache_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
)

func TestTheHistoryHearsOfWhatHasChangedWhileTheNodeWasDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, f := used(t)
		f.SetError(nil)
		f.Caps.Watch, f.Caps.WatchAll = true, true
		f.Put("n50", instance("damaged"))
		release := s.stop("scan")
		r := watched("r", f)
		r.WarmAll = true
		var formers atomic.Int64
		c := openOver(t, s, func(o *cache.Options) {
			o.Replaced = func(former registry.Entry, _ *registry.Record) {
				if former.Record != nil && former.Name == "n50" {
					formers.Add(1)
				}
			}
		}, r)
		time.Sleep(time.Second)
		release()
		time.Sleep(10 * time.Second)
		if wantAnswer(t, c, query("n50"), "damaged"); formers.Load() != 1 {
			t.Errorf("it has heard of %d former records", formers.Load())
		}
		closeCache(t, c)
	})
}
