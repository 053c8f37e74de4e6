package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/doctorcmd"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestOperatorsSeeWhyAMirrorStoresNothing(t *testing.T) {
	t.Parallel()
	origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Vary", "*")
		io.WriteString(w, "hello")
	}))
	defer origin.Close()
	config, ports := withPorts(t, portsFile+`registries:
  - {name: api, type: http, address: "`+origin.URL+`", listen: "127.0.0.1:OTHER"}
  - {name: gone, type: http, address: "`+deadURL(t)+`", listen: "127.0.0.1:0"}
`)
	s := startServe(t, "--config", config)
	for range doctorcmd.FewReads {
		if status, body := s.request("GET", "http://127.0.0.1:"+ports["OTHER"]+"/a"); status != 200 || body != "hello" {
			t.Fatalf("%d %s", status, body)
		}
	}
	_, found := diagnose(t, config)
	expectFinding(t, found, "registries", true, "gone: ", "correct registries.gone.address")
	expectFinding(t, found, "mirrors", false, "api: 20 of 20 reads bypassed the cache", "name the headers in Vary")

	_, status, _ := command(t, s.base, "status")
	_, metrics := s.request("GET", s.base+"/metrics")
	for _, want := range []string{"127.0.0.1:" + ports["OTHER"], "bypassed 20 for vary", `edgecache_registry_calls_total{registry="api"} 20`,
		`edgecache_mirror_requests_total{outcome="pass",registry="api"} 20`, `edgecache_mirror_passed_total{reason="vary",registry="api"} 20`} {
		if !strings.Contains(status+metrics, want) {
			t.Errorf("neither the metrics nor the status have %q:\n%s", want, status)
		}
	}
}

func TestDoctorAsksWhereALeafSendsWhatPasses(t *testing.T) {
	dead := deadURL(t)
	config, _ := withPorts(t, portsFile+`parent: {address: ["`+strings.TrimPrefix(dead, "http://")+`"], insecure: true}
mirrors: [{name: api, listen: "127.0.0.1:0", address: "`+dead+`"}]
`)
	_, found := diagnose(t, config)
	expectFinding(t, found, "registries", true, "api: writes and requests that bypass the cache would fail", "mirrors.api.address")
}

func TestDoctorAdvisesCopiesForCredentialsOnlyIfTheyComeAgain(t *testing.T) {
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "hello") }))
	for tokens, want := range map[int]string{1: "set `credentials: separate`", doctorcmd.FewReads: "no credential has been seen to come again"} {
		config, ports := withPorts(t, portsFile+`registries: [{name: api, type: http, address: "`+origin.URL+`", listen: "127.0.0.1:OTHER"}]`)
		startServe(t, "--config", config)
		for i := range doctorcmd.FewReads {
			req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://127.0.0.1:"+ports["OTHER"]+"/a", nil)
			req.SetBasicAuth("job", strconv.Itoa(i%tokens))
			req.Close = true
			resp, err := http.DefaultClient.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
		}
		_, found := diagnose(t, config)
		expectFinding(t, found, "mirrors", false, "api: 20 of 20 reads bypassed the cache", want)
	}
}
