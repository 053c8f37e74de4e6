package http_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/internal/toolsearch"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// ranked returns the answer to a search for tools, and its rows in a short form.
func ranked(t *testing.T, s *http.Server, query string, headers ...string) (found toolsearch.Tools, rows string) {
	t.Helper()
	r := ask(t, s.Addr(), "GET", "/v1/tools/search?q="+url.QueryEscape(query), "", headers...)
	if err := json.Unmarshal([]byte(r.body), &found); err != nil || r.status != 200 {
		t.Fatalf("%d %s: %v", r.status, r.body, err)
	}
	for _, tool := range found.Tools {
		rows += " " + tool.Server + "/" + tool.Name
	}
	return found, strings.TrimSpace(rows)
}

func untilReady(t testing.TB, c *cache.Cache) {
	testkit.Until(t, "the load", func() bool { ready, _ := c.Ready(); return ready })
}

func TestTheRankingFollowsChangesAndOutages(t *testing.T) {
	t.Parallel()
	tools := registrytest.NewFake("tools")
	putTools(tools, "maps", `[{"name":"route","description":"Finds a way that avoids rain"}]`)
	putTools(tools, "search", `[{"name":"search","description":"Searches the web"}]`)
	c, s := serveTools(t, registrytest.NewFake("mcp"), tools)
	untilReady(t, c)
	refreshed := func(query, want string) {
		t.Helper()
		if _, err := c.Refresh(t.Context(), []registry.Selector{{Key: registry.Key{Registry: "tools"}}}); err != nil {
			t.Fatal(err)
		}
		if found, rows := ranked(t, s, query); rows != want || found.Stale || !found.Complete {
			t.Fatalf("%s: %+v, want %s", query, found, want)
		}
	}
	refreshed("Is it raining?", "maps/route")
	putTools(tools, "weather", `[{"name":"rainRadar"}]`)
	refreshed("Is it raining?", "weather/rainRadar maps/route")
	putTools(tools, "maps", `[{"name":"route"}]`)
	refreshed("Is it raining?", "weather/rainRadar")
	tools.Remove("weather")
	refreshed("Is it raining?", "")
	refreshed("search", "search/search")
	if got := found(t, s, "?server=search&search=search"); got != "search fresh: search; unknown 0" {
		t.Errorf("the server called search is listed as %s", got)
	}

	tools.SetError(&registry.UpstreamError{NameOnly: true, Err: errors.New("connection refused")})
	inv := registry.Invalidation{Mode: registry.ModeVerify, Selectors: []registry.Selector{{All: true}}}
	if err := c.Invalidate(t.Context(), &inv); err != nil && !errors.Is(err, registry.ErrNotDurable) {
		t.Fatal(err)
	}
	if found, rows := ranked(t, s, "routes"); rows != "maps/route" || !found.Stale || !found.Tools[0].Stale {
		t.Errorf("right after an invalidation: %+v", found)
	}
	if r := get(t, s.Addr(), "/v1/tools/search?q=nothing"); !strings.Contains(r.header["cache-status"], "ttl=-1") {
		t.Errorf("that nothing matches stale lists has the status %q", r.header["cache-status"])
	}
}

func TestARankingIsAsOldAsItsServers(t *testing.T) {
	t.Parallel()
	tools := registrytest.NewFake("tools")
	tools.Caps = registry.Capabilities{List: true}
	putTools(tools, "a", `[{"name":"x"}]`)
	c, s := serveTools(t, registrytest.NewFake("mcp"), agedSource{tools})
	untilReady(t, c)
	testkit.Until(t, "the tool", func() bool { _, rows := ranked(t, s, "x"); return rows == "a/x" })
	if found, _ := ranked(t, s, "x"); found.AgeMS < 10_000 || found.Tools[0].AgeMS < 10_000 {
		t.Errorf("%+v, want the age of the server", found)
	}
}

func TestAServerThatNeverAnsweredIsCounted(t *testing.T) {
	t.Parallel()
	tools := registrytest.NewFake("tools")
	putTools(tools, "weather", `[{"name":"forecast"}]`)
	c, s := serveTools(t, registrytest.NewFake("mcp"), listOnly{tools})
	untilReady(t, c)
	if found, rows := ranked(t, s, "forecast"); rows != "" || found.Unknown != 1 {
		t.Errorf("%+v", found)
	}
}

func TestALongTaskGoesIntoTheBody(t *testing.T) {
	t.Parallel()
	tools := registrytest.NewFake("tools")
	putTools(tools, "weather", `[{"name":"forecast"}]`)
	c, s := serveTools(t, registrytest.NewFake("mcp"), tools)
	untilReady(t, c)
	for words, want := range map[int]string{10_000: `"name":"forecast"`, 20_000: "q has 100009 bytes, the most is 65536"} {
		r := ask(t, s.Addr(), "POST", "/v1/tools/search", `{"q":"`+strings.Repeat("word ", words)+`forecasts"}`, jsonType)
		if !strings.Contains(r.body, want) {
			t.Errorf("%d words: %d %s", words, r.status, r.body)
		}
	}
}

// censor rewrites documents for all but the boss.
type censor struct{}

func (censor) Rewrite(by registry.Attrs, _ *registry.Record, _ int, doc []byte) ([]byte, error) {
	if _, boss := by.Header("X-Boss"); boss {
		return doc, nil
	}
	return bytes.ReplaceAll(doc, []byte("merger"), []byte("party")), nil
}

func TestFiltersDecideWhatEachCallerFinds(t *testing.T) {
	t.Parallel()
	servers, tools := registrytest.NewFake("mcp"), registrytest.NewFake("tools")
	servers.Put("secret")
	putTools(tools, "secret", `[{"name":"merger"}]`)
	putTools(tools, "office", `[{"name":"plan","description":"Plans the merger"}]`)
	hide := registry.FilterFunc(func(by registry.Attrs, rec *registry.Record, _ *registry.Selection) error {
		if _, boss := by.Header("X-Boss"); !boss && rec.Key.Registry == "mcp" {
			return &registry.Deny{Filter: "f"}
		}
		return nil
	})
	c, s := serveTools(t, servers, tools, registry.NamedFilter{Name: "f", Filter: hide, Rewriter: censor{}})
	untilReady(t, c)
	for range 2 {
		testkit.Until(t, "both tools", func() bool {
			_, rows := ranked(t, s, "merger", "X-Boss: 1")
			return rows == "secret/merger office/plan"
		})
		if found, rows := ranked(t, s, "merger"); rows != "" || found.Unknown != 0 {
			t.Errorf("others find %+v", found)
		}
		if found, rows := ranked(t, s, "party"); rows != "office/plan" || found.Tools[0].Description != "Plans the party" {
			t.Errorf("others find %+v", found)
		}
	}
}

func TestScoresTellNothingOfWhatATokenMayNotRead(t *testing.T) {
	t.Parallel()
	tokens := []http.Token{limited(), hashed("root", "root-secret", nil, "admin")}
	answer := func(names ...string) (rows string) {
		n := openShelves(t, tokens, names...)
		for _, path := range []string{"/v1/tools/search?q=dig+open+vault", "/v1/skills/search?q=agent+open+vault"} {
			var found struct{ Tools, Skills []struct{ Score float64 } }
			testkit.Until(t, "all records", func() bool {
				_, all := askWhole(t, "GET", n.data+path, "root-secret", "")
				return strings.Count(all, `"score"`) == len(names)
			})
			_, body := askWhole(t, "GET", n.data+path, "limited-secret", "")
			if err := json.Unmarshal([]byte(body[strings.Index(body, "{"):]), &found); err != nil || len(found.Tools)+len(found.Skills) != 1 {
				t.Fatalf("%s: %v", body, err)
			}
			rows += fmt.Sprint(found)
		}
		return rows
	}
	if among, alone := answer("open-1", "vault-1", "vault-of-open-gold"), answer("open-1"); among != alone {
		t.Errorf("the scores are %s, and without the hidden names %s", among, alone)
	}
}
