package mcp_test

import (
	"errors"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/apitest"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// TestContract checks answers against docs/openapi.yaml, and that the file
// declares nothing else.
func TestContract(t *testing.T) {
	t.Parallel()
	spec, err := apitest.LoadFace("../../docs/openapi.yaml", "mcp")
	if err != nil {
		t.Fatal(err)
	}
	full := start(t, nil, catalogue(t))
	down := registrytest.NewFake("a")
	down.SetError(errors.New("connection refused"))
	empty := start(t, func(o *cache.Options, _ *http.Options, _ *http.Deps) { o.ReadyAfter = time.Millisecond }, down)
	old := catalogue(t)
	old.Caps.Watch, old.Caps.WatchList = false, false
	stale := start(t, func(o *cache.Options, _ *http.Options, _ *http.Deps) { o.TTL, o.Verify = time.Millisecond, 0 }, old)
	old.SetError(errors.New("connection refused"))
	const alpha = "/v0.1/servers/io.x%2Falpha/versions"
	_, next := full.rows(t, "/v0.1/servers?limit=1")
	for _, row := range []struct {
		node   *node
		target string
		status int
	}{
		{full, "/v0.1/servers?limit=1&search=alpha&version=1.0.0&include_deleted=true", 200}, {full, "/v0.1/servers?cursor=" + next, 200},
		{full, "/v0.1/servers?updated_since=2026-01-01T00:00:00Z", 200}, {full, "/v0.1/servers?cursor=x", 400}, {full, "/v0.1/servers?limit=0", 422},
		{full, alpha + "?include_deleted=true", 200}, {full, alpha + "?include_deleted=x", 422}, {full, "/v0.1/servers/none/versions", 404},
		{full, alpha + "/latest?include_deleted=true", 200}, {full, alpha + "/latest?include_deleted=x", 422}, {full, alpha + "/none", 404},
		{full, "/v0.1/health", 200}, {full, "/v0.1/ping", 200}, {full, "/v0.1/version", 200},
		{stale, "/v0.1/servers", 200}, {stale, alpha, 200}, {stale, alpha + "/latest", 200},
		{empty, "/v0.1/servers", 503}, {empty, alpha, 503}, {empty, alpha + "/latest", 503},
	} {
		r := row.node.get(t, row.target, "Origin: vscode-file://vscode-app")
		if r.status != row.status {
			t.Errorf("%s: %d %s, want %d", row.target, r.status, r.body, row.status)
		}
		generated, _ := spec.WithDefaults("GET", row.target, "")
		if again := row.node.get(t, generated); again.status != row.status {
			t.Errorf("%s, with the declared defaults: %d %s", generated, again.status, again.body)
		}
		for _, err := range spec.Check(apitest.Exchange{Method: "GET", Target: row.target, Status: r.status, Header: r.header, Body: []byte(r.body)}) {
			t.Errorf("%s: %v", row.target, err)
		}
	}
	for _, id := range spec.Unseen() {
		t.Errorf("docs/openapi.yaml declares %q, which no row shows", id)
	}
}

// TestTheOfficialDescriptionHolds checks answers against the official description
// of the API, which scripts/install/mcp-registry takes from the registry's module.
func TestTheOfficialDescriptionHolds(t *testing.T) {
	spec, err := apitest.Load(testkit.Installed(t, "mcp-registry", "openapi.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	n := start(t, nil, catalogue(t))
	for target, schema := range map[string]string{
		"/v0.1/servers?limit=2&include_deleted=true": "ServerList", "/v0.1/servers?search=none": "ServerList",
		"/v0.1/servers/io.x%2Falpha/versions": "ServerList", "/v0.1/servers/io.x%2Falpha/versions/latest": "ServerResponse",
	} {
		r := n.get(t, target)
		for _, err := range spec.Validate(target, map[string]any{"$ref": "#/components/schemas/" + schema}, apitest.DecodeJSON([]byte(r.body))) {
			t.Error(err)
		}
	}
}
