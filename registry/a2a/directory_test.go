package a2a_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/model/watch"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/a2a"
	"github.com/edgecache/edgecache/registry/agentcard"
)

// catalogued returns a source for the catalogue of a site, which reads it again
// at each call. The catalogue may name what is on the site.
func catalogued(t testing.TB, s *site, path string) *a2a.Source {
	t.Helper()
	return open(t, a2a.Options{Catalogs: registry.Strings{s.URL + path}, Allow: registry.Strings{s.URL}, Poll: time.Nanosecond})
}

func TestACatalogueNamesAgents(t *testing.T) {
	s := newSite(t, false)
	card := cardOf("Trip", s.URL)
	s.put("/trip.json", card)
	embedded := "{ \"name\":\"Inn\",\t\"url\":\"http://inn.test\" }"
	s.put("/.well-known/ai-catalog.json", `{"specVersion": "0.9", "entries": [
		{"identifier": "urn:air:example.com:travel:trip", "type": "application/a2a-agent-card+json", "url": "/trip.json"},
		{"identifier": "urn:air:example.com:travel:inn", "type": "application/a2a-agent-card+json", "data": `+embedded+`},
		{"identifier": "urn:air:example.com:travel:map", "type": "application/mcp-server-card+json", "url": "/map"}]}`)
	s.put("/.well-known/ard.json", `{"entries": [
		{"identifier": "urn:air:example.com:travel:trip", "displayName": "Trip", "type": "application/a2a-agent-card+json", "url": "/trip.json"},
		{"identifier": "https://example.com/agents/car", "displayName": "Car", "mediaType": "application/a2a-agent-card+json; v=1", "url": "`+s.URL+`/trip.json"},
		{"mediaType": "application/a2a-agent-card+json", "url": "https://bus.example.com/.well-known/agent-card.json"}]}`)
	source := catalogued(t, s, "")
	listed(t, source, "bus.example.com", "example.com:agents:car", "example.com:travel:inn", "example.com:travel:trip")
	if err := source.Restricted(); err != nil {
		t.Errorf("left out: %v", err)
	}
	trip := found(t, source, "example.com:travel:trip")
	if id, _ := trip.Metadata.Get(agentcard.Identifier); id != "urn:air:example.com:travel:trip" || string(trip.Document) != card {
		t.Errorf("identifier %q, document %s", id, trip.Document)
	}
	inn := found(t, source, "example.com:travel:inn")
	if string(inn.Document) != embedded {
		t.Errorf("document %s", inn.Document)
	}
	if _, err := lookup(t, source, "example.com:travel:inn", inn); !errors.Is(err, registry.ErrNotModified) {
		t.Errorf("%v, want no change", err)
	}
	if _, err := lookup(t, source, "example.com:travel:map", nil); !errors.Is(err, registry.ErrNotFound) {
		t.Errorf("something that is no agent: %v", err)
	}
	s.remove("/.well-known/ai-catalog.json") // one of the usual paths is enough
	listed(t, source, "bus.example.com", "example.com:agents:car", "example.com:travel:trip")
}

// Entries with one identifier are versions of one agent.
func TestTheNewestEntryOfAnAgentCounts(t *testing.T) {
	s := newSite(t, false)
	version := func(path, updated string) item {
		s.put(path, cardOf(path, s.URL))
		i := agentItem("trip", path)
		i["updatedAt"] = updated
		return i
	}
	s.put("/c", catalogueOf(version("/1", "2026-01-01T00:00:00Z"), version("/3", "2026-03-01T00:00:00Z"), version("/2", "2026-02-01T00:00:00Z"), version("/x", "soon")))
	if title, _ := found(t, catalogued(t, s, "/c"), "trip").Metadata.Get(agentcard.Title); title != "/3" {
		t.Errorf("the card of %s", title)
	}
}

func TestCataloguesNameCatalogues(t *testing.T) {
	s := newSite(t, false)
	agent := func(n int) item { return agentItem(fmt.Sprint("agent", n), s.URL) }
	for n := range 7 { // each names the next one, itself, and the first one
		s.put(fmt.Sprint("/", n), catalogueOf(agent(n), catalogueItem(fmt.Sprint("/", n+1)), catalogueItem(fmt.Sprint("/", n)), catalogueItem("/0")))
	}
	source := catalogued(t, s, "/0")
	listed(t, source, "agent0", "agent1", "agent2", "agent3", "agent4")
	if asked := s.requests(); len(asked) != 5 {
		t.Errorf("requests for %q", asked)
	}
	if err := source.Restricted(); err == nil || !strings.Contains(err.Error(), "/4: entries[1]: catalogues are nested deeper than 4") {
		t.Errorf("left out: %v", err)
	}
	inner := item{"type": "application/ai-catalog+json", "data": json.RawMessage(catalogueOf(agent(8)))}
	s.put("/0", catalogueOf(inner, agent(9)))
	listed(t, source, "agent8", "agent9")
}

func TestACatalogueThatCannotBeReadKeepsItsAgents(t *testing.T) {
	s := newSite(t, false)
	s.put("/trip.json", cardOf("Trip", s.URL))
	s.put("/a", catalogueOf(agentItem("trip", "/trip.json"), catalogueItem("/b")))
	s.put("/b", catalogueOf(agentItem("inn", "/trip.json")))
	source := catalogued(t, s, "/a")
	s.page("/b", page{status: 503, body: "later"})
	incomplete := func(why string, want ...string) {
		t.Helper()
		names, err := source.List(t.Context())
		slices.Sort(names)
		if !errors.Is(err, registry.ErrIncomplete) || !strings.Contains(err.Error(), why) || !slices.Equal(names, want) {
			t.Errorf("%q, %v; want %q and %s", names, err, want, why)
		}
	}
	incomplete("later", "trip")
	refused(t, source, "inn", "inn may be in a catalogue that cannot be read", "later")
	found(t, source, "trip")
	s.put("/b", catalogueOf(agentItem("inn", "/trip.json")))
	listed(t, source, "inn", "trip")
	s.remove("/b")
	incomplete("there is nothing at "+s.URL+"/b", "inn", "trip")
	for _, p := range []page{{status: 404}, {body: "<html>"}, {body: `{"agents": []}`}, {body: strings.Repeat(" ", 9<<20)}} {
		s.page("/a", p)
		names, err := source.List(t.Context())
		if !errors.Is(err, registry.ErrIncomplete) || len(names) != 2 {
			t.Errorf("%d %.20s: %q, %v", p.status, p.body, names, err)
		}
		found(t, source, "inn")
		refused(t, source, "other", "other may be in a catalogue")
	}
}

func TestABrokenEntryCostsItselfAlone(t *testing.T) {
	s := newSite(t, false)
	s.put("/c", `{"entries": [7, {"identifier": 8}, {"type": "application/a2a-agent-card+json", "identifier": "a"},
		{"type": "application/a2a-agent-card+json", "identifier": "b", "url": "ftp://b"}, {"type": "application/a2a-agent-card+json", "identifier": "..", "url": "/x"},
		{"type": "application/a2a-agent-card+json", "identifier": "urn:x", "url": "/x"}, {"type": "application/a2a-agent-card+json", "identifier": "x", "url": "/x"}]}`)
	source := catalogued(t, s, "/c")
	listed(t, source, "x")
	err := source.Restricted()
	if err == nil {
		t.Fatal("nothing is left out")
	}
	for _, want := range []string{
		"6 left out of the entries of catalogues", "/c: entries[0]: ", "/c: entries[1]: ", "/c: entries[2]: url or data expected",
		`/c: entries[3]: "ftp://b": an https URL expected`, `/c: entries[4]: identifier "..": name has the segment`,
	} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%v; want %s", err, want)
		}
	}
}

func TestTheNumberOfCataloguesIsBounded(t *testing.T) {
	s := newSite(t, false)
	var items []item
	for n := range 150 {
		s.put(fmt.Sprint("/", n), catalogueOf(agentItem(fmt.Sprint(n), "/")))
		items = append(items, catalogueItem(fmt.Sprint("/", n)))
	}
	s.put("/c", catalogueOf(items...))
	source := catalogued(t, s, "/c")
	names, err := source.List(t.Context())
	if err != nil || len(names) != 99 || source.Restricted() == nil {
		t.Errorf("%d names, %v; left out: %v", len(names), err, source.Restricted())
	}
}

func TestTheSizeOfAllCataloguesIsBounded(t *testing.T) {
	s := newSite(t, false)
	large := catalogueOf(agentItem("trip", "/")) + strings.Repeat(" ", 7<<20)
	var items []item
	for n := range 10 {
		s.put(fmt.Sprint("/", n), large)
		items = append(items, catalogueItem(fmt.Sprint("/", n)))
	}
	s.put("/c", catalogueOf(items...))
	names, err := catalogued(t, s, "/c").List(t.Context())
	if !errors.Is(err, registry.ErrIncomplete) || !strings.Contains(err.Error(), "all catalogues together are larger than 64MiB") || len(names) != 1 {
		t.Errorf("%q, %v", names, err)
	}
}

func TestACatalogueThatHangsLeavesTimeForTheCard(t *testing.T) {
	t.Parallel()
	s := newSite(t, false)
	s.put("/trip.json", cardOf("Trip", s.URL))
	s.put("/c", catalogueOf(agentItem("trip", "/trip.json")))
	source := catalogued(t, s, "/c")
	found(t, source, "trip")
	s.page("/c", page{status: hang})
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
	defer cancel()
	var callers sync.WaitGroup
	for range 3 { // one reads the catalogue, and the others wait for that
		callers.Go(func() {
			if _, err := source.Lookup(ctx, "trip", nil); err != nil {
				t.Error(err)
			}
		})
	}
	callers.Wait()
}

func TestACatalogueThatHangsDoesNotSlowDownTheAgentsOfOthers(t *testing.T) {
	t.Parallel()
	s := newSite(t, false)
	s.put("/trip.json", cardOf("Trip", s.URL))
	s.put("/c", catalogueOf(agentItem("trip", "/trip.json")))
	s.page("/hung", page{status: hang})
	source := open(t, a2a.Options{Catalogs: registry.Strings{s.URL + "/c", s.URL + "/hung"}, Allow: registry.Strings{s.URL}})
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	if _, err := source.Lookup(ctx, "trip", nil); err != nil {
		t.Errorf("the first lookup: %v", err)
	}
	source.Wait(time.Minute)
	s.requests()
	found(t, source, "trip")
	if asked := s.requests(); !slices.Equal(asked, []string{"/trip.json"}) {
		t.Errorf("requests for %q", asked)
	}
}

// Somebody who does not wait for a catalogue says nothing about it.
func TestACallerWhoLeavesDoesNotCountAsAFailure(t *testing.T) {
	s := newSite(t, false)
	s.page("/c", page{status: hang})
	source := open(t, a2a.Options{Catalogs: registry.Strings{s.URL + "/c"}})
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		for len(s.requests()) == 0 {
			runtime.Gosched()
		}
		cancel()
	}()
	if _, err := source.List(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("%v", err)
	}
	s.put("/c", catalogueOf(agentItem("trip", "/trip.json")))
	listed(t, source, "trip")
}

func TestLookupsDoNotReadCataloguesEachTime(t *testing.T) {
	s := newSite(t, false)
	s.put("/trip.json", cardOf("Trip", s.URL))
	s.put("/c", catalogueOf(agentItem("trip", "/trip.json")))
	source := open(t, a2a.Options{Catalogs: registry.Strings{s.URL + "/c"}, Allow: registry.Strings{s.URL}})
	for range 3 {
		found(t, source, "trip")
		listed(t, source, "trip")
	}
	if asked := s.requests(); !slices.Equal(asked, []string{"/c", "/trip.json", "/trip.json", "/trip.json"}) {
		t.Errorf("requests for %q", asked)
	}
	s.put("/c", catalogueOf())
	if _, err := source.Lookup(registry.ReadThrough(t.Context()), "trip", nil); !errors.Is(err, registry.ErrNotFound) {
		t.Errorf("after an invalidation: %v", err)
	}
}

func TestATryReadsOneFailingCatalogueDespiteItsPause(t *testing.T) {
	for status, want := range map[int]int{503: 2, 429: 0} {
		s := newSite(t, false)
		s.page("/a", page{status: status})
		s.page("/b", page{status: status})
		source := open(t, a2a.Options{Catalogs: registry.Strings{s.URL + "/a", s.URL + "/b"}, Poll: time.Hour})
		_, _ = source.List(t.Context())
		source.Wait(-time.Hour) // so that no pause ends by itself
		s.requests()
		_, _ = source.List(t.Context())
		var asked []string
		for range 2 {
			_, _ = source.List(watch.Try(t.Context()))
			asked = append(asked, s.requests()...)
		}
		if len(asked) != want {
			t.Errorf("status %d: two tries have read %q, want %d requests", status, asked, want)
		}
	}
}
