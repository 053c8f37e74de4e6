package tools_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
	"github.com/edgecache/edgecache/registry/tools"
)

func TestAServerThatHasMovedIsAskedAtOnce(t *testing.T) {
	t.Parallel()
	var asked atomic.Bool
	silent := answer(map[string]string{"server/discover": discovered, "tools/list": `{"tools":[{"name":"a"}]}`})
	before := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Store(true)
		silent.ServeHTTP(w, r)
	}))
	after := serve(t, answer(map[string]string{"server/discover": discovered, "tools/list": `{"tools":[{"name":"b"}]}`}))
	servers := registrytest.NewFake("mcp")
	servers.Put("w", remote("streamable-http", before))
	c := node(t, servers, nil) // its own source may reach no server, so only the watch asks
	source := open(t, func(o *tools.Options) {
		o.From, o.Engine = "mcp", func() registry.Engine { return c }
		local(before)(o)
		o.Allow = append(o.Allow, strings.TrimSuffix(after, "/mcp")+" 127.0.0.0/8")
	})
	events := follow(t, source, "w")
	testkit.Until(t, "the watch has begun", asked.Load)
	servers.Put("w", remote("streamable-http", after))
	awaitTools(t, events, "b")
}
