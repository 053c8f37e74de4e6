package script_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// witness tells whether it has seen the objects before, and names the first three.
const witness = `const seen = new WeakSet();
export function filter(all, {query}) {
	const known = seen.has(all[0]);
	seen.add(all[0]);
	if (query.bytes) new ArrayBuffer(Number(query.bytes));
	return {deny: known ? 400 : 401, reason: all.splice(0, 3).map((one) => one.id + "@" + one.zone).join(" ")};
}`

func startWitness(t *testing.T, limits string) *filter.Filter {
	testkit.WithoutRace(t)
	o := filter.Defaults()
	o.Name, o.Pool, o.May = "witness", 1, []guest.May{guest.MayDeny}
	o.Plugin = write(t, "kind: filter, may: [deny], needs: {query: [bytes]}, limits: {"+limits+"}", witness)
	chain := filter.NewChain(modules, discard)
	t.Cleanup(chain.Close)
	must(chain.Prepare([]filter.Options{o})).Commit()
	return chain.Running()[0].Filter.(*filter.Filter)
}

// services returns records that differ only in the zone of their instances.
func services(count, instances int) (list []*registry.Record) {
	for s := range count {
		rec := &registry.Record{Key: registry.Key{Registry: "r", Name: "web"}, Instances: make([]registry.Instance, instances)}
		for i := range rec.Instances {
			rec.Instances[i] = registry.Instance{ID: fmt.Sprintf("i%04d", i), Zone: fmt.Sprintf("z%04d", s), Endpoints: []registry.Endpoint{{Address: "10.0.0.1"}}}
		}
		rec.Seal(1)
		list = append(list, rec)
	}
	return list
}

// made asks the witness about each record, and returns for how many it has got new objects.
func made(t *testing.T, f *filter.Filter, records []*registry.Record, picks ...int32) (count int) {
	t.Helper()
	for _, rec := range records {
		sel := registry.Selection{All: picks == nil, Picks: picks}
		err := f.Filter(&filter.Case{}, rec, &sel)
		sel.Expand(rec)
		var want []string
		for _, at := range sel.Picks[:min(len(sel.Picks), 3)] {
			want = append(want, rec.Instances[at].ID+"@"+rec.Instances[at].Zone)
		}
		denied, ok := errors.AsType[*registry.Deny](err)
		if !ok || denied.Reason != strings.Join(want, " ") {
			t.Fatalf("the script says %v, want %s", err, want)
		}
		count += denied.Status - 400
	}
	return count
}

func TestTheObjectsOfServicesInTurnAreMadeOnce(t *testing.T) {
	f, records := startWitness(t, ""), append(services(50, 100), services(1, 1500)...)
	for _, want := range []int{len(records), 0, 0} {
		for _, picks := range [][]int32{nil, {0, 2, 3}, {0, 1, 3}, {3, 2, 0}, {7}} {
			if got := made(t, f, records, picks...); got != want {
				t.Errorf("the selection %v was made for %d services, want %d", picks, got, want)
			}
		}
		made(t, f, services(1, 2000)) // it moves the room
	}
}

func TestServicesThatDoNotAllFitStillFindTheirShare(t *testing.T) {
	f, records := startWitness(t, ""), services(400, 100)
	for range 2 {
		made(t, f, records)
	}
	if got := made(t, f, records); got < 100 || got > 300 || f.Status().Recycled != 0 {
		t.Errorf("the objects of %d services were made, and %d instances replaced; want about half, and none", got, f.Status().Recycled)
	}
	for range 30 {
		made(t, f, records[390:])
	}
	if got := made(t, f, records[390:]); got > 3 {
		t.Errorf("the objects of %d of the 10 services in use were made", got)
	}
	huge := &filter.Case{Params: map[string]string{"bytes": fmt.Sprint(60 << 20)}}
	if err := f.Filter(huge, records[0], &registry.Selection{All: true}); !errors.Is(err, registry.ErrDenied) {
		t.Errorf("a call that needs nearly all memory: %v", err)
	}
}

func TestTheKeptObjectsRespectTheLimitsOfAManifest(t *testing.T) {
	for limits, least := range map[string]int{"memory_pages: 64": 40, "fuel: 2000000": 50} {
		f, records := startWitness(t, limits), services(50, 100)
		made(t, f, records)
		if got := made(t, f, records); got < least || f.Status().Recycled != 0 {
			t.Errorf("%s: the objects of %d services were made, and %d instances replaced; want %d and none", limits, got, f.Status().Recycled, least)
		}
		if got := made(t, f, records[49:]); got != 0 {
			t.Errorf("%s: the objects of the last service were made again", limits)
		}
	}
}

func TestObjectsThatAreMadeAlikeHaveTheirOwnValues(t *testing.T) {
	all := []string{
		`[["a"],{"k":"1","l":"2"}]`, `[["a"],{"k":"2","l":"1"}]`, `[["b","a"],{"k":"1"}]`, `[["a"],{"k":""}]`, `[[],{}]`,
		`[[""],{"l":"k"}]`, `[["k"],{"7":"a","k":"ü"}]`, `[["k"],{"7":"b","k":"€"}]`,
	}
	instances := make([]string, len(all))
	for i, one := range all {
		tags, metadata, _ := strings.Cut(one[1:len(one)-1], ",{")
		instances[i] = fmt.Sprintf(`{"id": "%d", "address": "a", "tags": %s, "metadata": {%s}`, i, tags, metadata)
	}
	trial := runFilter(t, "may: [deny]", `export const filter = (all) => ({deny: 400, reason: all.map((one) =>
		[one, one.tags, one.metadata].every(Object.isFrozen) && JSON.stringify([one.tags, one.metadata])).join(" ")});`)
	out, err := trial.Call(record(t, `{"name": "web", "instances": [`+strings.Join(instances, ",")+`]}`), &filter.Case{})
	if want := strings.Join(all, " "); err != nil || out.Denied.Reason != want {
		t.Errorf("%+v, %v, want %s", out.Denied, err, want)
	}
}
