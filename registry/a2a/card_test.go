package a2a_test

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/a2a"
	"github.com/edgecache/edgecache/registry/agentcard"
)

const (
	newPath = "/.well-known/agent-card.json"
	oldPath = "/.well-known/agent.json"
)

func sourceOf(t testing.TB, name, url string) *a2a.Source {
	t.Helper()
	return open(t, a2a.Options{Agents: []a2a.Agent{{Name: name, URL: url}}})
}

// The card is first looked for at the root of the origin, and then below the URL
// that the operator gave.
func TestACardIsFoundWhereAgentsHaveIt(t *testing.T) {
	s := newSite(t, false)
	for _, row := range []struct {
		pages   map[string]string // path: URL of the agent in its card
		url     string            // what the operator gives
		read    string            // where the card is taken from
		request int
	}{
		{map[string]string{newPath: "/a2a"}, "", newPath, 1},
		{map[string]string{newPath: "/a2a"}, "/", newPath, 1},
		{map[string]string{newPath: "/a2a"}, "/a2a", newPath, 1},
		{map[string]string{oldPath: "/a2a"}, "/a2a/", oldPath, 2},
		{map[string]string{"/a2a" + newPath: "/elsewhere"}, "/a2a", "/a2a" + newPath, 3},
		{map[string]string{"/a2a" + oldPath: "/elsewhere"}, "/a2a", "/a2a" + oldPath, 4},
		{map[string]string{"/cards/trip.json": "/a2a"}, "/cards/trip.json", "/cards/trip.json", 1},
		// One host can have several agents, and its root the card of another one.
		{map[string]string{newPath: "/other", "/trip" + newPath: "/v1"}, "/trip", "/trip" + newPath, 3},
		{map[string]string{newPath: "/trips", "/trip" + newPath: "/v1"}, "/trip", "/trip" + newPath, 3},
		{map[string]string{"/a2a/v1/card": "/a2a"}, "/a2a/v1/card", "/a2a/v1/card", 5},
	} {
		for path, url := range row.pages {
			s.put(path, cardOf("Trip", s.URL+url))
		}
		source := sourceOf(t, "trip", s.URL+row.url)
		s.requests()
		rec := found(t, source, "trip")
		if got, _ := rec.Metadata.Get(agentcard.URL); got != s.URL+row.read {
			t.Errorf("%v, %s: read at %s, want %s", row.pages, row.url, got, row.read)
		}
		if asked := s.requests(); len(asked) != row.request {
			t.Errorf("%v, %s: requests for %q, want %d", row.pages, row.url, asked, row.request)
		}
		if _, err := lookup(t, source, "trip", rec); !errors.Is(err, registry.ErrNotModified) {
			t.Errorf("%v, %s: %v, want no change", row.pages, row.url, err)
		}
		if asked := s.requests(); !slices.Equal(asked, []string{row.read}) {
			t.Errorf("%v, %s: the second time, requests for %q", row.pages, row.url, asked)
		}
		for path := range row.pages {
			s.remove(path)
		}
	}
}

func TestACardThatMovedIsFoundAgain(t *testing.T) {
	s := newSite(t, false)
	source := sourceOf(t, "trip", s.URL)
	s.put(oldPath, cardOf("Trip", s.URL))
	have := found(t, source, "trip")
	s.remove(oldPath)
	s.put(newPath, cardOf("Trip", s.URL))
	rec, err := lookup(t, source, "trip", have)
	if err != nil {
		t.Fatal(err)
	}
	if at, _ := rec.Metadata.Get(agentcard.URL); at != s.URL+newPath {
		t.Errorf("read at %s", at)
	}
}

func TestTheWishesOfAnAgentForCaches(t *testing.T) {
	s := newSite(t, false)
	source := sourceOf(t, "trip", s.URL)
	for control, want := range map[string]registry.Freshness{
		"":                     {TTL: 5 * time.Minute, StaleWhileRevalidate: registry.Unsaid, StaleIfError: registry.Unsaid},
		"public, max-age=3600": {TTL: time.Hour, StaleWhileRevalidate: registry.Unsaid, StaleIfError: registry.Unsaid},
		"private, max-age=60, stale-if-error=120": {TTL: time.Minute, StaleWhileRevalidate: registry.Unsaid, StaleIfError: 2 * time.Minute, NoStore: true},
	} {
		s.page(newPath, page{header: http.Header{"Cache-Control": {control}, "Etag": {`"1"`}}, body: cardOf("Trip", s.URL)})
		rec := found(t, source, "trip")
		if rec.Wishes != want {
			t.Errorf("%s: %+v", control, rec.Wishes)
		}
	}
}

func TestAnAgentMayWithdrawAWish(t *testing.T) {
	s := newSite(t, false)
	source := sourceOf(t, "trip", s.URL)
	s.page(newPath, page{header: http.Header{"Cache-Control": {"stale-if-error=60"}}, body: cardOf("Trip", s.URL)})
	have := found(t, source, "trip")
	s.put(newPath, cardOf("Trip", s.URL))
	if rec, err := lookup(t, source, "trip", have); err != nil || rec.Wishes.StaleIfError != registry.Unsaid {
		t.Errorf("%+v, %v; want the card without the wish", rec, err)
	}
}

// The official SDK makes a weak ETag from the card without its signatures.
func TestANewSignatureIsSeenBehindAWeakETag(t *testing.T) {
	s := newSite(t, false)
	source := sourceOf(t, "trip", s.URL)
	put := func(signature string) (card string) {
		card = strings.Replace(cardOf("Trip", s.URL), "{", `{"signatures": [{"protected": "e30", "signature": "`+signature+`"}], `, 1)
		s.page(newPath, page{header: http.Header{"Etag": {`W/"1"`}}, body: card})
		return card
	}
	put("old")
	have := found(t, source, "trip")
	second := put("second")
	if _, err := lookup(t, source, "trip", have); !errors.Is(err, registry.ErrNotModified) {
		t.Errorf("soon after: %v, want no change", err)
	}
	have, err := source.Lookup(registry.ReadThrough(t.Context()), "trip", have)
	if err != nil || string(have.Document) != second {
		t.Errorf("after an invalidation: %+v, %v", have, err)
	}
	third := put("third")
	source.AskForWholeCards()
	if have, err = lookup(t, source, "trip", have); err != nil || string(have.Document) != third {
		t.Errorf("after an hour: %+v, %v", have, err)
	}
}

func TestACardKeepsItsBytes(t *testing.T) {
	s := newSite(t, false)
	card := "\n{ \"name\" : \"Tr\\u0069p\", \"x\": 1.0, \"x\": 1e2, \"url\":\"" + s.URL + "\"  }\n\n"
	s.put(newPath, card)
	if rec := found(t, sourceOf(t, "trip", s.URL), "trip"); string(rec.Document) != card || rec.MediaType != "application/json" {
		t.Errorf("%s: %q", rec.MediaType, rec.Document)
	}
	without, err := a2a.New(a2a.Options{Agents: []a2a.Agent{{Name: "trip", URL: s.URL}}})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = without.Close() }()
	if rec := found(t, without, "trip"); rec.Document != nil || len(rec.Instances) != 1 {
		t.Errorf("without documents: %+v", rec)
	}
}

// An agent that is configured exists, whatever it answers. So nothing that is
// wrong with it means that it is gone, or says anything about the others.
func TestAnAgentWithoutACardCostsItselfAlone(t *testing.T) {
	s := newSite(t, false)
	source := open(t, a2a.Options{Agents: []a2a.Agent{
		{Name: "good", URL: s.URL + "/good.json"}, {Name: "none", URL: s.URL + "/none"}, {Name: "html", URL: s.URL + "/html.json"},
		{Name: "huge", URL: s.URL + "/huge.json"}, {Name: "broken", URL: s.URL + "/broken.json"}, {Name: "down", URL: s.URL + "/down.json"},
		{Name: "unusable", URL: s.URL + "/unusable.json"},
	}})
	s.put("/good.json", cardOf("Good", s.URL))
	s.put("/html.json", "<html>")
	s.page("/down.json", page{status: hangUp})
	s.put("/huge.json", `{"name": "`+strings.Repeat("x", 5<<20)+`"}`)
	s.page("/broken.json", page{status: 500, body: "out of order"})
	s.put("/unusable.json", cardOf("Unusable", "example.com/a2a"))
	refused(t, source, "none", "404", "no agent card at "+s.URL+newPath+" or "+s.URL+oldPath+" or "+s.URL+"/none"+newPath)
	refused(t, source, "html", s.URL+"/html.json: no agent card: a JSON object expected")
	refused(t, source, "huge", "larger than the cap of 1MiB")
	refused(t, source, "broken", "500", "out of order")
	refused(t, source, "down", "EOF")
	if _, err := lookup(t, source, "unusable", nil); err == nil || !strings.Contains(err.Error(), "an absolute URL expected") {
		t.Errorf("an interface that nobody can call: %v", err)
	}
	found(t, source, "good")
	if _, err := lookup(t, source, "other", nil); !errors.Is(err, registry.ErrNotFound) || !source.Excludes("other") || source.Excludes("good") {
		t.Errorf("a name that is not configured: %v", err)
	}
	listed(t, source, "broken", "down", "good", "html", "huge", "none", "unusable")
}

func TestAByteOrderMarkIsLeftOut(t *testing.T) {
	s := newSite(t, false)
	card := cardOf("Trip", s.URL)
	s.put(newPath, "\ufeff"+card)
	s.put("/catalogue", "\ufeff"+catalogueOf(embeddedItem("hotel", card)))
	source := open(t, a2a.Options{Agents: []a2a.Agent{{Name: "trip", URL: s.URL}}, Catalogs: registry.Strings{s.URL + "/catalogue"}})
	if rec := found(t, source, "trip"); string(rec.Document) != card {
		t.Errorf("%q", rec.Document)
	}
	found(t, source, "hotel")
}

func embeddedItem(identifier, card string) item {
	return item{"identifier": identifier, "type": "application/a2a-agent-card+json", "data": json.RawMessage(card)}
}

func TestARelativeURLIsResolvedWhereTheCardWasRead(t *testing.T) {
	s := newSite(t, false)
	signed := strings.Replace(cardOf("Trip", "/a2a"), "{", `{"signatures": [{"signature": "AA"}], `, 1)
	for _, row := range []struct{ card, url, document string }{
		{cardOf("Trip", "/a2a"), "/a2a", cardOf("Trip", s.URL+"/a2a")},
		{cardOf("Trip", "rpc"), "/cards/rpc", cardOf("Trip", s.URL+"/cards/rpc")},
		{signed, "/a2a", signed},
	} {
		s.put("/cards/trip.json", row.card)
		rec := found(t, sourceOf(t, "trip", strings.Replace(s.URL, "//", "//me:secret@", 1)+"/cards/trip.json?key=secret"), "trip")
		if rec.Instances[0].Main().URL != s.URL+row.url || string(rec.Document) != row.document {
			t.Errorf("%s: %s in %s", row.card, rec.Instances[0].Main().URL, rec.Document)
		}
	}
}
