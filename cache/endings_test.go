package cache_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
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
			o.Replaced = func(former, _ registry.Entry) {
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

// An endingLog notes what a history hears of n50, as the ids of its instances.
type endingLog struct {
	mu   sync.Mutex
	list []string
}

func (h *endingLog) listen(o *cache.Options) {
	o.Replaced = func(former, next registry.Entry) {
		h.mu.Lock()
		defer h.mu.Unlock()
		if former.Name == "n50" {
			h.list = append(h.list, idOf(former.Record)+">"+idOf(next.Record))
		}
	}
}

func idOf(rec *registry.Record) string {
	if rec == nil {
		return ""
	}
	return rec.Instances[0].ID
}

func TestTheHistoryHearsOfARecordThatOnlyTheDiskHas(t *testing.T) {
	type node struct {
		*cache.Cache
		source *registrytest.Fake
	}
	hard := func(n node, isAutomatic bool) {
		inv := &registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{{Key: registry.Key{Name: "n50"}}}, Automatic: isAutomatic}
		go n.Invalidate(context.Background(), inv)
		time.Sleep(time.Millisecond)
	}
	change := func(n node, id string) {
		n.source.Put("n50", instance(id))
		q := query("n50")
		q.MaxAge = 0
		n.Lookup(context.Background(), q)
	}
	for what, test := range map[string]struct {
		do   func(n node)
		want string
	}{
		"no change":       {func(n node) { change(n, "a") }, "[]"},
		"two changes":     {func(n node) { change(n, "b"); change(n, "c") }, "[a>b b>c]"},
		"a deletion":      {func(n node) { n.source.Remove("n50") }, "[a>]"},
		"a write":         {func(n node) { hard(n, true); change(n, "b") }, "[a>a >b]"},
		"a purge":         {func(n node) { hard(n, false); change(n, "b") }, "[>b]"},
		"a purge, behind": {func(n node) { change(n, "b"); hard(n, false) }, "[>b]"},
	} {
		t.Run(what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, f := used(t)
				f.SetError(nil)
				f.Caps.Watch, f.Caps.WatchAll, f.Caps.PushEmpty = true, true, true
				var h endingLog
				c := openOver(t, s, h.listen, watched("r", f))
				defer closeCache(t, c)
				c.Lookup(t.Context(), query("n1"))
				time.Sleep(time.Second)
				release := s.stop("get") // so no lookup brings the record into memory
				test.do(node{c, f})
				time.Sleep(100 * time.Millisecond)
				release()
				time.Sleep(time.Second)
				h.mu.Lock()
				defer h.mu.Unlock()
				if got := fmt.Sprint(slices.Compact(h.list)); got != test.want {
					t.Errorf("got %s, want %s", got, test.want)
				}
			})
		})
	}
}

func TestTheSweepLeavesARecordUntilTheHistoryHasReadIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, f := used(t)
		var h endingLog
		c := openOver(t, s, h.listen, unwatched("r", f))
		defer closeCache(t, c)
		time.Sleep(time.Minute) // the store's first review is over
		release := s.stop("get")
		go c.Invalidate(context.Background(), &registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{{Key: registry.Key{Name: "n50"}}}, Automatic: true})
		if _, erase := s.verdict(t, "r", "n50"); erase {
			t.Error("it is erased before the history has read it")
		}
		release()
		if _, erase := s.verdict(t, "r", "n50"); !erase {
			t.Error("it stays after the history has read it")
		}
	})
}
