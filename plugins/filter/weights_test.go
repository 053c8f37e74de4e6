package filter_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// weighing returns the options of a filter that sets what [setting] tells it.
func weighing(t *testing.T, may string) filter.Options {
	o := hostile("weights")
	o.MinKeep = 0
	o.Manifest = testkit.Files(t, "m.yaml", "{name: weights, kind: filter, abi: '1.7', needs: {headers: [set], instance: [priority]}, may: ["+may+"]}")
	return o
}

func setting(verdict uint64, position, weight, priority uint32) *request {
	le := binary.LittleEndian
	return &request{headers: map[string]string{"set": string(le.AppendUint32(le.AppendUint32(le.AppendUint32(le.AppendUint64(nil, verdict), position), weight), priority))}}
}

const passes, mayBeKept = 0, 1 << 8

func keeps(mask uint64) uint64 { return 1 | mask<<32 }

// weighted returns the instances that a filter leaves, each as weight/priority, or its error.
func weighted(f *filter.Filter, r *request, rec *registry.Record, selected ...int32) string {
	sel := registry.Selection{All: selected == nil, Picks: selected}
	if err := f.Filter(r, rec, &sel); err != nil {
		if sel.Reweighted != nil {
			return "weights beside an error"
		}
		return err.Error()
	}
	if sel.Reweighted != nil {
		rec = sel.Reweighted
	}
	var list []string
	for _, at := range picks(rec, &sel) {
		list = append(list, fmt.Sprintf("%d/%d", rec.Instances[at].Weight, rec.Instances[at].Priority))
	}
	return strings.Join(list, " ")
}

func TestAFilterSetsWeightsAndPrioritiesWithItsVerdict(t *testing.T) {
	for _, row := range []struct {
		name, may string
		minKeep   int
		request   *request
		selected  []int32
		want      string
	}{
		{"of all", "reorder", 0, setting(passes, 1, 5, 2), nil, "100/0 5/2 100/0"},
		{"of a selection", "reorder", 0, setting(passes, 0, 5, 2), []int32{2, 0}, "5/2 100/0"},
		{"beside a mask", "drop, reorder", 0, setting(keeps(0b110), 2, 5, 65535), nil, "100/0 5/65535"},
		{"no change needs no permission", "", 0, setting(passes, 1, 100, 0), nil, "100/0 100/0 100/0"},
		{"a weight without permission", "drop", 0, setting(passes, 1, 5, 0), nil, "weights need reorder"},
		{"a priority without permission", "drop", 0, setting(passes, 1, 100, 1), nil, "priorities need reorder"},
		{"no traffic without permission", "reorder", 0, setting(passes, 1, 0, 0), nil, "a weight of 0 needs drop"},
		{"an instance beyond the selection", "reorder", 0, setting(passes, 2, 5, 0), []int32{2, 0}, "of instance 2 of 2"},
		{"a negative position", "reorder", 0, setting(passes, 1<<32-1, 5, 0), nil, "of instance -1 of 3"},
		{"a priority that is too high", "reorder", 0, setting(passes, 0, 5, 65536), nil, "the priority 65536; 0 to 65535 is expected"},
		{"enough take traffic", "drop, reorder", 1, setting(keeps(0b011), 1, 0, 0), nil, "100/0 0/0"},
		{"none takes traffic", "drop, reorder", 1, setting(keeps(0b01), 0, 0, 0), []int32{2, 0}, registry.ErrMinKeep.Error()},
	} {
		o, rec := weighing(t, row.may), sealed(3)
		o.MinKeep = row.minKeep
		f := newFilter(t, o)
		if got := weighted(f, row.request, rec, row.selected...); !strings.Contains(got, row.want) {
			t.Errorf("%s: %s, want %s", row.name, got, row.want)
		}
		if got := weighted(f, &request{}, rec); got != "100/0 100/0 100/0" {
			t.Errorf("%s: the next request gets %s", row.name, got)
		}
	}
}

func TestAKeptVerdictHasItsWeights(t *testing.T) {
	o, rec := weighing(t, "reorder"), sealed(2)
	o.Pool = 1
	f := newFilter(t, o)
	for range 10 {
		for weight := range uint32(2) {
			if got, want := weighted(f, setting(mayBeKept, 0, weight+1, 0), rec), fmt.Sprint(weight+1, "/0 100/0"); got != want {
				t.Fatalf("%s, want %s", got, want)
			}
		}
	}
	for range 2 {
		weighted(f, setting(mayBeKept, 0, 7, 0), rec)
	}
	before := f.Status().Memoized
	weighted(f, setting(passes, 1, 9, 0), rec)
	if got := weighted(f, setting(mayBeKept, 0, 7, 0), rec); got != "7/0 100/0" || f.Status().Memoized != before+1 {
		t.Errorf("%s, from the memo: %t", got, f.Status().Memoized > before)
	}
}

func TestAFilterReadsWeightsAndPrioritiesThatAnotherHasSet(t *testing.T) {
	o := weighing(t, "reorder")
	o.OnFailure = "open"
	f, rec := newFilter(t, o), sealed(2).Reweighted([]registry.Weighting{{Weight: 30, Priority: 4}, {Weight: 1}})
	if got := weighted(f, &request{}, rec); got != "34/4 1/0" {
		t.Errorf("%s, want the sum of 30 and 4", got)
	}
	if got := weighted(f, &request{}, rec, 0); got != "34/4" {
		t.Errorf("after a failure for the selection: %s, want the weight from the verdict about all", got)
	}
}

func TestAFixtureExpectsWeightsAndPriorities(t *testing.T) {
	o := weighing(t, "reorder")
	m, err := new(guest.Cache).Load(o.Plugin, o.Manifest, "")
	if err != nil {
		t.Fatal(err)
	}
	for expected, want := range map[string]string{
		"weights: {a: 1.04}, priorities: {}":           "",
		"weights: {a: 1.04, b: 1}, priorities: {a: 4}": "",
		"name: any":                "",
		"weights: {a: 1}":          `weights: "a" has 1.04, want 1`,
		"weights: {}":              `weights: "a" has 1.04, want 1`,
		"priorities: {b: 1}":       `priorities: "b" has 0, want 1`,
		"weights: {a: 1.04, c: 1}": `weights: "c" is not kept`,
	} {
		f, err := filter.ReadFixture(testkit.Files(t, "case.yaml", "service: {name: web, instances: [{id: a, address: a, priority: 4}, {id: b, address: b}]}\n"+
			"cases: [{keep: [a, b], "+expected+"}]"))
		if err != nil {
			t.Fatal(err)
		}
		err = errors.Join(f.Run(m, slog.New(slog.DiscardHandler))...)
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %s", expected, err, want)
		}
	}
}
