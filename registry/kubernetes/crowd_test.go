package kubernetes_test

import (
	"fmt"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/registry/kubernetes/kubernetestest"
)

// A node that does not run the watch may load all services at its start.
func TestManyLookupsShareAList(t *testing.T) {
	api := start(t)
	const count = 2000
	for i := range count {
		api.Put(kubernetestest.Slices, "shop", fmt.Sprint(i), slice(fmt.Sprintf("web-%d", i), 80, "10.0.0.1"))
	}
	o := options(api)
	o.Window = 0 // a busy machine may need long for so much
	s := open(t, o)
	var lookups sync.WaitGroup
	for i := range count {
		lookups.Go(func() {
			if rec, err := lookup(t, s, fmt.Sprintf("shop/web-%d", i)); err != nil || addresses(rec) != "10.0.0.1:80" {
				t.Errorf("web-%d: %v, %v", i, rec, err)
			}
		})
	}
	lookups.Wait()
	if asked := api.Asked(kubernetestest.Slices); asked > count/4 {
		t.Errorf("%d lookups took %d requests", count, asked)
	}
}

func TestASharedListEndsWithAWatchThatMayHaveSeenMore(t *testing.T) {
	t.Parallel()
	api := start(t)
	api.Put(kubernetestest.Slices, "shop", "web", slice("web", 80, "10.0.0.1"))
	o := options(api)
	o.Window = 0
	s := open(t, o)
	for range 60 {
		_, _ = lookup(t, s, "shop/web")
	}
	api.Put(kubernetestest.Slices, "shop", "web", slice("web", 80, "10.0.0.2"))
	v := view(t, s)
	v.has("shop/web", "10.0.0.2:80")
	v.close()
	if rec, err := lookup(t, s, "shop/web"); err != nil || addresses(rec) != "10.0.0.2:80" {
		t.Errorf("%v, %v", rec, err)
	}
}
