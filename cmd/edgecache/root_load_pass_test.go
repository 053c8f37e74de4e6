package main

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/load"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAnInterruptedCheckDoesNotPass(t *testing.T) {
	for flag, want := range map[string]int{"--once": cli.ExitMissed, "--fail=failed>100%": cli.ExitMissed, "--for=1h": cli.ExitDone} {
		ctx, interrupt := context.WithCancel(t.Context())
		s := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { interrupt() }))
		var out, errs strings.Builder
		args := []string{"load", s.URL, "--requests", loadFile(t, strings.Repeat("/a\n", 1000)), "-q", "10", "-c", "1", flag, "--address", newLoadedServer(t).URL}
		if code := run(ctx, args, &out, &errs); code != want {
			t.Errorf("load %s = %d %s", flag, code, &errs)
		}
		s.Close()
	}
}

func TestAPassSaysWhatItHasLeftInTheCache(t *testing.T) {
	s, unrelated := newLoadedServer(t), newLoadedServer(t)
	paths, log := loadFile(t, "/a\n/b\n/absent\n"), loadFile(t, strings.Replace(loggedRequest(0, "GET /a", 200), ":00 +", ":59 +", 1)+loggedRequest(1, "GET /a", 200))
	for _, tc := range []struct {
		node, want, not string
		args            []string
	}{
		{s.URL, "not stored: 0 of 3 responses stored with status 404: 1 response", "failed", []string{"--requests", paths}},
		{s.URL, "not stored: 3 of 3 responses 2 credentials: the request has", "unknown", []string{"--requests", paths, "-u", "a:b"}},
		{s.URL, "measured at the log's own pace", "about", []string{"--requests", log, "--speed", "1"}},
		{s.URL, "0 % without 2 hits that bypassed", "at most 100", []string{"--requests", loadFile(t, strings.Repeat("level=INFO msg=request method=GET path=/a status=200 outcome=pass\n", 2))}},
		{s.URL, "hit ratio: 0 %", "unknown", []string{"--requests", loadFile(t, "/absent/new")}},
		{s.URL, "the same time", "out of order", []string{"--requests", loadFile(t, loggedRequest(0, "GET /a", 200))}},
		{s.URL, "A warming pass counts as no read", "pass failed", []string{"--requests", paths}},
		{s.URL, "To warm from a log, add -H", "counts as no read", []string{"--requests", log}},
		{s.URL, "A warming pass counts as no read", "real traffic", []string{"--requests", log, "-H", "Cache-Control: edgecache-warm"}},
		{s.URL, "shop:", "A list has", []string{"--requests", log}},
		{s.URL, "shop:", "unknown", []string{"--requests", loadFile(t, "/absent")}},
		{unrelated.URL, "got this pass", "shop:", []string{"--requests", paths}},
	} {
		_, out, errs := command(t, tc.node, append([]string{"load", s.URL, "--once", "--timeout", testkit.Patience.String()}, tc.args...)...)
		if all := strings.Join(strings.Fields(out+errs), " "); !strings.Contains(all, tc.want) || strings.Contains(all, tc.not) {
			t.Errorf("load %q, want %q and no %q:\n%s%s", tc.args, tc.want, tc.not, out, errs)
		}
	}
}

func TestAStoredRedirectIsNoFailure(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status, _ := strconv.Atoi(r.URL.Path[1:])
		w.Header().Set("Cache-Status", r.Header.Get("Says"))
		w.WriteHeader(cmp.Or(status, 404))
	}))
	defer s.Close()
	const stored, hit, bypass = "edgecache; fwd=miss; stored", "edgecache; hit; ttl=9", "edgecache; fwd=miss; detail=status"
	for _, tc := range []struct {
		list, says string
		want       int
	}{
		{"/300\n/301\n/302\n/307\n/308\n/404\n/410", stored, cli.ExitDone},
		{"/301\n/404", hit, cli.ExitDone},
		{"/301", "edgecache; fwd=stale; fwd-status=304", cli.ExitDone},
		{loggedRequest(0, "GET /301", 200), hit, cli.ExitDone},
		{loggedRequest(0, "GET /404", 200), hit, cli.ExitMissed},
		{"/302", bypass, cli.ExitMissed},
		{"/302", "edgecache; fwd=stale; fwd-status=302", cli.ExitMissed},
		{"/301", "", cli.ExitMissed},
		{"/401", stored, cli.ExitMissed},
	} {
		code, _, errs := command(t, s.URL, "load", s.URL, "--once", "--requests", loadFile(t, tc.list), "-H", "Says: "+tc.says, "--fail", "failed>0", "--timeout", testkit.Patience.String())
		if code != tc.want {
			t.Errorf("%+v: %d %s", tc, code, errs)
		}
	}
}

func TestALoadTestThatOnlyFailsGetsAHint(t *testing.T) {
	t.Setenv("EDGECACHE_TOKEN", "of-the-node")
	refuse := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) })
	plain, secure := httptest.NewServer(refuse), httptest.NewTLSServer(refuse)
	defer plain.Close()
	defer secure.Close()
	hangsUp := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer hangsUp.Close()
	for url, want := range map[string]string{
		plain.URL: "token is never sent", secure.URL: "--ca", hangsUp.URL: "count at least --timeout for 1 request that failed",
		"http://" + secure.Listener.Addr().String(): "try https://",
		"https://" + plain.Listener.Addr().String(): "begin its address with http://",
	} {
		if _, out, errs := command(t, plain.URL, "load", url, "--once", "-c", "1", "--timeout", testkit.Patience.String()); !strings.Contains(out+errs, want) {
			t.Errorf("load %s, without %q:\n%s%s", url, want, out, errs)
		}
	}
}

func TestAWatchOfAnUnavailableNameFailsALoadTest(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, "event: unavailable\ndata: {}\n\nevent: synced\ndata: {}\n\n")
	}))
	defer node.Close()
	code, _, errs := command(t, node.URL, "load", "--from", loadFile(t, "web"), "--mix", "watch=1", "-q", "10", "-z", "100ms", "--fail", "stale>0", "--timeout", testkit.Patience.String())
	if code != cli.ExitMissed || !strings.Contains(errs, "1 of 1 requests failed") {
		t.Errorf("load = %d %s", code, errs)
	}
}

func TestValuesInAPathAreHidden(t *testing.T) {
	for path, want := range map[string]string{
		"/token=abc/x": "/token=***/x", "/cb%3Ftoken%3Dabc": "/cb%3F***", "/x/eyJhbGc.eyJzdWI.c2ln": "/x/***", "/id={name}": "/id={name}",
	} {
		if got := load.ShownURL("http://a.test" + path); got != "http://a.test"+want {
			t.Errorf("%s is shown as %s", path, got)
		}
	}
}

func TestALoadTestThatGetsOnlyErrorsFailsWithTheReason(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) }))
	defer s.Close()
	for flag, want := range map[string]string{"--once": "all requests of the pass failed", "--fail=stale>0": "requests failed: status 502"} {
		code, _, errs := command(t, s.URL, "load", s.URL, "--once", flag, "--timeout", testkit.Patience.String())
		if code != cli.ExitMissed || !strings.Contains(errs, want) || !strings.Contains(errs, "`edgecache status`") {
			t.Errorf("load %s = %d %s", flag, code, errs)
		}
	}
}

// A mirror on the loopback refuses other public names. A log of only one such host is still replayed.
func TestAReplayKeepsTheHostsThatAMirrorKnows(t *testing.T) {
	t.Chdir(t.TempDir())
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Cache-Control", "max-age=3600") }))
	testkit.WriteFile(t, "edgecache.yaml", twoPorts+`
registries:
  - {name: sites, type: http, address: "`+origin.URL+`", listen: "127.0.0.1:0", preserve_host: true, server_names: [a.example.com, b.example.com]}
`)
	s := startServe(t, "--config", "edgecache.yaml")
	mirror := regexp.MustCompile(`msg=mirror registry=sites url=(\S+)`).FindStringSubmatch(s.log.String())[1]
	for i, tc := range []struct {
		hosts string
		code  int
		want  string
	}{
		{"a b", cli.ExitDone, "hit ratio: 0 % of 2 reads"},
		{"other other", cli.ExitDone, "hit ratio: 50 % of 2 reads"},
		{"a other", cli.ExitMissed, "add those to the mirror's server_names"},
	} {
		var log string
		for host := range strings.FieldsSeq(tc.hosts) {
			log += host + ".example.com:443 " + loggedRequest(0, "GET /"+strconv.Itoa(i), 200)
		}
		code, out, errs := command(t, s.base, "load", mirror, "--requests", loadFile(t, log), "-c", "1", "--fail", "failed>0", "--timeout", testkit.Patience.String())
		if code != tc.code || !strings.Contains(out+errs, tc.want) {
			t.Errorf("hosts %s = %d, want %d and %q:\n%s%s", tc.hosts, code, tc.code, tc.want, out, errs)
		}
	}
}

func TestWhatAPassCallsStoredIsServedInAnOutage(t *testing.T) {
	t.Chdir(t.TempDir())
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/ticket" {
			w.Header().Set("Cache-Control", "no-cache")
		} else {
			http.NotFound(w, r)
		}
	}))
	testkit.WriteFile(t, "edgecache.yaml", twoPorts+strings.ReplaceAll(`
registries:
  - {name: api, type: http, address: ORIGIN, listen: "127.0.0.1:0"}
  - {name: site, type: http, address: ORIGIN, listen: "127.0.0.1:0", profile: site, server_names: [a.test], rules: [{path: /ruled, status_ttl: {404: 1m}}]}
`, "ORIGIN", strconv.Quote(origin.URL)))
	s := startServe(t, "--config", "edgecache.yaml")
	pass := func(name, log string) (int, string) {
		mirror := regexp.MustCompile(`msg=mirror registry=` + name + ` url=(\S+)`).FindStringSubmatch(s.log.String())[1]
		code, out, errs := command(t, s.base, "load", mirror, "--requests", loadFile(t, log), "--fail", "failed>0", "--timeout", testkit.Patience.String())
		return code, strings.Join(strings.Fields(out+errs), " ")
	}
	const stored = "not stored: 0 of 1 response stored with status 404"
	rows := []struct{ mirror, log, want string }{
		{"api", loggedRequest(0, "GET /absent", 404), stored},
		{"api", loggedRequest(0, "GET /ticket", 200), "not stored: 1 of 1 response 1 ticket: "},
		{"site", "a.test:80 " + loggedRequest(0, "GET /absent", 404), "not stored: 1 of 1 response 1 unshared: "},
		{"site", "a.test:443 " + loggedRequest(0, "GET /ruled", 404), stored},
		{"site", "a.test:80 " + loggedRequest(0, "GET /ruled", 404), stored},
	}
	for _, row := range rows {
		if code, out := pass(row.mirror, row.log); code != cli.ExitDone || !strings.Contains(out, row.want) || row.want != stored && strings.Contains(out, "stored with") {
			t.Errorf("%+v: %d %s", row, code, out)
		}
	}
	origin.Close()
	for _, row := range rows {
		asClients := strings.NewReplacer(":443 ", " ", ":80 ", " ").Replace(row.log)
		if code, out := pass(row.mirror, asClients); (code == cli.ExitDone) != (row.want == stored) {
			t.Errorf("in the outage, %+v: %d %s", row, code, out)
		}
	}
}
