//go:build linux

package promises_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

// A client chooses how the guard checks it. The rule reads no copy, as the check of a JWT with a fixed key does.
const byFetch, byBinding, byRule = "fetch", "binding", "rule"

const (
	stranger      = "stranger" // whom no check admits
	loyalUser     = "user6"    // whose session never ends
	otherSpelling = "old-"     // the server knows each session with this prefix too
)

var (
	checks    = []string{byFetch, byBinding, byRule}
	siteUsers = []string{stranger, "user1", "user2", "user3", "user4", "user5", loyalUser} // in the order in which their sessions end
)

const guardScript = `/* edgecache {name: guard, kind: handler} */
export default { async fetch(request, env, ctx) {
  const user = request.headers.get("x-who"), name = user;
  const valid = await {
    fetch: async () => (await env.LOGINS.fetch("/" + name)).ok,
    binding: () => env.SESSIONS.get(name).catch(() => null),
    rule: () => user.startsWith("user"),
  }[request.headers.get("x-check")]();
  if (!valid) return new Response(null, { status: 401 });
  return ctx.admit({ until: Date.now() + 3600_000, headers: { "x-member": user, "x-checked": String(Date.now()) } });
} };`

// pageScript fetches a new URL for each verdict, so only its key gives a page a copy, and keeps the users' pages apart.
const pageScript = `/* edgecache {name: page, kind: handler} */
export const cacheable = true;
export default { async fetch(request) {
  const checked = request.headers.get("x-checked"), path = "/page?of=" + request.headers.get("x-member");
  const page = await fetch(path + "&at=" + checked, { cf: { cacheKey: path, cacheTtl: 3600 } });
  return new Response(await page.text(), { status: page.status, headers: { "x-checked": checked } });
} };`

func plant(r *twinRun, script, sound, faulty string) string {
	if !strings.Contains(script, sound) {
		r.t.Fatalf("the script no longer has %q, so the fault needs another place", sound)
	}
	return strings.Replace(script, sound, faulty, 1)
}

// A guardedSite gives each user who has a session a page of their own. The run's server has the sessions.
// All TTLs outlast the case, so only an invalidation brings a change.
type guardedSite struct {
	*twinRun
	ended  int      // how many of siteUsers have no session; only the test's own goroutine uses it
	barred sync.Map // has each ban
}

// A ban says that a node must know that a user's session has ended.
type ban struct{ node, user string }

func startGuardedSite(r *twinRun, guard, page string) *guardedSite {
	pages := serve(r.run, func(req *http.Request, _ map[string]string) any { return req.URL.Query().Get("of") }, nil)
	r.server = serve(r.run, func(req *http.Request, sessions map[string]string) any {
		if session := sessions[strings.TrimPrefix(req.URL.Path[1:], otherSpelling)]; session != "" {
			return object{"session": session}
		}
		return nil
	}, nil)
	for _, user := range siteUsers[1:] {
		r.must(r.server.put(user, "valid"))
	}
	r.startNodes(func(n *node) object {
		n.process.WriteFile("guard.js", guard)
		n.process.WriteFile("page.js", page)
		handlers := []object{{"plugin": "./guard.js", "bindings": object{"LOGINS": "logins", "SESSIONS": "sessions"}}, {"plugin": "./page.js"}}
		return r.guardedSections(n, handlers, pages,
			object{"name": "logins", "type": "http", "address": r.way(0).url(), "ttl": longTTL.String(), "stale_if_error": "24h"},
			object{"name": "sessions", "type": "httpjson", "kind": value, "address": r.way(0).url(), "path": "/{name}", "ttl": longTTL.String(), "stale_if_error": "24h"})
	})
	r.next()
	return &guardedSite{twinRun: r, ended: 1}
}

// guardedSections returns a node's configuration for a site with handlers. The first of the other registries is a mirror that these ask.
func (r *twinRun) guardedSections(n *node, handlers []object, origin *server, others ...object) object {
	site := object{"name": "r", "listen": n.mirror, "handlers": handlers}
	if n.isLeaf() {
		return object{"mirrors": []object{site, {"name": others[0]["name"]}}}
	}
	sections := object{"registries": append([]object{with(site, object{"type": "http", "address": "http://" + origin.addresses[0]})}, others...)}
	if r.shape.cluster {
		n.front = relay.Front(r.t, r.address(), n.process)
		sections["gossip"] = object{"lease": lease.String()}
		sections["leaves"] = object{"tokens": []string{"site"}}
		// A parent fetches with a key only for a leaf that may write.
		sections["http"] = object{"tokens": []object{twinToken("site", siteToken, "read", "write")}}
	}
	return sections
}

func (s *guardedSite) bar(user string, nodes ...*node) {
	for _, n := range nodes {
		s.barred.Store(ban{n.name, user}, true)
	}
}

// visit asks for a user's page, and judges the answer. wrong says that the user should have been refused.
// An error breaks no demand here, because the node may be down.
func (s *guardedSite) visit(ctx context.Context, n *node, check, user string) (res response, wrong bool) {
	_, barred := s.barred.Load(ban{n.name, user})
	ctx, cancel := context.WithTimeout(ctx, testkit.Patience)
	defer cancel()
	req, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.mirror+"/", nil) // the URL is valid
	req.Header = http.Header{"X-Who": {user}, "X-Check": {check}, "X-Member": {"forged"}}
	got, err := s.client.Do(req)
	if err == nil {
		defer got.Body.Close()
		res.body, err = io.ReadAll(got.Body)
	}
	if err != nil {
		return response{body: []byte(err.Error())}, false
	}
	res.status, res.header = got.StatusCode, got.Header
	s.mu.Lock()
	s.tally[fmt.Sprint(res.status, " by ", check)]++
	s.mu.Unlock()
	if res.status != http.StatusOK {
		return res, false
	}
	how := res.header.Get("Cache-Status")
	if wrong = user == stranger || barred && check != byRule; wrong {
		s.breach(current, fmt.Sprintf("%s admits %s by %s without a session: %s", n.name, user, check, how))
	}
	if string(res.body) != text(user) {
		s.breach(discreet, fmt.Sprintf("%s gives %s the page of %.100s: %s", n.name, user, res.body, how))
	}
	return res, wrong
}
