package filter_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// touchy returns a filter that keeps the first instance. It fails if the header x-mood,
// the zone or the name begin with t, l, e or v, and if there is exactly one instance.
func touchy(t *testing.T, onFailure string) (*filter.Filter, *registry.Answerer, *single) {
	o := hostile("touchy")
	o.Manifest, o.OnFailure, o.May = "../testdata/hostile/touchy.yaml", onFailure, []guest.May{guest.MayDrop, guest.MayRewrite}
	f, engine := newFilter(t, o), &single{}
	named := registry.NamedFilter{Name: "touchy", Filter: f, Rewriter: f, FailClosed: onFailure == "closed", Registries: o.Registries, Services: o.Services}
	return f, &registry.Answerer{Engine: engine, Filters: func() []registry.NamedFilter { return []registry.NamedFilter{named} }}, engine
}

func inMood(mood string) *request { return &request{headers: map[string]string{"x-mood": mood}} }

// outcomeOf returns the instances that a request gets, or what becomes of it otherwise.
func outcomeOf(a *registry.Answerer, r *request) string {
	var out registry.Result
	switch err := a.Answer(context.Background(), &registry.Query{Select: registry.DefaultSelect}, r, &out); {
	case errors.Is(err, registry.ErrFilterFailed):
		return "refused"
	case out.Unfiltered() != nil:
		return "unfiltered"
	}
	return fmt.Sprint(picks(out.Record, &out.Selection))
}

func TestWhatAClientSendsTurnsNoFilterOff(t *testing.T) {
	zoned := &request{zone: "trap", headers: map[string]string{"edgecache-zone": "trap"}}
	for onFailure, want := range map[string]string{"open": "[0]", "closed": "refused"} {
		f, a, engine := touchy(t, onFailure)
		engine.rec = sealed(3)
		for _, r := range slices.Repeat([]*request{inMood("trap"), inMood("error"), inMood("verdict"), zoned}, 10) {
			if got := outcomeOf(a, r); got != want {
				t.Fatalf("%s, %v: %s, want %s", onFailure, r, got, want)
			}
		}
		if s, got := f.Status(), outcomeOf(a, inMood("fine")); got != "[0]" || s.Breaker != "closed" || s.Unfiltered != 0 {
			t.Errorf("%s: another client gets %s; status %+v", onFailure, got, s)
		} else if s.Failures["trap"] != 20 {
			t.Errorf("%s: failures %v", onFailure, s.Failures)
		}
	}
}

func TestASelectionThatFailsGetsTheVerdictAboutAll(t *testing.T) {
	f, _, _ := touchy(t, "open")
	rec := sealed(3)
	for n := range int32(10) {
		sel := &registry.Selection{Picks: []int32{n % 2}}
		if err := f.Filter(&request{}, rec, sel); err != nil || len(sel.Picks) != int(1-n%2) {
			t.Fatalf("instance %d: %v, %v", n%2, sel.Picks, err)
		}
	}
}

func TestARequestThatFailsARewriteGetsThePlainDocument(t *testing.T) {
	f, a, engine := touchy(t, "open")
	engine.rec = documented(`{}`, 0)
	for range 10 {
		if doc, _, unfiltered, err := a.Rewritten(inMood("trap"), engine.rec, registry.OwnDocument); string(doc) != "{}" || unfiltered != nil {
			t.Fatalf("%s without %v, %v", doc, unfiltered, err)
		}
	}
	if s := f.Status(); s.Breaker != "closed" || s.Failures["trap"] != 10 {
		t.Errorf("status %+v", s)
	}
}

func TestAPathThatFailsAMirrorsFilterIsRefused(t *testing.T) {
	f, a, engine := touchy(t, "open")
	ask := func(name string) string {
		engine.rec = &registry.Record{Key: registry.Key{Registry: "mirror", Name: name}, Kind: registry.KindResponse}
		engine.rec.Seal(1)
		return outcomeOf(a, &request{})
	}
	for n := range 50 {
		if got := ask(fmt.Sprint("trap/", n%30)); got != "refused" {
			t.Fatalf("path %d is %s", n, got)
		}
	}
	if got := ask("/fine"); got != "[]" || f.Status().Breaker != "closed" {
		t.Errorf("another path: %s, status %+v", got, f.Status())
	}
}

func TestAskingForManyNamesThatFailLeavesOthersFiltered(t *testing.T) {
	_, a, engine := touchy(t, "open")
	ask := func(name string) string {
		engine.rec = service(name, 3)
		return outcomeOf(a, &request{})
	}
	ask("fine")
	for n := range 50 {
		if got := ask(fmt.Sprint("trap-", n)); got != "unfiltered" {
			t.Fatalf("service %d is %s", n, got)
		}
	}
	if got := ask("other"); got != "[0]" {
		t.Errorf("another service: %s", got)
	}
}

// The guest fails for the zone of one client's network, and so also for its plain request.
func TestAClientThatAlwaysFailsOpensNoBreakerBesideOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, engine := touchy(t, "open")
		engine.rec = sealed(3)
		outcomeOf(a, &request{})
		for range 10 {
			outcomeOf(a, &request{zone: "trap"})
		}
		if got := outcomeOf(a, &request{}); got != "[0]" {
			t.Errorf("another client gets %s", got)
		}
	})
}

// A single is an engine that answers each lookup with one record.
type single struct {
	registry.Engine
	rec *registry.Record
}

func (s *single) Lookup(context.Context, *registry.Query) (registry.Answer, error) {
	return registry.Answer{Record: s.rec}, nil
}

func TestFailuresAboutStandInsOpenNoBreaker(t *testing.T) {
	f, _, _ := touchy(t, "open")
	for n := range 30 {
		rec := registry.StandIn(registry.Key{Registry: "r", Name: fmt.Sprint("trap", n)}, registry.KindService)
		if f.Filter(&request{}, rec, &registry.Selection{All: true}) == nil {
			t.Fatal("the filter does not fail")
		}
	}
	if s := f.Status(); s.Breaker != "closed" {
		t.Errorf("the breaker is %s", s.Breaker)
	}
}
