package gossip_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestALongListComesFromAPeer(t *testing.T) {
	const names = 50_000
	peer := cluster(t, "edge-1")[0]
	for i := range names - 1 { // the registry has "web" already
		peer.fake.Put(fmt.Sprintf("service-%05d", i))
	}
	lost := registrytest.NewFake("r")
	lost.SetError(errors.New("connection refused"))
	cut := newMember(t, "edge-2", lost, nil)
	cut.options.Join = []string{peer.node.Address()}
	cut.start()
	mustList := func(want int) {
		t.Helper()
		testkit.Eventually(t, "the node has the peer's list", func() error {
			page, err := cut.cache.Names(t.Context(), &registry.NamesQuery{Limit: 2 * names})
			if err != nil || len(page.Rows) != want || page.Stale || !page.Complete {
				return fmt.Errorf("%d names, stale: %t, complete: %t, %v", len(page.Rows), page.Stale, page.Complete, err)
			}
			return nil
		})
	}
	mustList(names)
	peer.fake.Remove("web")
	if _, err := cut.invalidate(registry.LevelAll); err != nil {
		t.Fatal(err)
	}
	page, err := cut.cache.Names(t.Context(), &registry.NamesQuery{Prefix: "web", Limit: 1})
	if err != nil || len(page.Rows) > 0 && !page.Stale {
		t.Errorf("after the invalidation: %+v, %v", page, err)
	}
	mustList(names - 1)
}
