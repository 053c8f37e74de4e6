package e2e_test

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

const cachingWorker = `export default { async fetch(request, env) {
  switch (new URL(request.url).pathname) {
    case "/ttl": return env.VENDOR.fetch("/ttl", { cf: { cacheTtl: 3600 } });
    case "/key": return env.VENDOR.fetch("/key", { cf: { cacheTtl: 3600, cacheKey: "k" } });
    case "/post": return env.VENDOR.fetch("/post", { method: "POST", body: "query", cf: { cacheTtl: 3600, cachePost: true } });
    case "/login": return fetch("/own", { headers: { authorization: "Bearer " + env.KEY } });
    case "/team": return fetch("/own", { headers: { "x-team": new URL(request.url).search } });
    case "/instances": return Response.json((await env.WEB.instances()).map((one) => one.address));
  }
  const known = await caches.default.match(request);
  if (known) return known;
  await caches.default.put(request, new Response(request.headers.get("x-text"), { headers: { "cache-control": "max-age=3600" } }));
  return new Response("put");
} };`

func TestALeafThatMayOnlyReadCachesForItsHandlerButCannotMakeItsParentPost(t *testing.T) {
	testkit.WithoutRace(t) // each node compiles the engine
	t.Parallel()
	var calls atomic.Int64
	origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/own" {
			w.Header().Set("Cache-Control", "max-age=3600")
		}
		fmt.Fprint(w, calls.Add(1), " ", r.Method, " ", r.Header.Get("Authorization") == "Bearer "+originsToken, r.Header.Get("X-Team"))
	}))
	t.Cleanup(origin.Close)
	web := &mirrored{t: t, client: &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 2 * deadline}}
	atMember, atLeaf := testkit.Address(t), testkit.Address(t)
	handlers := []object{{"plugin": testkit.Files(t, "worker.js", cachingWorker), "config": object{"KEY": originsToken}, "bindings": object{"VENDOR": "vendor", "WEB": "services/web"}}}
	c := testkit.NewCluster(t, program)
	member, leaf := c.Add(), c.Add()
	leaf.Parents = []string{member.Peer}
	startWith := func(n *testkit.Node, config object, tokens ...object) {
		config["store"], config["http"] = object{"min_free": "0%"}, object{"tokens": append([]object{}, tokens...)}
		n.Save(config)
		launchAdded(t, n).serves()
	}
	startWith(member, object{"gossip": object{"join": []string{}}, "leaves": object{"tokens": []string{"leaf"}}, "registries": []object{
		{"name": "shop", "type": "http", "address": origin.URL, "listen": atMember, "forward": []string{"*"}, "handlers": handlers},
		{"name": "vendor", "type": "http", "address": origin.URL, "token": originsToken},
		{"name": "services", "type": "file", "path": testkit.Files(t, "services.yaml", "services: [{name: web, instances: [{address: 10.0.0.1, port: 80}]}]")},
	}}, object{"name": "leaf", "sha256": fmt.Sprintf("%x", sha256.Sum256([]byte(operatorsToken))), "scopes": []string{"read"}})
	startWith(leaf, object{"parent": object{"token_file": testkit.Files(t, "token", operatorsToken)},
		"mirrors": []object{{"name": "shop", "listen": atLeaf, "handlers": handlers}, {"name": "vendor"}}})

	testkit.Until(t, "the leaf reads its binding", func() bool { return web.read("http://"+atLeaf+"/instances").body == `["10.0.0.1"]` })
	for _, step := range [][3]string{
		{atLeaf, "/ttl", "1 GET true"}, {atMember, "/ttl", "1 GET true"},
		{atLeaf, "/post", "the scope write"}, {atLeaf, "/key", "the scope write"},
		{atMember, "/post", "2 POST true"}, {atMember, "/post", "2 POST true"},
		{atLeaf, "/login", "3 GET true"}, {atLeaf, "/login", "3 GET true"}, {atMember, "/login", "3 GET true"},
		{atLeaf, "/team?red", "4 GET false?red"}, {atLeaf, "/team?blue", "5 GET false?blue"}, {atMember, "/team?red", "4 GET false?red"},
	} {
		if got := web.read("http://" + step[0] + step[1]); !strings.Contains(got.body, step[2]) {
			t.Errorf("%v: %v", step, got)
		}
	}
	for _, at := range []string{atMember, atLeaf} {
		testkit.Until(t, "the Cache API has the response", func() bool {
			return web.send(t.Context(), http.MethodGet, "http://"+at+"/made", headerOf("X-Text", at), "").body == at
		})
	}
}
