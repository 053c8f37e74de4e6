package http_test

import (
	"cmp"
	"context"
	nethttp "net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A secretOrigin answers with a secret in the body, in a header and in a tag.
type secretOrigin struct{ calls atomic.Int32 }

func (*secretOrigin) Can() registry.Capabilities { return registry.Capabilities{Exact: true} }

func (o *secretOrigin) Lookup(_ context.Context, name string, _ *registry.Record) (*registry.Record, error) {
	o.calls.Add(1)
	header := nethttp.Header{"X-Dig": {"hush"}, "Surrogate-Key": {"hush"}, "Content-Type": {"application/hush+json"}}
	rec := new(mirror.Options).NewRecord(name, nethttp.StatusOK, header, []byte(`{"name":"hush"}`), 0)
	rec.Wishes = registry.Freshness{TTL: time.Hour}
	return rec, nil
}

// TestNoRouteShowsAStoredResponse asks every route of both ports and all faces, with a token
// that may do everything. A new route is among them by itself.
func TestNoRouteShowsAStoredResponse(t *testing.T) {
	testkit.WithoutRace(t)
	t.Parallel()
	origin := &secretOrigin{}
	n := openShelvesBeside(t, []http.Token{hashed("root", "root-secret", nil, "admin")}, []string{"open-1"},
		cache.Registry{Name: "responses", Type: "http", Kind: registry.KindResponse, Source: origin})
	// Names of real requests have a #. This one could also be that of a service.
	store := func() {
		q := &registry.Query{Registry: "responses", Kind: registry.KindResponse, Name: "vault-1", MaxAge: -1}
		if _, err := n.cache.Lookup(t.Context(), q); err != nil {
			t.Fatal(err)
		}
	}
	fill := strings.NewReplacer("NAME", "vault-1", "CLOSED", "responses")
	data, admin := n.Routes()
	for base, routes := range map[string][]http.Route{n.data: data, n.base: admin} {
		for _, r := range routes {
			if r.Method == "OPTIONS" || strings.HasPrefix(r.Pattern, "/debug/") || strings.HasPrefix(r.Pattern, "/ui") || r.Pattern == "/v1/readers" { // that waits for clients
				continue
			}
			// Operators see the names of entries, and may refresh a mirror that they name.
			operates := base == n.base && (strings.HasPrefix(r.Pattern, "/v1/entries") || slices.Contains([]string{"/v1/refresh", "/v1/report", "/v1/busiest"}, r.Pattern))
			targets, bodies := probes(r)
			if r.Method == "POST" {
				bodies = append(bodies, `{"services":[{"name":"NAME","registry":"CLOSED"}],"view":"document"}`, `{"registry":"CLOSED","prefix":""}`,
					`{"services":[{"name":"NAME"}],"kind":"response"}`)
			} else {
				for _, query := range []string{"kind=response", "kind=response&registry=CLOSED&prefix=", "registry=CLOSED&prefix=", "registry=CLOSED&view=document"} {
					targets = append(targets, targets[0]+"?"+query)
				}
			}
			for _, target := range targets {
				for _, body := range bodies {
					store()
					before := origin.calls.Load()
					status, answer := askWhole(t, cmp.Or(r.Method, "GET"), base+fill.Replace(target), "root-secret", fill.Replace(body))
					named := !strings.Contains(target+body, "NAME") && shows(answer, "vault")
					if shows(answer, "hush") || !operates && (named || origin.calls.Load() != before) {
						t.Errorf("%s %s %s shows or fetches a response: %d %s", r.Method, target, body, status, answer)
					}
				}
			}
		}
	}
	store()
	for word, want := range map[string]bool{"vault": true, "hush": false} {
		if _, answer := askWhole(t, "GET", n.base+"/v1/entries/search?q="+word, "root-secret", ""); strings.Contains(answer, "vault-1") != want {
			t.Errorf("a search of entries for %s: %s", word, answer)
		}
	}
}
