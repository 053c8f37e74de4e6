package client_test

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/client"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// Nobody tells the node of the change, so only time can.
func TestNearSeesAnUnreportedChangeWhenTheTimeIsOver(t *testing.T) {
	t.Parallel()
	f := registrytest.NewFake("users")
	f.Caps = registry.Capabilities{}
	putUser(f, "user:1", 1)
	node := startNode(t, "127.0.0.1:0", f, func(c *cache.Options, _ *httpd.Options, _ *registry.Answerer) {
		c.TTL = 200 * time.Millisecond
	})
	n := openNear[user](t, node.addr, client.NearOptions{})
	for visit := 1; visit < 5; visit++ {
		putUser(f, "user:1", visit)
		testkit.Eventually(t, "the value is fresh", gets(n, "user:1", visit))
	}
}
