package deploycmd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

func TestATrialPrintsEachCauseOnceAndSaysWhyItComparedNothing(t *testing.T) {
	var out strings.Builder
	err := printTrials(&out, &registry.Rollout{Nodes: []registry.RolloutNode{
		{Name: "a", State: registry.NodeStaged, Trial: &registry.PluginTrial{Differing: 4, Differences: []registry.PluginDifference{
			{Service: "s1", Change: "fails", Running: "one", New: "trap"},
			{Service: "s2", Change: "fails", Running: "two", New: "timeout"},
			{Service: "s3", Change: "fails", Running: "three", New: "trap"},
			{Service: "s4", Change: "fails", Running: "four", New: "trap"},
		}}},
		{Name: "b", State: registry.NodeStaged, Trial: &registry.PluginTrial{Unanswered: true}},
	}})
	want := "is the registry down?\n\ns1 fails on a\n  now: one\n  new: trap\n  likewise: s3, s4\n\ns2 fails on a\n  now: two\n  new: timeout\n\n"
	if err != nil || !strings.HasSuffix(out.String(), want) {
		t.Errorf("%v\n%s", err, &out)
	}
}

func TestTheProgressHasEachSwitchAndFailuresThatRemain(t *testing.T) {
	var out strings.Builder
	p := rolloutProgress{to: &out, told: map[string]string{}}
	p.print(&registry.Rollout{Nodes: []registry.RolloutNode{{Name: "a", State: registry.NodeSwitched, New: "v2"}}})
	p.print(&registry.Rollout{Nodes: []registry.RolloutNode{
		{Name: "a", State: registry.NodeConfirmed, New: "v2"},
		{Name: "b", State: registry.NodeConfirmed, New: "v2", Warning: "2 of 12"},
		{Name: "c", State: registry.NodeConfirmed, New: "v2", Calls: 2, Failed: 2, Warning: "2 of 2", Outage: true},
	}})
	if want := "a switched to v2\nb switched to v2\nc switched to v2\na confirmed; 0 of 0 calls failed\nb confirmed, but it fails more than before: 2 of 12\n" +
		"c confirmed; 2 of 2 calls failed, but no former version does better; edgecache status on that node says why\n"; out.String() != want {
		t.Error(out.String())
	}
}

func TestAMemberThatIsAwayHasARowUnderEachPlugin(t *testing.T) {
	var out strings.Builder
	err := printByPlugin(&out, []registry.PluginVersion{{Node: "a", Plugin: "p"}, {Node: "a", Plugin: "q"}, {Node: "b", Error: "no connection"}})
	for _, plugin := range []string{"p", "q"} {
		if err != nil || !strings.Contains(strings.Join(strings.Fields(out.String()), " "), plugin+" b unknown - - no connection") {
			t.Errorf("%v\n%s", err, &out)
		}
	}
}

func TestTheEndNamesEachVersionThatRuns(t *testing.T) {
	r := &registry.Rollout{Nodes: []registry.RolloutNode{{Name: "away"}, {Name: "a", New: "v1"}, {Name: "b", New: "v1"}}}
	if got := newVersions(r); got != "v1" {
		t.Error(got)
	}
	r.Nodes = append(r.Nodes, registry.RolloutNode{Name: "c", New: "v2"})
	if got := newVersions(r); got != "v1 on a, b; v2 on c" {
		t.Error(got)
	}
}

func TestALossBelowTheLimitEndsTheTrials(t *testing.T) {
	trial := &registry.PluginTrial{Differing: 2, Warnings: []string{"it loses 2 of 10"}, Notices: []string{"read all pages"}, Differences: []registry.PluginDifference{
		{Service: "s1", Change: "vanishes", Running: "one", New: "s1 has no port"},
		{Service: "s2", Change: "vanishes", Running: "two", New: "s2 has no port"},
	}}
	nodes := []registry.RolloutNode{{Name: "a", State: registry.NodeStaged, Trial: trial}, {Name: "b", State: registry.NodeStaged, Trial: trial}, {Name: "c"}}
	const both = "\n\ns1 is lost to clients on a, b\n  now: one\n  new: s1 has no port\n  likewise: s2\n\nnotice: read all pages (on a, b)\n"
	for state, want := range map[string]string{registry.RolloutTried: both + "warning: it loses 2 of 10 (on a, b)\n", registry.RolloutRefused: both} {
		var out strings.Builder
		if err := printTrials(&out, &registry.Rollout{State: state, Nodes: nodes}); err != nil || !strings.HasSuffix(out.String(), want) {
			t.Errorf("%s: %v\n%s", state, err, &out)
		}
	}
}

func TestATrialPrintsAFewChangedAnswersAndEachLoss(t *testing.T) {
	changed := &registry.PluginTrial{}
	for i := range 20 {
		id := fmt.Sprint("10.0.0.", i)
		changed.Differences = append(changed.Differences, registry.PluginDifference{Service: fmt.Sprint("s", i), Change: "differs", Running: id + " has tags []", New: id + " has tags [eu]"})
	}
	lost := &registry.PluginTrial{Differences: []registry.PluginDifference{{Service: "web", Change: "vanishes", Running: "one", New: "not found"}}}
	var out strings.Builder
	printDifferences(&out, &registry.Rollout{Nodes: []registry.RolloutNode{{Name: "a", Trial: changed}, {Name: "b", Trial: changed}, {Name: "c", Trial: lost}}})
	if got := out.String(); strings.Count(got, " differs on a, b\n") != 5 || !strings.Contains(got, "web is lost") || !strings.Contains(got, "\nand 15 more changed answers;") {
		t.Error(got)
	}
}

func TestTheTableOfAReloadSaysThatItsHashesAreSalted(t *testing.T) {
	var out strings.Builder
	printFiles(&out, &registry.Rollout{Nodes: []registry.RolloutNode{{Name: "a", Running: "configuration 01020304"}}})
	if !strings.Contains(out.String(), "compare them only within this table") {
		t.Error(&out)
	}
}
