package doctorcmd

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/doctor"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/report"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/config"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/node"
	"github.com/edgecache/edgecache/internal/mirror"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

const nodeSection = "node: {name: edge-1, data_dir: DIR/data}\n"

func TestDoctorCallsACredentialWrongOnlyIfTheRunningNodeDoes(t *testing.T) {
	origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) }))
	defer origin.Close()
	tokens := "http: {tokens: [{name: app, sha256: " + strings.Repeat("00", 32) + ", scopes: [read]}]}\n"
	file := testkit.Files(t, "edgecache.yaml", nodeSection+tokens+
		`registries: [{name: api, type: http, address: "`+origin.URL+`", listen: "127.0.0.1:0", headers: {X-Api-Key: a-key-of-the-node}}]`)
	for told, wrong := range map[string]bool{"": false, "registry api: the origin refuses this node's credential with status 401": true} {
		var notes doctor.Notes
		p := newPatient(new(doctor.Notes), node.Options{Source: config.Source{File: file}})
		p.running = &report.NodeState{NodeStatus: registry.NodeStatus{Degraded: []string{told}}}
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
		file := testkit.Files(t, "edgecache.yaml", nodeSection+text)
		p, notes := newPatient(new(doctor.Notes), node.Options{Source: config.Source{File: file}}), new(doctor.Notes)
		defer p.close()
		p.running = &report.NodeState{NodeStatus: registry.NodeStatus{Degraded: []string{"registry api: " + refusal.Error()}}}
		if p.cfg.IsLeaf() {
			p.running.Parent = &registry.ParentStatus{Connected: true}
		}
		p.lookAtRegistries(t.Context(), notes)
		return notes
	}
	const leaf, onMembers = `parent: {address: ["127.0.0.1:1"]}`, "on the members, correct the mirror's `token_file`"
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
		running: &report.NodeState{NodeStatus: registry.NodeStatus{Node: "self", Mirrors: []registry.MirrorStatus{ruled}}},
		members: []registry.MemberStatus{{Name: "self", State: "alive"}, {Name: "new", State: "alive", Duties: &registry.MemberDuties{}},
			{Name: "dead", State: "failed"}, {Name: "old", State: "alive", Version: "08b8249"}},
	}
	var notes doctor.Notes
	p.lookAtMirrors(t.Context(), nil, &notes)
	if found := notes.Report().Findings; len(found) != 1 || !strings.HasPrefix(found[0].What, "member old (0.2) is too old") {
		t.Errorf("%+v", found)
	}
}
