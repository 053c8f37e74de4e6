package cache_test

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func namesFound(found registry.FoundEntries) string {
	var names []string
	for _, e := range found.Entries {
		names = append(names, e.Name)
	}
	return fmt.Sprintf("%s; %d of %d", strings.Join(names, " "), found.Matching, found.Total)
}

func openShop(t *testing.T) *cache.Cache {
	c := open(t, nil, unwatched("r", registrytest.NewFake("r")), unwatched("s", registrytest.NewFake("s")))
	const up, down = registry.HealthPassing, registry.HealthCritical
	for key, healths := range map[string][]registry.Health{
		"r/Web": {up, up, down}, "r/db": {down}, "r/webhooks": {up, up}, "s/cart": {registry.HealthUnknown}, "s/idle": nil,
	} {
		in, name, _ := strings.Cut(key, "/")
		rec := &registry.Record{Key: registry.Key{Registry: in, Name: name}, Wishes: registry.NoWishes, Deliberate: true}
		for i, h := range healths {
			one := instance(fmt.Sprint(i))
			one.Health, one.Tags = h, []string{"team-" + in, fmt.Sprint("v", i)}
			rec.Instances = append(rec.Instances, one)
		}
		if err := c.Upsert(t.Context(), rec); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

func TestASearchNarrowsSortsAndCounts(t *testing.T) {
	c := openShop(t)
	for _, one := range []struct {
		q    registry.EntrySearch
		want string
	}{
		{registry.EntrySearch{}, "Web cart db idle webhooks; 5 of 5"},
		{registry.EntrySearch{Words: []string{"wEB"}}, "Web webhooks; 2 of 5"},
		{registry.EntrySearch{Words: []string{"web", "v2"}}, "Web; 1 of 5"},
		{registry.EntrySearch{Words: []string{"v2"}, Bare: true}, "; 0 of 5"},
		{registry.EntrySearch{Registry: "s"}, "cart idle; 2 of 5"},
		{registry.EntrySearch{State: "negative"}, "; 0 of 5"},
		{registry.EntrySearch{Health: "critical"}, "db; 1 of 5"},
		{registry.EntrySearch{Sort: "health"}, "db Web webhooks cart idle; 5 of 5"},
		{registry.EntrySearch{Sort: "instances", Descending: true, Offset: 1}, "webhooks cart db idle; 5 of 5"},
		{registry.EntrySearch{Sort: "registry", Descending: true}, "cart idle Web db webhooks; 5 of 5"},
		{registry.EntrySearch{Offset: 9}, "; 5 of 5"},
	} {
		one.q.Limit = 10
		if got := namesFound(c.SearchEntries(t.Context(), one.q)); got != one.want {
			t.Errorf("%+v finds %q, want %q", one.q, got, one.want)
		}
	}
	want := &registry.RecordSummary{Health: "warning", Instances: 3, Healthy: 2, Tags: []string{"team-r", "v0", "v1", "v2"}}
	if got := c.SearchEntries(t.Context(), registry.EntrySearch{Limit: 1}).Entries[0].Summary; !reflect.DeepEqual(got, want) {
		t.Errorf("the summary is %+v, want %+v", got, want)
	}
	if got := c.SearchEntries(t.Context(), registry.EntrySearch{Limit: 1, Bare: true}).Entries[0].Summary; got != nil {
		t.Errorf("a bare search tells %+v", got)
	}
}

func TestASearchFindsItsPageAmongManyEntries(t *testing.T) {
	c := open(t, nil, unwatched("r", registrytest.NewFake("r")))
	numbered(t, c, "r", 0, 2000)
	q := registry.EntrySearch{Descending: true, Offset: 10, Limit: 2}
	if found := c.SearchEntries(t.Context(), q); namesFound(found) != "n001989 n001988; 2000 of 2000" || !found.Complete {
		t.Errorf("found %s, complete: %t", namesFound(found), found.Complete)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if found := c.SearchEntries(ended, q); found.Complete || found.Total > 0 {
		t.Errorf("after its time, a search has seen %d entries, and is complete: %t", found.Total, found.Complete)
	}
}

func BenchmarkSearchEntries(b *testing.B) {
	c := open(b, func(o *cache.Options) { o.Memory = 4 << 30 }, unwatched("r", registrytest.NewFake("r")))
	entries := 1_000_000
	if testing.Short() {
		entries = 50_000
	}
	numbered(b, c, "r", 0, entries)
	b.ReportAllocs()
	for b.Loop() {
		if found := c.SearchEntries(b.Context(), registry.EntrySearch{Words: []string{"7"}, Sort: "health", Limit: 50}); found.Total != entries {
			b.Fatalf("%d entries, want %d", found.Total, entries)
		}
	}
}
