package node

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache/coverage"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/internal/testkit"
)

// enoughReads give a forecast.
const enoughReads = 4 * (coverage.MinReads + 1)

func (f fleetNode) readOften(t *testing.T, request string, header ...string) {
	t.Helper()
	for range enoughReads {
		f.mustAnswer(t, "200 one", request, header...)
	}
}

func TestAMemberAndALeafForecastTheirOwnReads(t *testing.T) {
	t.Parallel()
	origin := originOf(t, "one")
	ca, token := testkit.NewAuthority(t, "fleet"), filepath.Join(t.TempDir(), "token")
	cert := ca.Issue(t, "node")
	testkit.WriteFile(t, token, "the-token-of-leaves")
	hub := openFleetNode(t, "hub", fmt.Sprintf(`http: {listen: "127.0.0.1:0", drain: 0s, tokens: [{name: leaf, sha256: %x, scopes: [read]}]}
gossip: {peer_listen: %q, tls: {cert: %s, key: %s, ca: %s}}
registries: [{name: api, type: http, address: %q, listen: "127.0.0.1:0", rules: [{path: /passed, pass: true}]}]
`, sha256.Sum256([]byte("the-token-of-leaves")), testkit.Address(t), cert.CertFile, cert.KeyFile, ca.CertFile, origin))
	hub.mustAnswer(t, "200 one", "GET /a")
	if strings.Contains(hub.scrape(t), "edgecache_registry_coverage_ratio") {
		t.Error("there is a figure after one read")
	}
	leaf := openFleetNode(t, "shop", fmt.Sprintf(`http: {listen: "127.0.0.1:0", drain: 0s}
parent: {address: [%q], token_file: %s, ca: %s}
mirrors: [{name: api, listen: "127.0.0.1:0", address: %q}]
`, hub.Addrs().Peer, token, ca.CertFile, origin))
	testkit.Until(t, "a synced leaf", func() bool { return leaf.Status().Ready && leaf.synced() })

	for _, n := range []fleetNode{hub, leaf} {
		// A leaf may fail its first reads, so the exact share is open.
		awaitMatch(t, `edgecache_registry_coverage_ratio{registry="api"} 0\.`, func() string {
			for range enoughReads {
				n.willAnswer(t, "200 one", "GET /a")
				n.willAnswer(t, "200 one", "GET /passed?q=hush")
			}
			return n.scrape(t)
		})
		shown := func() string { return fmt.Sprintf("%+v", n.Coverage()) }
		awaitMatch(t, `Cause:rule [^}]* Example:/passed\?q=`, shown)
		if strings.Contains(shown(), "hush") {
			t.Errorf("%s shows a secret: %s", n.options.Name, shown())
		}
	}
}

func TestAForecastDoesNotAdviseWhatAReloadHasSet(t *testing.T) {
	t.Parallel()
	config := openPort + `registries: [{name: api, type: http, address: %q, listen: "127.0.0.1:0", rules: [{path: /a, %s}]}]`
	origin := originOf(t, "one")
	n := openFleetNode(t, "alone", fmt.Sprintf(config, origin, "pass: true"))
	shown := func() string { return fmt.Sprintf("%+v", n.Coverage()) }
	n.willAnswer(t, "200 one", "GET /a")
	awaitMatch(t, "Cause:rule ", shown)

	n.reloadWith(t, fmt.Sprintf(config, origin, "ttl: 1h"))
	n.readOften(t, "GET /a")
	awaitMatch(t, "100 % of the", shown)
	if strings.Contains(shown(), "Cause:rule ") {
		t.Errorf("after the cure: %s", shown())
	}

	n.reloadWith(t, fmt.Sprintf(config, origin, "ttl: 1h, stale_if_error: 240h"))
	awaitMatch(t, "100 % of the reads, for 10 more days", shown)
}

func TestAReadThatNoCopyFitsCountsAsFailing(t *testing.T) {
	t.Parallel()
	for header, want := range map[string]string{
		`If-Match: "other"`: " [45]. % of the.*Cause:request ",
		"If-Unmodified-Since: Sat, 01 Jan 2000 00:00:00 GMT": " [45]. % of the.*Cause:request ",
		"Range: items=0-1":   " [45]. % of the.*Cause:request ",
		"If-Match: *":        "100 % of the",
		"Range: bytes=0-,0-": "100 % of the",
	} {
		n := openFleetNode(t, "alone", openPort+fmt.Sprintf(
			`registries: [{name: api, type: http, address: %q, listen: "127.0.0.1:0", rules: [{path: /a, ttl: 1h}]}]`, originOf(t, "one")))
		name, value, _ := strings.Cut(header, ": ")
		for range enoughReads / 2 {
			n.mustAnswer(t, "200 one", "GET /a")
			n.mustAnswer(t, "200 one", "GET /a", name, value)
		}
		awaitMatch(t, want, func() string { return fmt.Sprintf("%s: %+v", header, n.Coverage()) })
	}
}

func TestACostlyForecastIsReusedOnlyUntilAReload(t *testing.T) {
	t.Parallel()
	config := openPort + `registries: [{name: api, type: http, address: %q, listen: "127.0.0.1:0", rules: [{path: /a, ttl: 1h, stale_if_error: %s}]}]`
	origin := originOf(t, "one")
	n := openFleetNode(t, "alone", fmt.Sprintf(config, origin, "240h"))
	shown := func() string { return fmt.Sprintf("%+v", n.Coverage()) }
	n.readOften(t, "GET /a")
	awaitMatch(t, "for 10 more days", shown)
	n.forecasts.mu.Lock()
	n.forecasts.last[0].Registry, n.forecasts.until = "reused", time.Now().Add(time.Hour)
	n.forecasts.mu.Unlock()
	if got := shown(); !strings.Contains(got, "reused") {
		t.Errorf("before the reload: %s", got)
	}
	n.reloadWith(t, fmt.Sprintf(config, origin, "480h"))
	if got := shown(); !strings.Contains(got, "for 20 more days") {
		t.Errorf("after the reload: %s", got)
	}
}

func TestAWarmingPassCountsAsNoRead(t *testing.T) {
	t.Parallel()
	origin := originOf(t, "one")
	n := openFleetNode(t, "alone", openPort+fmt.Sprintf(`registries: [%s, {name: apps, type: httpjson, address: %q, path: "/{name}"}]`,
		mirrorEntry("api", origin, "127.0.0.1:0"), origin))
	warming := []string{"Cache-Control", "max-age=60, " + headers.Warming}
	for i := range enoughReads {
		n.mustAnswer(t, "200 one", fmt.Sprint("GET /", i), warming...)
	}
	exchange(n.Addrs().HTTP, "GET /v1/services/web", warming...)
	for _, c := range n.Coverage() {
		if c.Requests > 0 || n.traffic.Counts(c.Registry) == (traffic.Counts{}) {
			t.Errorf("after the pass: %+v", c)
		}
	}
	for i := range enoughReads {
		n.mustAnswer(t, "200 one", fmt.Sprint("GET /", i))
	}
	awaitMatch(t, "100 % of the", func() string { return fmt.Sprint(n.Coverage()) })
}

func TestACopyThatAPeerHadBeforeCounts(t *testing.T) {
	t.Parallel()
	origin, peer := originOf(t, "one"), testkit.Address(t) // without a TTL, so each member fetches for itself
	member := func(name, listen string) fleetNode {
		return openFleetNode(t, name, openPort+fmt.Sprintf("gossip: {peer_listen: %q, listen: \"127.0.0.1:0\", join: [%q]}\nregistries: [%s]\n",
			listen, peer, mirrorEntry("api", origin, "127.0.0.1:0")))
	}
	first, second := member("first", peer), member("second", "127.0.0.1:0")
	testkit.Until(t, "a cluster", func() bool { return len(second.Members()) == 2 && first.synced() && second.synced() })
	for _, n := range []fleetNode{first, second, first} { // so the first member's last confirmations are too new
		for i := range enoughReads {
			n.willAnswer(t, "200 one", fmt.Sprint("GET /", i))
		}
	}
	awaitMatch(t, "100 % of the", func() string {
		second.forecasts.outdated.Store(true)
		return fmt.Sprint(second.Coverage())
	})
}

func TestTheForecastBehindAHandlerIsThatOfItsFetches(t *testing.T) {
	testkit.WithoutRace(t)
	script := testkit.Files(t, "join.js", `/* edgecache {name: join, kind: handler} */
export default { async fetch(request) {
  const [layout, item] = await Promise.all([fetch("/layout"), fetch("/items" + new URL(request.url).pathname)]);
  return new Response(await item.text(), { status: Math.max(layout.status, item.status) });
} };`)
	n := openFleetNode(t, "n", openPort+fmt.Sprintf("registries: [%s]\nfilters: [{name: h, plugin: %q}]\n", mirrorEntry("api", originOf(t, "one"), "127.0.0.1:0"), script))
	for i := range enoughReads {
		n.mustAnswer(t, "200 one", "GET /product")
		n.mustAnswer(t, "200 one", fmt.Sprint("GET /new-", i))
	}
	awaitMatch(t, ` [45]. % of the .*Cause:first_read [^}]*Example:/new-`, func() string { return fmt.Sprintf("%+v", n.Coverage()) })
	if got := n.traffic.Busiest([]string{"api"}, 1); got.Reads != 2*enoughReads || got.Keys[0].Name != "/product" {
		t.Errorf("the busiest are %+v", got)
	}
	awaitMatch(t, `edgecache_mirror_fetches_total{outcome="miss",registry="api"} `+fmt.Sprint(enoughReads+2), func() string { return n.scrape(t) })
}
