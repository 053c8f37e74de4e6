package client_test

import (
	"sync"
	"testing"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestNearNotifiesOfChangesAndRefreshes(t *testing.T) {
	t.Parallel()
	f := registrytest.NewFake("users")
	f.Caps = registry.Capabilities{} // only the invalidations report changes
	putUser(f, "user:1", 1)
	node := startNode(t, "127.0.0.1:0", f, patient)
	n := openNear[user](t, node.addr, client.NearOptions{})
	testkit.Eventually(t, "the value is fresh", gets(n, "user:1", 1))
	testkit.Until(t, "the node reports changes", func() bool { return n.Stats().Connected })
	var heard sync.Map
	n.Notify(func(name string) { heard.Store(name, true) })
	for name, s := range map[string]registry.Selector{"user:2": {Key: registry.Key{Name: "user:2"}}, "": {Prefix: "admin:"}} {
		node.invalidate(t, registry.ModeSoft, s)
		testkit.Until(t, "the cache tells of "+name, func() bool { _, ok := heard.Load(name); return ok })
	}

	putUser(f, "user:1", 2)
	before := f.Calls("user:1")
	<-n.Refresh("user:1")
	if _, ok := heard.Load("user:1"); !ok || f.Calls("user:1") == before {
		t.Errorf("the cache has told of the refresh: %t; the registry was asked %d times", ok, f.Calls("user:1")-before)
	}
	testkit.Eventually(t, "a refresh brings a change that nobody has reported", gets(n, "user:1", 2))
}
