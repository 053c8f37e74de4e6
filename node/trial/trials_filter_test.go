package trial_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

func TestWhichVersionsOfAFilterAreRefused(t *testing.T) {
	for _, row := range []struct {
		name, running, next string
		change              func(*filter.Options)
		want                string
	}{
		{"one name fails", "scribble", "moody", nil, "fails for 1 of 10 names that the running one answers: s3 (trap: unreachable"},
		{"the name is not filtered", "scribble", "moody", func(o *filter.Options) { o.Services = []string{"s1"} }, ""},
		{"it never ends", "scribble", "loop", func(o *filter.Options) {
			o.Manifest = testkit.Files(t, "m.yaml", "{name: hostile, kind: filter, abi: '1.0', limits: {memory_pages: 256}}")
		}, "fails for 1 of 1 names that the running one answers: s0 (deadline: "},
		{"it failed before", "trap-divide", "moody", nil, ""},
		{"other instances", "moody", "scribble", nil, ""},
		{"garbage of earlier calls", "scribble", "garbage", func(o *filter.Options) {
			o.Manifest, o.May = testdata+"hostile/rewrite.yaml", []guest.May{guest.MayDrop, guest.MayRewrite}
		}, ""},
		{"all are denied", "moody", "verdict-deny", nil, "loses 9 of 9 names that the running one answers: s0 (denied with 403), s1"},
		{"all are denied, and the settings differ", "moody", "verdict-deny", func(o *filter.Options) { o.Config = map[string]any{"allow": ""} }, "loses 9 of 9"},
	} {
		t.Run(row.name, func(t *testing.T) {
			n := startHolding(t, hostile(row.running))
			next := hostile(row.next)
			if row.change != nil {
				row.change(&next[0])
			}
			got := n.try(next)
			if (got == "") != (row.want == "") || !strings.Contains(got, row.want) {
				t.Errorf("refusal %q, want %q", got, row.want)
			}
			if s := n.host.Status()[0]; s.Calls != 0 || len(s.Failures) != 0 || s.State != registry.PluginOK || !strings.Contains(s.Error, row.want) {
				t.Errorf("status after the trial: %+v", s)
			}
		})
	}
}

func TestTheTrialOfAFilterComparesWeights(t *testing.T) {
	testkit.WithoutRace(t) // it compiles the engine of scripts
	script := func(changes string) []filter.Options {
		o := filter.Defaults()
		o.Name, o.MinKeep = "f", 0
		o.Plugin = testkit.Files(t, "f.js", "/* edgecache {name: f, kind: filter, abi: '1.7'} */\n"+
			"export const filter = (all) => all.map((one) => ({...one, "+changes+"}));")
		return []filter.Options{o}
	}
	n := startHolding(t, script("weight: 1"))
	if got := n.try(script("weight: 2, priority: 1")); got != "" {
		t.Errorf("other weights are refused: %s", got)
	}
	const want = "loses 10 of 10 names that the running one answers: 21 of 21 instances have the weight 0, as in s0, s1"
	if got := n.try(script("weight: 0, priority: 1")); !strings.Contains(got, want) {
		t.Errorf("refusal %q, want %q", got, want)
	}
}

func TestTheTrialOfAFilterSaysWhyItFailsAndQuotesNoRequest(t *testing.T) {
	testkit.WithoutRace(t) // it compiles the engine of scripts
	script := func(first string) []filter.Options {
		o := filter.Defaults()
		o.Name = "f"
		o.Plugin = testkit.Files(t, "f.js", "/* edgecache {name: f, kind: filter, needs: {headers: [x-tenant]}} */\n"+
			"export function filter(all, {headers: {'x-tenant': tenant}}) {\n"+first+"\nreturn all }")
		return []filter.Options{o}
	}
	n := startHolding(t, script(""))
	n.ask("s1", registry.Select{}, request("hunter2"))
	for first, want := range map[string]string{
		`if (tenant) all.none.ring;`:                                            "TypeError: cannot read property 'ring' of undefined",
		`if (tenant) throw new Error(tenant);`:                                  "Error: trial",
		`if (tenant?.length > 5) null[tenant];`:                                 "TypeError; its message may quote the request",
		`if (tenant?.length > 5) null[tenant]; else if (tenant) all.none.ring;`: "TypeError; its message may quote the request",
	} {
		got := n.try(script(first))
		if !strings.Contains(got, "s1 (guest: f.js:3:") || !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: refusal %q, want %q", first, got, want)
		}
	}
}

func TestAFilterIsJudgedByTheRequestsThatClientsSend(t *testing.T) {
	const header = "headers: [x-tenant]"
	plain, ofTenant := []registry.Attrs{request("")}, []registry.Attrs{request("a")}
	fallsBack := func(list []filter.Options) []filter.Options {
		list[0].MinKeep = 1
		return list
	}
	prefers := func(list []filter.Options) []filter.Options {
		list[0].OnFailure, list[0].May = "open", []guest.May{guest.MayDrop}
		return fallsBack(list)
	}
	wide := keeping(t, 0, "")
	narrow := slices.Clone(wide)
	narrow[0].Services = []string{"s1"}
	denies := hostile("verdict-deny")
	denies[0].Manifest = testkit.Files(t, "m.yaml", "{name: lane, kind: filter, abi: '1.0', may: [deny], limits: {memory_pages: 256}, needs: {"+header+"}}")
	renamed := slices.Clone(denies)
	renamed[0].Name = "other"
	lenient, strict := tenant(), tenant()
	lenient.Config = map[string]any{"missing": "public"}
	for _, row := range []struct {
		name          string
		running, next []filter.Options
		sent          []registry.Attrs
		kind          registry.Kind
		want          string
	}{
		{"plain requests are emptied", keeping(t, 7, header), keeping(t, 0, header), plain, "", "loses 1 of 1 plain requests that the running one answers: 2 of 2 instances are left out, as in s1"},
		{"min_keep would give them all", fallsBack(keeping(t, 1, header)), fallsBack(keeping(t, 0, header)), plain, "", "s1 (no instance, so min_keep leaves all)"},
		{"requests with the header are emptied", keeping(t, 7, header), keeping(t, 0, header), ofTenant, "", "loses 1 of 1 requests with header x-tenant"},
		{"a header that nobody sends is demanded", keeping(t, 7, ""), []filter.Options{strict}, plain, "", "loses 1 of 1 plain requests"},
		{"a header that all send is demanded", keeping(t, 7, ""), []filter.Options{strict}, ofTenant, "", ""},
		{"nobody has asked", keeping(t, 7, header), []filter.Options{strict}, nil, "", ""},
		{"nobody has asked, and any request is emptied", keeping(t, 7, header), keeping(t, 0, header), nil, "", "loses 10 of 10 names"},
		{"instances are dropped", keeping(t, 7, header), keeping(t, 1, header), plain, "", ""},
		{"min_keep gives them all, which are no secret", prefers(keeping(t, 1, header)), prefers(keeping(t, 0, header)), plain, "", ""},
		{"new settings deny them", []filter.Options{lenient}, []filter.Options{strict}, plain, "", "loses 1 of 1 plain requests"},
		{"a filter that empties all is added", nil, keeping(t, 0, ""), nil, "", "loses 10 of 10 names"},
		{"a filter that drops some is added", nil, keeping(t, 1, ""), nil, "", ""},
		{"a filter that denies is added", nil, hostile("verdict-deny"), nil, "", ""},
		{"a filter that demands a header is added", nil, keeping(t, 0, header), nil, "", ""},
		{"a filter that empties gets more names", narrow, wide, nil, "", "loses 9 of 9 names"},
		{"it is added to hide one name", nil, narrow, nil, "", ""},
		{"it gets fewer names", wide, narrow, nil, "", ""},
		{"it is renamed, and denies all", keeping(t, 7, header), renamed, ofTenant, "", "s1 (denied with 403)"},
		{"requests to a mirror are denied", keeping(t, 7, header), denies, plain, registry.KindResponse, "/a/path (denied with 403)"},
	} {
		t.Run(row.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := startHolding(t, row.running)
				for _, by := range row.sent {
					if row.kind == "" {
						n.ask("s1", registry.Select{}, by)
					} else {
						n.trials.Note(&registry.Query{Registry: "mirror", Name: "/a/path", Attrs: by}, &registry.Record{Kind: row.kind})
					}
				}
				if got := n.try(row.next); (got == "") != (row.want == "") || !strings.Contains(got, row.want) {
					t.Errorf("refusal %q, want %q", got, row.want)
				}
			})
		})
	}
}

func TestAFilterIsTriedOnRequestsWhoseValuesAreNotShown(t *testing.T) {
	n := startHolding(t, []filter.Options{tenant()})
	n.ask("s1", registry.Select{}, request("a-secret-value"))
	got, _ := n.compare(n.routes, hostile("scribble"))
	if !strings.Contains(got, `"service":"s1","request":"header x-tenant","change":"differs"`) || strings.Contains(got, "secret") {
		t.Error(got)
	}
}

func TestATrialListensForAttributesThatOnlyTheNewFilterReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startHolding(t, keeping(t, 7, ""))
		n.ask("s1", registry.Select{}, request("a"))
		go func() {
			synctest.Wait()
			n.ask("s2", registry.Select{}, request("a"))
		}()
		refuses(t, "a header that is not kept yet", n.try(keeping(t, 0, "headers: [x-tenant]")), "loses 1 of 1 requests with header x-tenant that the running one answers: 2 of 2 instances are left out, as in s2")
	})
}

func TestFrequentRequestsLeaveRoomForARareOne(t *testing.T) {
	n := startHolding(t, keeping(t, 7, ""))
	rec := &registry.Record{Key: registry.Key{Registry: "echo"}}
	for i := range 2000 {
		n.trials.Note(&registry.Query{Name: fmt.Sprint("n", i), Attrs: request("")}, rec)
	}
	n.ask("s1", registry.Select{Health: registry.HealthMaintenance}, request(""))
	if got, _ := n.compare(n.routes, keeping(t, 1, "")); !strings.Contains(got, `"requests":1,`) {
		t.Errorf("the rare request is not tried: %s", got)
	}
}

func TestSamplingARequestAgainAllocatesNothing(t *testing.T) {
	testkit.WithoutRace(t)
	n := startHolding(t, []filter.Options{tenant()})
	q, rec := &registry.Query{Name: "s1", Select: registry.Select{Tags: []string{"a"}}, Attrs: request("a")}, &registry.Record{}
	n.trials.Note(q, rec)
	if allocations := testing.AllocsPerRun(100, func() { n.trials.Note(q, rec) }); allocations > 0 {
		t.Errorf("%v allocations", allocations)
	}
}

func TestARefusedFilterDoesNotRunAfterARestart(t *testing.T) {
	with := plugins.HostOptions{Dir: filepath.Join(t.TempDir(), "cache")}
	good, bad := keeping(t, 7, ""), keeping(t, 0, "")
	hashOf := func(list []filter.Options) string {
		m, err := guest.Load(list[0].Plugin, "", "")
		if err != nil {
			t.Fatal(err)
		}
		return m.SHA256
	}
	bad[0].SHA256 = hashOf(bad)
	restart := func(list, runs []filter.Options, why string) *node {
		t.Helper()
		n := start(t, with, list)
		n.host.Prune()
		if s := n.host.Status()[0]; s.SHA256 != hashOf(runs) || (s.Error == "") != (why == "") || !strings.Contains(s.Error, why) {
			t.Fatalf("%+v, want %q", s, why)
		}
		if degraded := n.host.Degraded(); (degraded == nil) != (why == "") {
			t.Errorf("degraded: %q, after %q", degraded, why)
		}
		return n
	}
	refuse := func() {
		n := restart(good, good, "")
		defer n.close()
		n.hold().try(bad)
	}
	const why = "an earlier reload has refused this version: in its trial"
	refuse()
	restart(bad, good, why).close()
	n := restart(bad, good, why)
	refuses(t, "a trial without names", n.try(bad), why)
	if err := n.host.Reload("f"); err != nil {
		t.Fatal(err)
	}
	n.close()
	restart(bad, bad, "").close()
	refuse()
	bad[0].Config = map[string]any{"other": true}
	restart(bad, bad, "").close()
}
