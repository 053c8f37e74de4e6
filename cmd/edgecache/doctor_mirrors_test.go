package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/doctor"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/config"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/node"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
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
	for range fewReads {
		if status, body := s.request("GET", "http://127.0.0.1:"+ports["OTHER"]+"/a"); status != 200 || body != "hello" {
			t.Fatalf("%d %s", status, body)
		}
	}
	_, found := diagnose(t, config)
	expectFinding(t, found, "registries", true, "gone: ", "correct registries.gone.address")
	expectFinding(t, found, "mirrors", false, "api: 20 of 20 reads went past the cache", "name the headers in Vary")

	_, status, _ := command(t, s.base, "status")
	_, metrics := s.request("GET", s.base+"/metrics")
	for _, want := range []string{"127.0.0.1:" + ports["OTHER"], "vary 20", `edgecache_registry_calls_total{registry="api"} 20`,
		`edgecache_mirror_requests_total{outcome="pass",registry="api"} 20`, `edgecache_mirror_passed_total{reason="vary",registry="api"} 20`} {
		if !strings.Contains(status+metrics, want) {
			t.Errorf("neither the metrics nor the status have %q:\n%s", want, status)
		}
	}
}

func TestDoctorCallsACredentialWrongOnlyIfTheRunningNodeDoes(t *testing.T) {
	origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) }))
	defer origin.Close()
	tokens := "http: {tokens: [{name: app, sha256: " + strings.Repeat("00", 32) + ", scopes: [read]}], "
	file, _ := withPorts(t, strings.Replace(portsFile, "http: {", tokens, 1)+
		`registries: [{name: api, type: http, address: "`+origin.URL+`", listen: "127.0.0.1:0", headers: {X-Api-Key: a-key-of-the-node}}]`)
	for told, wrong := range map[string]bool{"": false, "registry api: the origin refuses this node's credential with status 401": true} {
		var notes doctor.Notes
		p := newPatient(new(doctor.Notes), node.Options{Source: config.Source{File: file}})
		p.running = &nodeState{NodeStatus: registry.NodeStatus{Degraded: []string{told}}}
		p.lookAtRegistries(t.Context(), &notes)
		p.close()
		if found := notes.Report().Findings; len(found) != 1 || found[0].Wrong != wrong || !strings.Contains(found[0].What, "401") {
			t.Errorf("the node says %q: %+v, want wrong: %t", told, found, wrong)
		}
	}
}

func TestEachDoctorGivesTheRemedyForARefusedCredential(t *testing.T) {
	origin := httptest.NewServer(http.NotFoundHandler())
	defer origin.Close()
	expect := func(notes *doctor.Notes, wrong bool, mend string) {
		t.Helper()
		if found := notes.Report().Findings; len(found) != 1 || found[0].Wrong != wrong || !strings.HasPrefix(found[0].Mend, mend) {
			t.Errorf("%+v, want %q, wrong: %t", found, mend, wrong)
		}
	}
	examine := func(text string, refusal error) *doctor.Notes {
		file, _ := withPorts(t, portsFile+text)
		p, notes := newPatient(new(doctor.Notes), node.Options{Source: config.Source{File: file}}), new(doctor.Notes)
		defer p.close()
		p.running = &nodeState{NodeStatus: registry.NodeStatus{Degraded: []string{"registry api: " + refusal.Error()}}}
		if p.cfg.IsLeaf() {
			p.running.Parent = &registry.ParentStatus{Connected: true}
		}
		p.lookAtRegistries(t.Context(), notes)
		return notes
	}
	const leaf, onMembers = `parent: {address: ["127.0.0.1:PEER"]}`, "on the members, correct the mirror's `token_file`"
	expect(examine(`registries: [{name: api, type: http, address: "`+origin.URL+`", listen: "127.0.0.1:0"}]`, mirror.ErrRefused), true, "correct the mirror's `token_file`")
	expect(examine(leaf, mirror.ErrMembersRefused), true, onMembers)
	expect(examine(leaf, mirror.ErrRefused), true, "correct the `token_file` of the mirror on the leaf")

	notes := new(doctor.Notes)
	noteLeaves(notes, &registry.Fleet{Leaves: []registry.LeafStatus{{Name: "a", Problems: []string{"registry api: " + mirror.ErrMembersRefused.Error()}}}}, "")
	expect(notes, false, onMembers)
}

func TestDoctorNamesOldMembersAndNoPassesThatRulesAskFor(t *testing.T) {
	ruled := registry.MirrorStatus{Name: "api", Requests: map[string]uint64{"pass": 100}, Passed: map[string]uint64{"rule": 90, "size": 10}}
	p := &patient{
		running: &nodeState{NodeStatus: registry.NodeStatus{Node: "self", Mirrors: []registry.MirrorStatus{ruled}}},
		members: []registry.MemberStatus{{Name: "self", State: "alive"}, {Name: "new", State: "alive", Duties: &registry.MemberDuties{}},
			{Name: "dead", State: "failed"}, {Name: "old", State: "alive", Version: "08b8249"}},
	}
	var notes doctor.Notes
	p.lookAtMirrors(t.Context(), nil, &notes)
	if found := notes.Report().Findings; len(found) != 1 || !strings.HasPrefix(found[0].What, "member old (0.2) is too old") {
		t.Errorf("%+v", found)
	}
}

func TestDoctorAsksWhereALeafSendsWhatPasses(t *testing.T) {
	dead := deadURL(t)
	config, _ := withPorts(t, portsFile+`parent: {address: ["`+strings.TrimPrefix(dead, "http://")+`"], insecure: true}
mirrors: [{name: api, listen: "127.0.0.1:0", address: "`+dead+`"}]
`)
	_, found := diagnose(t, config)
	expectFinding(t, found, "registries", true, "api: writes and requests that pass would fail", "mirrors.api.address")
}

func TestDoctorAdvisesCopiesForCredentialsOnlyIfTheyComeAgain(t *testing.T) {
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "hello") }))
	for tokens, want := range map[int]string{1: "set `credentials: separate`", fewReads: "no credential has been seen to come again"} {
		config, ports := withPorts(t, portsFile+`registries: [{name: api, type: http, address: "`+origin.URL+`", listen: "127.0.0.1:OTHER"}]`)
		startServe(t, "--config", config)
		for i := range fewReads {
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
		expectFinding(t, found, "mirrors", false, "api: 20 of 20 reads went past the cache", want)
	}
}
