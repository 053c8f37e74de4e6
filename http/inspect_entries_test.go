package http_test

import (
	"encoding/json"
	"net/url"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/registry"
)

func TestEntriesAreFoundByTheirURLsOnPagesOfAnySize(t *testing.T) {
	t.Parallel()
	n := openShelvesBeside(t, []http.Token{hashed("root", "root-secret", nil, "admin")}, []string{"cafe"},
		cache.Registry{Name: "api", Type: "http", Kind: registry.KindResponse, Source: &secretOrigin{}})
	queries := []registry.Query{{Registry: "service", Name: "cafe", MaxAge: -1}}
	for _, name := range []string{"caf%C3%A9#", "caf%C3%A9#Accept=a", "caf%c3%a9#", "caf%c3%a9/menu#", "cafe#", "r?token=hush#"} {
		queries = append(queries, registry.Query{Registry: "api", Kind: registry.KindResponse, Name: name, MaxAge: -1})
	}
	for _, q := range queries {
		if _, err := n.cache.Lookup(t.Context(), &q); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct{ key, value, want string }{
		{"url", "http://mirror.example/café", "/caf%C3%A9 /caf%C3%A9 /caf%c3%a9"},
		{"prefix", "café", "/caf%C3%A9 /caf%C3%A9 /caf%c3%a9 /caf%c3%a9/menu"},
		{"prefix", "/cafe", "/cafe"},
		{"prefix", "cafe", "cafe /cafe"},
		{"url", "/r?token=[not shown]", "/r?token=[not shown]"},
		{"prefix", "/r?token=other", "/r?token=[not shown]"},
	} {
		for _, limit := range []string{"1", "2", "100"} {
			var got []string
			for query := (url.Values{c.key: {c.value}, "limit": {limit}}); ; {
				_, answer := askWhole(t, "GET", n.base+"/v1/entries?"+query.Encode(), "root-secret", "")
				var page struct {
					Entries []registry.EntryRow
					Cursor  string
				}
				if err := json.Unmarshal([]byte(answer[strings.Index(answer, "{"):]), &page); err != nil {
					t.Fatal(err)
				}
				for _, row := range page.Entries {
					got = append(got, map[bool]string{true: row.URL, false: row.Name}[row.Registry == "api"])
				}
				if query.Set("cursor", page.Cursor); page.Cursor == "" {
					break
				}
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("%s=%s, %s a page: got %q, want %s", c.key, c.value, limit, got, c.want)
			}
		}
	}
}

func TestOnlyOperatorsHearOfTheInvalidationsOfMirrors(t *testing.T) {
	t.Parallel()
	n := openShelvesBeside(t, nil, []string{"web"}, cache.Registry{Name: "api", Type: "http", Kind: registry.KindResponse, Source: &secretOrigin{}})
	client, operator := n.cache.Notices(registry.Subscribe{Prefix: new("")}), n.cache.Notices(registry.Subscribe{Prefix: new(""), Authors: true})
	defer client.Close()
	defer operator.Close()
	if status, answer := askWhole(t, "POST", n.base+"/v1/invalidate", "", `{"urls": ["/price"]}`); status != 200 {
		t.Fatal(answer)
	}
	if got, _, _ := client.Take(nil); len(got) != 0 {
		t.Errorf("a client hears %+v", got)
	}
	if got, _, _ := operator.Take(nil); len(got) != 1 || got[0].Selector.Prefix != "price#" {
		t.Errorf("an operator hears %+v", got)
	}
}

func TestEntriesHaveAFrozenNameThatTheNodeHoldsNothingElseOf(t *testing.T) {
	t.Parallel()
	n := openShelves(t, nil, "gone")
	n.cache.FreezeOnly("service", []*registry.Entry{{Key: registry.Key{Registry: "service", Name: "gone"}, Record: n.shelves["service"].record("gone")}})
	for _, route := range []string{"/v1/entries", "/v1/entries/search"} {
		if _, answer := askWhole(t, "GET", n.base+route+"?registry=service&state=stale", "", ""); strings.Count(answer, `"name":"gone"`) != 1 || !strings.Contains(answer, `"frozen":true`) {
			t.Errorf("%s: %s", route, answer)
		}
	}
}
