package copies_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/fleet/copies"
	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/registry"
)

func TestAQuestionWaitsWhileTheLeafLearnsItsRegistries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, failed := member(t, nil, polled("r", fake("web"))), make(chan error, 1)
		var leaf *copies.Leaf
		leaf = copies.NewLeaf(copies.LeafOptions{Position: func(uint64) (registry.Position, bool) { return 0, true }, Inherit: func([]byte) error {
			go func() {
				_, err := leaf.Ask(t.Context(), ask.Question{Key: bodyKey})
				failed <- err
			}()
			time.Sleep(time.Millisecond)
			return nil
		}})
		leaf.Open(member(t, nil).Cache)
		pass(time.Minute)
		defer link.Pipe(link.PipeOptions{Parent: m.parent, Leaf: leaf}).Close()
		if err := <-failed; err != nil {
			t.Error(err)
		}
	})
}

func TestALeafThatIsCutOffNeitherBlamesARegistryNorCallsItUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		site := leafOf(member(t, func(o *cache.Options) { o.Policy.TTL = 10 * time.Second }, polled("r", fake("web"))))
		shop := leafOf(site)
		shop.says("a", "web")
		site.line.Close()
		site.unsynced.Store(true)
		shop.unsynced.Store(true)
		for range 60 {
			pass(time.Second)
			shop.says("a stale", "web")
			_, faults := shop.Ready()
			if got := fmt.Sprint(site.Registries()[0].State, faults); got != "degraded[]" {
				t.Fatal(got)
			}
		}
	})
}
