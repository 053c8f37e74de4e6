package selection_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/selection"
	"github.com/edgecache/edgecache/registry"
)

type service struct {
	name string
	tags []string
}

var services = []*service{{"Web", nil}, {"web", []string{"canary"}}, {"web-eu", []string{"eu", "canary"}}, {"db", []string{"web"}}, {"Äpfel", nil}}

// candidates has the names for each selector.
var candidates = map[registry.Selector]string{
	{Key: registry.Key{Name: "WEB"}}:                "Web web",
	{Key: registry.Key{Registry: "r", Name: "web"}}: "Web web",
	{Key: registry.Key{Name: "canary"}}:             "",
	{Tag: "canary"}:                                 "web web-eu",
	{Tag: "web"}:                                    "db",
	{Tag: "Canary"}:                                 "",
	{Prefix: "WE"}:                                  "Web web web-eu",
	{Prefix: "web-eu"}:                              "web-eu",
	{Prefix: "web-europe"}:                          "",
	{Prefix: "ä"}:                                   "Äpfel",
	{Prefix: "Ä"[:1]}:                               "Web db web web-eu Äpfel",
	{Key: registry.Key{Registry: "r"}}:              "Web db web web-eu Äpfel",
	{All: true}:                                     "Web db web web-eu Äpfel",
	{}:                                              "",
}

func joined(names []string) string { return strings.Join(slices.Sorted(slices.Values(names)), " ") }

func TestASelectorFindsItsRecords(t *testing.T) {
	records := selection.NewRecords(func(a, b *service) int { return cmp.Compare(a.name, b.name) })
	gone := &service{"wEb", []string{"canary"}}
	for _, s := range append(services, gone) {
		records.Add(s, s.name, s.tags)
	}
	records.Delete(gone, gone.name, gone.tags)
	for selector, want := range candidates {
		var names []string
		for _, s := range records.Candidates(selector) {
			names = append(names, s.name)
		}
		if got := joined(names); got != want {
			t.Errorf("%+v finds %q, want %q", selector, got, want)
		}
	}
}

func TestARecordFindsItsSelectors(t *testing.T) {
	var selectors selection.Selectors[string]
	gone := registry.Selector{Prefix: "we"}
	selectors.Set(gone, "")
	for selector, want := range candidates {
		selectors.Set(selector, "replaced")
		selectors.Set(selector, want)
	}
	selectors.Delete(gone)
	found := map[registry.Selector][]string{}
	for _, s := range services {
		for selector := range selectors.Candidates(s.name, s.tags) {
			found[selector] = append(found[selector], s.name)
		}
	}
	count := 0
	for selector, want := range selectors.All() {
		count++
		if got := joined(found[selector]); got != want {
			t.Errorf("%+v is found by %q, want %q", selector, got, want)
		}
	}
	if _, isLeft := selectors.Get(gone); isLeft || found[gone] != nil || count != len(candidates) {
		t.Errorf("%d of %d selectors are left, and the deleted one is found by %q", count, len(candidates), found[gone])
	}
}
