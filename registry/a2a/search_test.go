package a2a_test

import (
	"errors"
	"testing"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/a2a"
	"github.com/edgecache/edgecache/registry/agentcard"
)

// chosen returns the name in the card of the agent trip, or "" after a failure.
func chosen(t testing.TB, s *a2a.Source, have *registry.Record) string {
	t.Helper()
	rec, err := lookup(t, s, "trip", have)
	if errors.Is(err, registry.ErrNotModified) {
		rec = have
	} else if err != nil {
		return ""
	}
	title, _ := rec.Metadata.Get(agentcard.Title)
	return title
}

func TestAFailureSelectsNoOtherCard(t *testing.T) {
	desk, proxied := page{body: cardOf("Desk", "https://example.com/")}, page{body: cardOf("Proxied", "https://example.com/trip")}
	own, old := page{body: cardOf("Own", "https://example.com/v1")}, page{body: cardOf("Old", "https://example.com/v1")}
	for name, row := range map[string]struct {
		pages map[string]page
		want  string
	}{
		"nothing below":              {map[string]page{newPath: desk}, "Desk"},
		"a status page at its URL":   {map[string]page{newPath: desk, "/trip": {body: `{"name": "up"}`}}, "Desk"},
		"503 below":                  {map[string]page{newPath: desk, "/trip" + newPath: {status: 503}}, ""},
		"429 at the older path":      {map[string]page{newPath: desk, "/trip" + oldPath: {status: 429}}, ""},
		"503 at its URL":             {map[string]page{newPath: desk, "/trip": {status: 503}}, ""},
		"no answer below":            {map[string]page{newPath: desk, "/trip" + newPath: {status: hangUp}}, ""},
		"401 below":                  {map[string]page{newPath: desk, "/trip" + newPath: {status: 401}}, ""},
		"a web page below":           {map[string]page{newPath: desk, "/trip" + newPath: {body: "<html>"}}, ""},
		"401 below, behind a proxy":  {map[string]page{newPath: proxied, "/trip" + newPath: {status: 401}}, "Proxied"},
		"503 below, behind a proxy":  {map[string]page{newPath: proxied, "/trip" + newPath: {status: 503}}, ""},
		"503 beside the older card":  {map[string]page{"/trip" + newPath: {status: 503}, "/trip" + oldPath: old}, ""},
		"403 beside the older card":  {map[string]page{"/trip" + newPath: {status: 403}, "/trip" + oldPath: old}, "Old"},
		"503 at the root, own below": {map[string]page{newPath: {status: 503}, "/trip" + newPath: own}, "Own"},
	} {
		s := newSite(t, false)
		for path, p := range row.pages {
			s.page(path, p)
		}
		if got := chosen(t, sourceOf(t, "trip", s.URL+"/trip"), nil); got != row.want {
			t.Errorf("%s: the card is %q, want %q", name, got, row.want)
		}
	}
}

func TestAWrongChoiceDoesNotLast(t *testing.T) {
	for _, wrong := range []string{newPath, "/trip" + oldPath} {
		s := newSite(t, false)
		s.put(wrong, cardOf("Wrong", s.URL))
		have := found(t, sourceOf(t, "trip", s.URL+"/trip"), "trip")
		s.put("/trip"+newPath, cardOf("Own", s.URL))
		if got := chosen(t, sourceOf(t, "trip", s.URL+"/trip"), have); got != "Own" {
			t.Errorf("after a restart with the card of %s: %q", wrong, got)
		}
	}
}

func TestTheCardAtTheRootDoesNotReplaceAnAgentsOwn(t *testing.T) {
	s := newSite(t, false)
	source := sourceOf(t, "trip", s.URL+"/trip")
	s.put(newPath, cardOf("Desk", s.URL))
	s.put("/trip"+newPath, cardOf("Own", s.URL))
	have := found(t, source, "trip")
	s.remove("/trip" + newPath)
	if got := chosen(t, source, have); got != "" {
		t.Errorf("while a gateway answers 404: %q", got)
	}
}
