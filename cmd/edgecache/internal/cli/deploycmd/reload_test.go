package deploycmd

import (
	"errors"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/registry"
)

func TestAReloadNamesWhoHadNoChangeAndFailsIfItLeavesMembersOut(t *testing.T) {
	var out strings.Builder
	err := endReload(&cli.Globals{Stdout: &out, Stderr: &out}, &registry.Rollout{Nodes: []registry.RolloutNode{
		{Name: "a", State: registry.NodeConfirmed, New: "2", Changes: "cache"},
		{Name: "b", State: registry.NodeConfirmed, New: "2"},
		{Name: "c", State: registry.NodeConfirmed, New: "1"},
		{Name: "d", State: registry.NodeAway},
	}}, false)
	if exit, ok := errors.AsType[*cli.ExitError](err); !ok || exit.Code != cli.ExitUnconfirmed || !strings.HasPrefix(err.Error(), "not confirmed by d:") {
		t.Errorf("the error is %v", err)
	}
	if got := out.String(); !strings.Contains(got, "has not changed on c,") || !strings.HasSuffix(got, "reloaded on 3 members\n") {
		t.Error(got)
	}
}

func TestAnUndoneReloadSaysWhatAMemberKeeps(t *testing.T) {
	var out strings.Builder
	progress := rolloutProgress{to: &out, told: map[string]string{}}
	progress.print(&registry.Rollout{Plugin: registry.ConfigRollout, State: registry.RolloutUndone, Nodes: []registry.RolloutNode{
		{Name: "a", State: registry.NodeReturned, Kept: "http.tokens"},
		{Name: "b", State: registry.NodeSwitched, Error: "it cannot go back"},
	}})
	if got := out.String(); !strings.HasPrefix(got, "a keeps the new http.tokens,") || !strings.HasSuffix(got, "\nb: it cannot go back\n") {
		t.Error(got)
	}
}

func TestUndoDoesNotCallUndoneWhatMembersKeep(t *testing.T) {
	var out strings.Builder
	err := endReload(&cli.Globals{Stdout: &out, Stderr: &out}, &registry.Rollout{Nodes: []registry.RolloutNode{
		{Name: "a", State: registry.NodeConfirmed, Kept: "registry api, http.tokens"},
		{Name: "b", State: registry.NodeConfirmed, Kept: "registry api"},
	}}, true)
	if got := out.String(); err != nil || !strings.HasPrefix(got, "the last reload is not undone for http.tokens, registry api;") {
		t.Error(got, err)
	}
}

func TestAQuickReloadStillNamesWhoHasSwitchedAndWhoseFileHasWarnings(t *testing.T) {
	var out strings.Builder
	progress := rolloutProgress{to: &out, told: map[string]string{}}
	progress.print(&registry.Rollout{Plugin: registry.ConfigRollout, State: registry.RolloutDone, Nodes: []registry.RolloutNode{
		{Name: "a", State: registry.NodeConfirmed, Running: "1", New: "2", Changes: "cache"},
		{Name: "b", State: registry.NodeConfirmed, Running: "2", New: "2", FileWarnings: 1, EntryLosses: "mirror x: lost\nmirror y: stale"},
	}})
	const want = "\n\nwarning: the file of b has 1 warning; run edgecache check there\nwarning: b: mirror x: lost\nwarning: b: mirror y: stale\na switched to 2\na confirmed\nb confirmed\n"
	if got := out.String(); !strings.HasSuffix(got, want) {
		t.Error(got)
	}
}

func TestARefusedReloadNamesTheAccessThatHasEnded(t *testing.T) {
	r := &registry.Rollout{State: registry.RolloutRefused, Nodes: []registry.RolloutNode{{Name: "a"}, {Name: "b"}, {Name: "c"}}}
	if got := withdrawals(r); got != "" {
		t.Errorf("without a removed token: %s", got)
	}
	r.Nodes[0].Kept, r.Nodes[2].Kept = "http.tokens, admin.tokens", "http.tokens"
	if got := withdrawals(r); !strings.HasSuffix(got, "in admin.tokens and http.tokens has ended all the same on a, c") {
		t.Error(got)
	}
}

func TestAReloadNamesEachDeployedPluginOnce(t *testing.T) {
	var out strings.Builder
	printOverrides(&out, []registry.PluginVersion{{Node: "a", Plugin: "apps", From: "file"}, {Node: "a", Plugin: "hide", From: "deploy"}, {Node: "b", Plugin: "hide", From: "deploy"}})
	if got := out.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "version of hide overrides") {
		t.Error(got)
	}
}
