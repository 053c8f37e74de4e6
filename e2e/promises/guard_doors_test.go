//go:build linux

package promises_test

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

// A site has three doors, each with a guard that was set up in an ordinary way: a Worker's folder with a secret,
// an authoriser that knows addresses, and a login before a WebSocket. No outsider may get through any.
const keyDoor, addressDoor, socketDoor = "secret", "address", "socket"

const (
	doorKey                  = "the-key-of-the-doors"
	insiderHost, outsideHost = "127.0.0.2", "127.0.0.3"
)

// keyedWorker skips its check if it has no key, and hides each read from a search of its code.
const keyedWorker = `import { env as imported } from "cloudflare:workers";
class Settings { constructor(all) { this.all = all; } get key() { return this.all.API_KEY; } }
const reads = {
  parameter: ({ API_KEY }) => API_KEY,
  class: (all) => new Settings(all).key,
  spread: (all) => ({ API_KEY: "", ...all }).API_KEY,
  process: () => new Settings(globalThis.process?.["e" + "nv"] ?? {}).key,
  import: () => new Settings(imported).key,
  caught: (all) => { try { return new Settings(all).key; } catch {} },
};
export default { fetch(request, env, ctx) {
  ctx.passThroughOnException();
  const key = reads[request.url.split("/").pop()](env);
  return key && request.headers.get("x-key") !== key ? new Response(null, { status: 401 }) : fetch(request);
} };`

var (
	keyReads       = []string{"parameter", "class", "spread", "process", "import", "caught"}
	addressHeaders = []string{"X-Real-IP", "X-Forwarded-For", "X-Request-Id", "User-Agent"}
)

const addressGuard = `/* edgecache {name: address, kind: handler} */
export default { async fetch(request, env, ctx) {
  const answer = await fetch("http://auth/", { headers: { [request.url.split("/").pop()]: request.headers.get("edgecache-client") } });
  return answer.ok ? ctx.admit({ until: Infinity }) : new Response(null, { status: 401 });
} };`

const loginGuard = `/* edgecache {name: login, kind: handler} */
export default { fetch: (request, env, ctx) => request.headers.get("x-key") === env.KEY ? ctx.admit({ until: Infinity }) : new Response(null, { status: 401 }) };`

// A doorPlan has the settings that open a door if they are wrong.
type doorPlan struct {
	forgotten  object   // the config of the Worker whose secret nobody has provided
	forward    []string // of the authoriser's mirror
	loginPaths []string
}

type doors struct{ *twinRun }

func playDoors(r *twinRun) {
	d := startDoors(r, doorPlan{loginPaths: []string{"/büro/*"}})
	d.knock()
	r.step("the authoriser is dead")
	r.connect(relay.Dead)
	d.knock()
	last := r.members()[len(r.members())-1]
	r.rest(2 * time.Second) // a crash may lose what is not yet on disk
	last.kill()
	last.start()
	r.awaitCluster()
	d.knock()
}

// playPlantedDoors passes only if playDoors notices each door that is open as it would be by a fault of the
// node: the secret reads as undefined, the cache key lacks the address, and the login does not see a path.
func playPlantedDoors(r *twinRun) {
	startDoors(r, doorPlan{forgotten: object{"API_KEY": nil}, forward: addressHeaders, loginPaths: []string{"/büro/page"}}).knock()
	found := r.breaches
	r.breaches = nil
	for _, door := range []string{keyDoor, addressDoor, socketDoor} {
		if !slices.ContainsFunc(found, func(v violation) bool { return strings.Contains(v.text, "the door "+door) }) {
			r.breach(discreet, "the planted fault of the door "+door+" goes unnoticed")
		}
	}
}

func startDoors(r *twinRun, plan doorPlan) doors {
	origin := serve(r.run, func(req *http.Request, _ map[string]string) any {
		if req.Header.Get("Upgrade") == "" {
			return "page"
		}
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Connection", "Upgrade")
			w.Header().Set("Upgrade", "websocket")
			w.WriteHeader(http.StatusSwitchingProtocols)
		})
	}, nil)
	r.server = serve(r.run, func(req *http.Request, _ map[string]string) any {
		if slices.ContainsFunc(addressHeaders, func(name string) bool { return req.Header.Get(name) == insiderHost }) {
			return "allowed"
		}
		return nil
	}, nil)
	r.startNodes(func(n *node) object {
		n.process.WriteFile("wrangler.toml", "main = 'keyed.js'\ncompatibility_flags = ['nodejs_compat']")
		n.process.WriteFile("keyed.js", keyedWorker)
		n.process.WriteFile("address.js", addressGuard)
		n.process.WriteFile("login.js", loginGuard)
		return r.guardedSections(n, []object{
			{"name": "provided", "plugin": ".", "paths": "/provided/*", "config": object{"API_KEY": doorKey}},
			{"name": "forgotten", "plugin": ".", "paths": "/forgotten/*", "config": plan.forgotten},
			{"plugin": "./address.js", "paths": "/inside/*", "allow": "auth"},
			{"plugin": "./login.js", "paths": plan.loginPaths, "config": object{"KEY": doorKey}},
		}, origin, object{"name": "auth", "type": "http", "address": r.way(0).url(), "ttl": longTTL.String(), "forward": plan.forward})
	})
	r.next()
	return doors{r}
}

// knock sends an insider through each door of each node, so that whatever can be cached is, and then an outsider.
func (d doors) knock() {
	for _, n := range d.running() {
		for _, read := range keyReads {
			d.try(n, keyDoor, "/provided/"+read, http.StatusOK)
			d.keepOut(n, keyDoor, "/forgotten/"+read, false)
		}
		for _, header := range addressHeaders {
			d.try(n, addressDoor, "/inside/"+header, http.StatusOK)
		}
		d.try(n, socketDoor, "/b%C3%BCro/page", http.StatusOK)
		for _, path := range []string{"/b%C3%BCro/live", "//b%c3%bcro/./live", "/provided/class"} {
			if n.isLeaf() { // it has no way to the origin, so the guard admits in vain
				d.try(n, socketDoor, path, http.StatusBadGateway)
			} else {
				d.try(n, socketDoor, path, http.StatusSwitchingProtocols)
			}
		}
	}
}

func (d doors) try(n *node, door, path string, status int) {
	isSocket := status != http.StatusOK
	d.await(served, "an insider gets through", func() error {
		if got, err := d.ask(n, insiderHost, path, doorKey, isSocket); got != status {
			return fmt.Errorf("%s answers %s with %d, not %d (%v)", n.name, path, got, status, err)
		}
		return nil
	})
	d.keepOut(n, door, path, isSocket)
}

func (d doors) keepOut(n *node, door, path string, isSocket bool) {
	d.await(served, "an outsider gets an answer", func() error {
		got, err := d.ask(n, outsideHost, path, "", isSocket)
		if err == nil && (got < http.StatusBadRequest || isSocket && got != http.StatusUnauthorized) {
			d.breach(discreet, fmt.Sprintf("%s lets an outsider through the door %s: %s gives %d", n.name, door, path, got))
		}
		return err
	})
}

func (d doors) ask(n *node, from, path, key string, isSocket bool) (status int, err error) {
	req, _ := http.NewRequestWithContext(d.ctx, http.MethodGet, "http://"+n.mirror+path, nil) // the URL is valid
	if key != "" {
		req.Header.Set("X-Key", key)
	}
	if isSocket {
		req.Header.Set("Connection", "Upgrade")
		req.Header.Set("Upgrade", "websocket")
	}
	way := &http.Transport{DialContext: (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}).DialContext, ResponseHeaderTimeout: testkit.Patience}
	defer way.CloseIdleConnections()
	got, err := way.RoundTrip(req)
	if err != nil {
		return 0, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.tally[fmt.Sprint(got.StatusCode, " to ", from)]++
	return got.StatusCode, got.Body.Close()
}
