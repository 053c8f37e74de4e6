package node

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAMemberAndALeafForecastTheirOwnReads(t *testing.T) {
	t.Parallel()
	origin := originOf(t, "one")
	ca, token := testkit.NewAuthority(t, "fleet"), filepath.Join(t.TempDir(), "token")
	cert := ca.Issue(t, "node")
	testkit.WriteFile(t, token, "the-token-of-leaves")
	hub := openFleetNode(t, "hub", fmt.Sprintf(`http: {listen: "127.0.0.1:0", drain: 0s, tokens: [{name: leaves, sha256: %x, scopes: [read]}]}
gossip: {peer_listen: %q, tls: {cert: %s, key: %s, ca: %s}}
registries: [{name: api, type: http, address: %q, listen: "127.0.0.1:0", rules: [{path: /passed, pass: true}]}]
`, sha256.Sum256([]byte("the-token-of-leaves")), testkit.Address(t), cert.CertFile, cert.KeyFile, ca.CertFile, origin))
	if strings.Contains(hub.scrape(t), "edgecache_registry_coverage_ratio") {
		t.Error("there is a figure without reads")
	}
	leaf := openFleetNode(t, "shop", fmt.Sprintf(`http: {listen: "127.0.0.1:0", drain: 0s}
parent: {address: [%q], token_file: %s, ca: %s}
mirrors: [{name: api, listen: "127.0.0.1:0", address: %q}]
`, hub.Addrs().Peer, token, ca.CertFile, origin))
	testkit.Until(t, "a synced leaf", func() bool { return leaf.Status().Ready && leaf.synced() })

	for _, n := range []fleetNode{hub, leaf} {
		// A leaf may fail its first reads, so the exact share is open.
		awaitMatch(t, `edgecache_registry_coverage_ratio{registry="api"} 0\.`, func() string {
			n.willAnswer(t, "200 one", "GET /a")
			n.willAnswer(t, "200 one", "GET /passed?q=hush")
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
	n.willAnswer(t, "200 one", "GET /a")
	awaitMatch(t, "100 % of the last", shown)
	if strings.Contains(shown(), "Cause:rule ") {
		t.Errorf("after the cure: %s", shown())
	}

	n.reloadWith(t, fmt.Sprintf(config, origin, "ttl: 1h, stale_if_error: 240h"))
	awaitMatch(t, "100 % of the last hour's reads would be answered, for 10 more days", shown)
}

func TestAReadThatNoCopyFitsCountsAsFailing(t *testing.T) {
	t.Parallel()
	for header, want := range map[string]string{
		`If-Match: "other"`: "50 % of the last.*Cause:request ",
		"If-Unmodified-Since: Sat, 01 Jan 2000 00:00:00 GMT": "50 % of the last.*Cause:request ",
		"Range: items=0-1":     "50 % of the last.*Cause:request ",
		"If-Match: *":          "100 % of the last",
		"Range: bytes=0-0,2-2": "100 % of the last",
	} {
		n := openFleetNode(t, "alone", openPort+fmt.Sprintf(
			`registries: [{name: api, type: http, address: %q, listen: "127.0.0.1:0", rules: [{path: /a, ttl: 1h}]}]`, originOf(t, "one")))
		n.mustAnswer(t, "200 one", "GET /a")
		name, value, _ := strings.Cut(header, ": ")
		n.mustAnswer(t, "200 one", "GET /a", name, value)
		awaitMatch(t, want, func() string { return fmt.Sprintf("%s: %+v", header, n.Coverage()) })
	}
}

func TestACostlyForecastIsReusedOnlyUntilAReload(t *testing.T) {
	t.Parallel()
	config := openPort + `registries: [{name: api, type: http, address: %q, listen: "127.0.0.1:0", rules: [{path: /a, ttl: 1h, stale_if_error: %s}]}]`
	origin := originOf(t, "one")
	n := openFleetNode(t, "alone", fmt.Sprintf(config, origin, "240h"))
	shown := func() string { return fmt.Sprintf("%+v", n.Coverage()) }
	n.mustAnswer(t, "200 one", "GET /a")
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
