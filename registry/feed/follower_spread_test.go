package feed_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
)

// The disk of this node may be lost before the others have the invalidation.
func TestThePlaceIsRememberedOnceAMajorityHasEveryInvalidation(t *testing.T) {
	change := registry.Batch{Changes: []registry.Change{changed("a", "")}}
	for name, c := range map[string]struct {
		changes    int
		wait       time.Duration
		everything bool
	}{
		"one":               {1, time.Second, false},
		"one, long ago":     {1, 31 * time.Minute, true},
		"too many to count": {10_001, time.Second, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				from, to := &topic{}, &learner{}
				var spread atomic.Bool
				f := feed.Start(feed.Options{Name: "users", Mode: registry.ModeVerify, Feed: from, Cache: to, Leads: yes, Synced: yes,
					Spread: func(_ context.Context, id string) bool { return id != "" && spread.Load() }})
				defer f.Close()
				for range c.changes {
					from.say(change)
				}
				from.say(registry.Batch{})
				time.Sleep(c.wait)
				if from.place() != 0 {
					t.Errorf("%d batches are remembered that no majority has", from.place())
				}
				spread.Store(true)
				from.say(registry.Batch{})
				time.Sleep(time.Second)
				to.mu.Lock()
				defer to.mu.Unlock()
				if last := to.told[len(to.told)-1][0]; from.place() != c.changes+2 || last.All != c.everything {
					t.Errorf("remembered %d batches, want %d; the last invalidation is of %+v", from.place(), c.changes+2, last)
				}
			})
		})
	}
}
