package e2e_test

import (
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

const wholePolls = `/* edgecache {name: apps, kind: adapter} */
export async function poll() {
  const response = await fetch(config.url);
  if (!response.ok) throw new Error("status " + response.status);
  return Object.entries(await response.json()).map(([name, id]) => ({ name, instances: [{ id, address: "10.0.0.1", port: 80 }] }));
}`

func TestRecordsThatEachPollRepeatsStayTrueOnAllMembers(t *testing.T) {
	t.Parallel()
	var ids atomic.Value // of the only instance of each service; empty: the registry fails
	ids.Store(object{"steady": "one", "purged": "one", "web": "one", "old": "one"})
	url := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if now := ids.Load().(object); len(now) > 0 {
			fmt.Fprint(w, text(now))
		} else {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})).URL
	all := startNodes(t, 3, fmt.Sprintf("cache: {empty: {grace: 300ms}}\nregistries: [{name: apps, type: wasm, plugin: %q, config: {url: %q}, allow: [%[2]q], poll: 100ms, ttl: 10m, rate: 0}]\n",
		testkit.Files(t, "apps.js", wholePolls), url))
	allHave := func(want object) {
		t.Helper()
		for _, n := range all {
			for name, id := range want {
				n.has(name, id.(string))
			}
		}
	}
	change := func(to object) {
		t.Helper()
		ids.Store(to)
		allHave(to)
	}
	allHave(ids.Load().(object))
	poller(t, all)

	change(object{"steady": "one", "purged": "one", "web": "two"})
	for _, n := range all {
		n.awaits("old is gone", "/v1/services/old", func(a *answer) bool { return a.status == http.StatusNotFound })
	}
	all[0].ask(http.MethodPost, "/v1/invalidate", text(object{"services": []object{{"name": "purged"}}, "mode": "hard", "wait": "all"}))
	change(object{"steady": "one", "purged": "one", "web": "two", "old": "one"})

	ids.Store(object{})
	for _, n := range all {
		n.awaits("the outage shows", "/v1/services/steady?max_age=1s", func(a *answer) bool { return a.status != http.StatusOK || a.Stale })
		for name, id := range map[string]string{"steady": "one", "purged": "one", "web": "two"} {
			if a := n.get("/v1/services/" + name); a.ids() != id {
				t.Errorf("%s in an outage: %v", name, a)
			}
		}
	}
	change(object{"steady": "one", "purged": "one", "web": "three"})

	owner := poller(t, all)
	all[owner].Kill()
	all = slices.Delete(all, owner, owner+1)
	change(object{"steady": "one", "purged": "one", "web": "four"})
	poller(t, all)
	change(object{"steady": "one", "purged": "two", "web": "four"})
}
