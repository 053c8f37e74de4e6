package doctorcmd

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/doctor"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/report"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/node"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
)

func TestDoctorCallsASlowPollWrongOnlyIfTheRunningNodeDoes(t *testing.T) {
	testkit.Costly(t) // it compiles the engine for scripts
	testkit.WithoutRace(t)
	slow := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	defer slow.Close()
	script := testkit.Files(t, "slow.js", "/* edgecache {name: slow, kind: adapter} */\nexport const poll = async () => (await fetch('"+slow.URL+"')).json();")
	file := testkit.Files(t, "edgecache.yaml", nodeSection+`registries: [{name: slow, type: wasm, plugin: "`+script+`", allow: ["`+slow.URL+`"], timeout: 100ms}]`)
	p := newPatient(new(doctor.Notes), node.Options{Source: config.Source{File: file}})
	defer p.close()
	for state, want := range map[string]int{"up": 0, "down": 1} {
		var notes doctor.Notes
		p.asked, p.running = make(chan struct{}), &report.NodeState{Registries: []registry.RegistryStatus{{Name: "slow", State: state}}}
		p.lookAtRegistries(t.Context(), &notes)
		if found := notes.Report().Findings; len(found) != want {
			t.Errorf("the node says %s: %+v", state, found)
		}
	}
}
