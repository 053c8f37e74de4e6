package doctorcmd

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/doctor"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/report"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/node"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
)

const nodeSection = "node: {name: edge-1, data_dir: DIR/data}\n"

// refused returns the fault of a node whose mirror api has its credential refused.
func refused(cause fault.Cause, onLeaf bool) []registry.Fault {
	return []registry.Fault{{Kind: fault.RegistryRefuses, Subject: "api", Cause: cause, Remedy: fault.RefusalRemedy(cause, onLeaf),
		Text: "registry api: the origin refuses the credential with status 401"}}
}

func TestDoctorCallsACredentialWrongOnlyIfTheRunningNodeDoes(t *testing.T) {
	origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) }))
	defer origin.Close()
	tokens := "http: {tokens: [{name: app, sha256: " + strings.Repeat("00", 32) + ", scopes: [read]}]}\n"
	file := testkit.Files(t, "edgecache.yaml", nodeSection+tokens+
		`registries: [{name: api, type: http, address: "`+origin.URL+`", listen: "127.0.0.1:0", headers: {X-Api-Key: a-key-of-the-node}}]`)
	for wrong, told := range map[bool][]registry.Fault{false: nil, true: refused(fault.Credential, false)} {
		var notes doctor.Notes
		p := newPatient(new(doctor.Notes), node.Options{Source: config.Source{File: file}})
		p.running = &report.NodeState{NodeStatus: registry.NodeStatus{Faults: told}}
		p.lookAtRegistries(t.Context(), &notes)
		p.close()
		if found := notes.Report().Findings; len(found) != 1 || found[0].Wrong != wrong || !strings.Contains(found[0].What, "401") {
			t.Errorf("the node says %v: %+v, want wrong: %t", told, found, wrong)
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
	examine := func(text string, cause fault.Cause) *doctor.Notes {
		file := testkit.Files(t, "edgecache.yaml", nodeSection+text)
		p, notes := newPatient(new(doctor.Notes), node.Options{Source: config.Source{File: file}}), new(doctor.Notes)
		defer p.close()
		p.running = &report.NodeState{NodeStatus: registry.NodeStatus{Faults: refused(cause, p.cfg.IsLeaf())}}
		if p.cfg.IsLeaf() {
			p.running.Parent = &registry.ParentStatus{Connected: true}
		}
		p.lookAtRegistries(t.Context(), notes)
		return notes
	}
	const leaf, onMembers = `parent: {address: ["127.0.0.1:1"]}`, "on the members, correct the mirror's `token_file`"
	expect(examine(`registries: [{name: api, type: http, address: "`+origin.URL+`", listen: "127.0.0.1:0"}]`, fault.Credential), true, "correct the mirror's `token_file`")
	expect(examine(leaf, fault.MembersCredential), true, onMembers)
	expect(examine(leaf, fault.Credential), true, "correct the `token_file` of the mirror on the leaf")

	notes := new(doctor.Notes)
	noteLeaves(notes, &registry.Fleet{Leaves: []registry.LeafStatus{{Name: "a", Faults: refused(fault.MembersCredential, true)}}}, "")
	expect(notes, false, onMembers)
}

func TestDoctorNamesNoPassesThatRulesAskFor(t *testing.T) {
	ruled := registry.MirrorStatus{Name: "api", Requests: map[string]uint64{"pass": 100}, Passed: map[string]uint64{"rule": 90, "size": 10}}
	p := &patient{
		running: &report.NodeState{NodeStatus: registry.NodeStatus{Node: "self", Mirrors: []registry.MirrorStatus{ruled}}},
	}
	var notes doctor.Notes
	p.lookAtMirrors(t.Context(), nil, &notes)
	if found := notes.Report().Findings; len(found) != 0 {
		t.Errorf("%+v", found)
	}
}
