package link

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

func TestTheLongestPageFitsIntoAFrame(t *testing.T) {
	long := strings.Repeat(`"`, 2000)
	from := page{Totals: registry.FleetTotals{Leaves: 1 << 30}}
	for range 2 * registry.MostFleetRows {
		from.Missing = append(from.Missing, long)
		from.Leaves = append(from.Leaves, registry.LeafStatus{
			ID: long, Name: long, Parent: long, Address: long, Token: long, Zone: long, Version: long, Problems: []string{long[:200], long[:pageProblems/registry.MostFleetRows-200]},
			ConnectedMS: 1 << 60, RoundTripMS: 1.2345678901234567e-300, DelayMS: 1.2345678901234567e-300, Below: &registry.FleetTotals{Leaves: 1 << 30, Synced: 1 << 30, Problems: 1 << 30},
		})
	}
	for i := range 2 * mostGroups {
		plugin := registry.LeafPlugin{Plugin: long, Runs: long, From: long, Sequence: 1<<63 + uint64(i), State: long, Error: long}
		from.Totals.Plugins = append(from.Totals.Plugins, registry.LeafPluginGroup{LeafPlugin: plugin, Leaves: 1 << 30, Names: []string{long, "a" + long, "b" + long, long}})
	}
	var p page
	q := &registry.FleetQuery{Limit: registry.MostFleetRows}
	p.merge(q, &from, 1)
	p.trim(q)
	if size := len(withJSON(make([]byte, 9), p)); size > MaxFrameUp || len(p.Leaves) != q.Limit {
		t.Errorf("%d leaves in %d bytes", len(p.Leaves), size)
	}
}

func TestTheLongestReportIsHeard(t *testing.T) {
	long := strings.Repeat(`"`, 2000)
	plugins := slices.Repeat([]registry.LeafPlugin{{Plugin: long, Runs: long, From: long, Sequence: 1 << 63, State: long, Error: long}}, 2*mostPlugins)
	r := Report{Problems: []string{long}, Plugins: plugins, Faults: longestFaults()}
	r.clean()
	if size := len(withJSON(nil, r)); size > maxReport {
		t.Errorf("%d bytes", size)
	}
}

func longestFaults() []registry.Fault {
	long := strings.Repeat(`"`, 2000)
	f := registry.Fault{Kind: registry.FaultKind(long), Subject: long, Cause: registry.FaultCause(long),
		Text: long[:problemBytes/mostProblems], Remedy: long[:remedyBytes/mostProblems]}
	return slices.Repeat([]registry.Fault{f}, 2*mostProblems)
}

func TestAPageEndsBeforeItsFaultsOutgrowAFrame(t *testing.T) {
	from := page{Leaves: slices.Repeat([]registry.LeafStatus{{Faults: longestFaults()}}, registry.MostFleetRows)}
	var p page
	q := &registry.FleetQuery{Limit: registry.MostFleetRows}
	p.merge(q, &from, 1)
	p.trim(q)
	if size := len(withJSON(nil, p)); size > 2*pageProblems || !p.More {
		t.Errorf("%d leaves in %d bytes", len(p.Leaves), size)
	}
}

func TestLeavesThatAllDifferAreStillCounted(t *testing.T) {
	var p page
	for i := range 200 {
		p.group(registry.LeafPluginGroup{LeafPlugin: registry.LeafPlugin{Plugin: "p", State: registry.LeafRefuses, Error: fmt.Sprint(i)}, Leaves: 1, Names: []string{fmt.Sprint(i)}})
	}
	if p.sortPlugins(); len(p.Totals.Plugins) != 25 || fmt.Sprint(p.Totals.Plugins[0]) != "{{p other  0 refuses } 176 [100 101 102]}" {
		t.Errorf("%v", p.Totals.Plugins)
	}
}

func FuzzWhatTheOtherEndSays(f *testing.F) {
	f.Add([]byte(`{"totals":{"leaves":-1,"versions":{"\u001b":2}},"leaves":[{"name":"a\n","depth":-9,"below":{"synced":7}}],"missing":["\u001b"]}`))
	f.Add([]byte("\x00\x00\x00\x22" + `{"rights":{"reads":["a/b\nc",""]}}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		var from, p page
		if json.Unmarshal(data, &from) == nil {
			p.merge(&registry.FleetQuery{Limit: 3}, &from, 1)
		}
		if text := withJSON(nil, p); p.Totals.Leaves < p.Totals.Synced || len(p.Leaves) > 3 || bytes.Contains(bytes.ReplaceAll(text, []byte(`\\`), nil), []byte(`\u00`)) {
			t.Errorf("the page is %s", text)
		}
		var w welcome
		if readGreeting(bytes.NewReader(data), maxGreeting, &w) == nil {
			if r, err := w.Rights.parse(); err == nil && len(r.Token) > maxName || len(w.Place.cleaned().Cluster) > mostIDs {
				t.Errorf("the welcome is %+v", w)
			}
		}
	})
}

func TestLeavesOfOneReleaseAreCountedUnderItsNumber(t *testing.T) {
	from := page{
		Totals: registry.FleetTotals{Leaves: 3, Versions: map[string]int{"4cdbddc": 1, "devel-4cdbddcb7b4a": 1, "0.4": 1}},
		Leaves: []registry.LeafStatus{{Version: "4cdbddc"}},
	}
	var p page
	p.merge(&registry.FleetQuery{Limit: 1}, &from, 1)
	if p.Totals.Versions["0.4"] != 3 || p.Leaves[0].Version != "0.4" {
		t.Errorf("%v, %+v", p.Totals.Versions, p.Leaves)
	}
}
