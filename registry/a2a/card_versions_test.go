package a2a_test

import (
	"io"
	"net/http"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/model/cardversion"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/a2a"
)

func TestEachVersionOfTheProtocolGetsItsCard(t *testing.T) {
	older, newer, changed := cardOf("Older", "https://a.example"), cardOf("Newer", "https://a.example"), cardOf("Changed", "https://a.example")
	var cards atomic.Pointer[map[string]string] // a card or a status, by version
	agent := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		card := (*cards.Load())[r.Header.Get("A2A-Version")]
		w.Header().Set("Vary", "Origin, a2a-version")
		w.Header().Set("ETag", `"same"`)
		if status, err := strconv.Atoi(card); err == nil {
			w.WriteHeader(status)
		} else if r.Header.Get("If-None-Match") != "" {
			w.WriteHeader(http.StatusNotModified)
		} else {
			io.WriteString(w, card)
		}
	}))
	source := open(t, a2a.Options{Documents: true, Agents: []a2a.Agent{{Name: "trip", URL: agent.URL + "/trip.json"}}})
	var have *registry.Record
	for step, c := range []struct{ has03, has10, want03, want10 string }{
		{older, "503", older, older},
		{older, newer, older, newer},
		{older, changed, older, changed},
		{older, "503", older, changed},
		{older, "400", older, older},
		{"400", newer, newer, newer},
	} {
		cards.Store(&map[string]string{"": c.has03, "1.0": c.has10})
		if rec, err := source.Lookup(t.Context(), "trip", have); err == nil {
			have = rec
		} else if have == nil {
			t.Fatal(err)
		}
		for version, want := range map[string]string{"": c.want03, "0.3": c.want03, "1.0": c.want10} {
			if got, _, err := new(registry.Answerer).Document(nil, have, cardversion.For(have, version)); string(got) != want {
				t.Errorf("step %d, version %q: %s, %v", step, version, got, err)
			}
		}
	}
}
