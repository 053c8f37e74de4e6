package mcp_test

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
	"github.com/edgecache/edgecache/registry/serverjson"
)

func catalogue(t testing.TB) *registrytest.Fake {
	f := registrytest.NewFake("a")
	server(t, f, "io.x/alpha", "1.0.0", "1.2.0", "1.10.0")
	server(t, f, "io.x/beta", "1.0.0", "2.0.0/deleted")
	server(t, f, "io.x/gone", "1.0.0/deleted")
	server(t, f, "IO.y/Alphabet", "0.1.0/deprecated")
	return f
}

func TestAListHasWhatItsParametersSay(t *testing.T) {
	t.Parallel()
	n := start(t, nil, catalogue(t))
	for query, want := range map[string]string{
		"":                                "IO.y/Alphabet@0.1.0 io.x/alpha@1.0.0 io.x/alpha@1.10.0 io.x/alpha@1.2.0 io.x/beta@1.0.0",
		"version=latest":                  "IO.y/Alphabet@0.1.0 io.x/alpha@1.10.0 io.x/beta@1.0.0",
		"version=1.0.0":                   "io.x/alpha@1.0.0 io.x/beta@1.0.0",
		"version=1.0.0&include_deleted=1": "io.x/alpha@1.0.0 io.x/beta@1.0.0 io.x/gone@1.0.0",
		"search=ALPHA&version=latest":     "IO.y/Alphabet@0.1.0 io.x/alpha@1.10.0",
		"search=x/a":                      "io.x/alpha@1.0.0 io.x/alpha@1.10.0 io.x/alpha@1.2.0",
		"search=%25%25%25":                "",
		"search=&limit=&cursor=&version=&updated_since=&include_deleted=&more=1": "IO.y/Alphabet@0.1.0 io.x/alpha@1.0.0 io.x/alpha@1.10.0 io.x/alpha@1.2.0 io.x/beta@1.0.0",
		"updated_since=2026-01-01T00:00:01.5Z":                                   "io.x/alpha@1.10.0 io.x/alpha@1.2.0 io.x/beta@2.0.0",
		"updated_since=2026-01-01T01:00:01.5%2B01:00&include_deleted=true":       "io.x/alpha@1.10.0 io.x/alpha@1.2.0 io.x/beta@2.0.0",
		"updated_since=2027-01-01T00:00:00Z":                                     "",
	} {
		if rows, next := n.rows(t, "/v0.1/servers?"+query); rows != want || next != "" {
			t.Errorf("?%s: %s, cursor %q; want %s", query, rows, next, want)
		}
	}
	if rows, _ := n.rows(t, "/v0.1/servers/"); !strings.HasPrefix(rows, "IO.y/Alphabet@0.1.0") {
		t.Errorf("with a slash at the end: %s", rows)
	}
}

// A mirror that asks for changes would otherwise never see those of a file.
func TestAVersionWithoutATimeCountsAsChanged(t *testing.T) {
	t.Parallel()
	element, err := serverjson.Parse([]byte(`{"server":{"name":"io.x/timeless","version":"1.0.0"}}`))
	if err != nil {
		t.Fatal(err)
	}
	f := catalogue(t)
	f.PutRecord(serverjson.Record("io.x/timeless", []serverjson.Element{element}))
	if rows, _ := start(t, nil, f).rows(t, "/v0.1/servers?updated_since=2027-01-01T00:00:00Z"); rows != "io.x/timeless@1.0.0" {
		t.Errorf("the changes are %q", rows)
	}
}

func TestAWrongParameterIsExplained(t *testing.T) {
	t.Parallel()
	n := start(t, nil, catalogue(t))
	for query, want := range map[string]struct {
		status int
		text   string
	}{
		"limit=0":                   {422, "1 to 100"},
		"limit=101":                 {422, "1 to 100"},
		"limit=x":                   {422, "1 to 100"},
		"search=ab":                 {422, "3 characters"},
		"search=+ab+":               {422, "3 characters"},
		"include_deleted=maybe":     {422, "true or false"},
		"updated_since=yesterday":   {400, "2026-08-07T13:15:04.280Z"},
		"cursor=io.x%2Falpha:1.0.0": {400, "nextCursor"},
		"cursor=YQ":                 {400, "nextCursor"},
		"updated_since=2026-01-01T00:00:00Z&include_deleted=0": {400, "leave out include_deleted"},
	} {
		if r := n.get(t, "/v0.1/servers?"+query); r.status != want.status || !strings.Contains(r.body, want.text) {
			t.Errorf("?%s: %d %s, want %d with %q", query, r.status, r.body, want.status, want.text)
		}
	}
}

func TestPagesHaveEachRowOnce(t *testing.T) {
	t.Parallel()
	f := catalogue(t)
	for i := range 150 {
		server(t, f, fmt.Sprintf("io.z/srv-%03d", i), "1.0.0", "1.1.0")
	}
	n := start(t, nil, f)
	for _, query := range []string{"", "&version=latest", "&search=srv", "&updated_since=2026-01-01T00:00:01.5Z"} {
		var want string
		for _, limit := range []int{100, 7, 50} {
			var all []string
			next := ""
			for pages := 0; pages == 0 || next != ""; pages++ {
				var rows string
				if rows, next = n.rows(t, fmt.Sprintf("/v0.1/servers?limit=%d%s&cursor=%s", limit, query, next)); rows == "" {
					t.Fatalf("limit %d%s: page %d is empty", limit, query, pages)
				}
				if next != url.QueryEscape(next) {
					t.Fatalf("the cursor %q needs encoding, which VS Code does not do", next)
				}
				all = append(all, rows)
			}
			got := strings.Join(all, " ")
			if want == "" {
				want = got
			}
			if got != want || len(strings.Fields(got)) < 150 {
				t.Errorf("limit %d%s: %d rows, want the same as with limit 100", limit, query, len(strings.Fields(got)))
			}
		}
	}
}

func TestACursorOutlivesItsRow(t *testing.T) {
	t.Parallel()
	f := catalogue(t)
	n := start(t, nil, f)
	rows, next := n.rows(t, "/v0.1/servers?limit=3")
	if rows != "IO.y/Alphabet@0.1.0 io.x/alpha@1.0.0 io.x/alpha@1.10.0" {
		t.Fatalf("the first page has %s", rows)
	}
	f.Remove("io.x/alpha")
	testkit.Until(t, "the server is gone", func() bool { return n.get(t, "/v0.1/servers/io.x%2Falpha/versions").status == 404 })
	other := start(t, nil, catalogue(t))
	if rows, _ = n.rows(t, "/v0.1/servers?cursor="+next); rows != "io.x/beta@1.0.0" {
		t.Errorf("after the row is gone, the next page has %s", rows)
	}
	if rows, _ = other.rows(t, "/v0.1/servers?cursor="+next); rows != "io.x/alpha@1.2.0 io.x/beta@1.0.0" {
		t.Errorf("on another node, the next page has %s", rows)
	}
}

// VS Code leaves out the search when it asks for the next page.
func TestACursorKeepsTheSearch(t *testing.T) {
	t.Parallel()
	n := start(t, nil, catalogue(t))
	_, next := n.rows(t, "/v0.1/servers?limit=1&version=latest&search=alpha")
	if rows, next := n.rows(t, "/v0.1/servers?limit=50&version=latest&cursor="+next); rows != "io.x/alpha@1.10.0" || next != "" {
		t.Errorf("the next page has %s and the cursor %q", rows, next)
	}
}

func TestAllRegistriesCountTogether(t *testing.T) {
	t.Parallel()
	first, second := registrytest.NewFake("a"), catalogue(t)
	server(t, first, "io.x/alpha", "9.0.0")
	server(t, first, "io.x/own", "1.0.0")
	n := start(t, nil, first, second)
	if rows, _ := n.rows(t, "/v0.1/servers"); rows != "IO.y/Alphabet@0.1.0 io.x/alpha@9.0.0 io.x/beta@1.0.0 io.x/own@1.0.0" {
		t.Errorf("the list has %s", rows)
	}
}

// A mirror that asks for changes takes an empty page for the end.
func TestAListAsksForFewNamesThatTheNodeLacks(t *testing.T) {
	t.Parallel()
	f := registrytest.NewFake("a")
	f.Caps.Watch, f.Caps.WatchList = false, false
	for i := range 2500 {
		server(t, f, fmt.Sprintf("io.z/srv-%04d", i), "1.0.0")
	}
	server(t, f, "io.z/srv-2000", "1.0.0", "1.1.0", "1.2.0")
	server(t, f, "io.z/srv-2400", "1.0.0", "1.1.0", "1.2.0")
	n := start(t, func(o *cache.Options, _ *http.Options, _ *http.Deps) {
		o.Registries[0].WarmAll, o.TTL = false, time.Hour
	}, f)
	if rows, _ := n.rows(t, "/v0.1/servers?limit=10"); len(strings.Fields(rows)) != 10 || f.Calls("") > 11 {
		t.Errorf("%d lookups in the registry for a page with %s", f.Calls(""), rows)
	}
	const changes = "/v0.1/servers?limit=10&updated_since=2026-01-01T00:00:03Z"
	rows, next := n.rows(t, changes)
	if calls := f.Calls(""); rows != "io.z/srv-2000@1.2.0" || next == "" || calls > 2400 {
		t.Errorf("%d lookups in the registry for the changes %s and the cursor %q", calls, rows, next)
	}
	if rows, next = n.rows(t, changes+"&cursor="+next); rows != "io.z/srv-2400@1.2.0" || next != "" {
		t.Errorf("the next page has %s and the cursor %q", rows, next)
	}
}

func TestAFilterThatDeniesMostLeavesNoEmptyPage(t *testing.T) {
	t.Parallel()
	f := registrytest.NewFake("a")
	for i := range 1500 {
		server(t, f, fmt.Sprintf("io.z/srv-%04d", i), "1.0.0")
	}
	few := registry.FilterFunc(func(_ registry.Attrs, rec *registry.Record, _ *registry.Selection) error {
		if strings.HasSuffix(rec.Key.Name, "499") {
			return nil
		}
		return &registry.Deny{Filter: "few"}
	})
	n := start(t, func(_ *cache.Options, _ *http.Options, d *http.Deps) {
		d.Answerer.Filters = func() []registry.NamedFilter { return []registry.NamedFilter{{Name: "few", Filter: few}} }
	}, f)
	rows, next := n.rows(t, "/v0.1/servers?limit=1")
	if rows != "io.z/srv-0499@1.0.0" || next == "" {
		t.Errorf("the first page has %s and the cursor %q", rows, next)
	}
	if rows, next = n.rows(t, "/v0.1/servers?limit=1&cursor="+next); rows != "io.z/srv-1499@1.0.0" || next != "" {
		t.Errorf("the second page has %s and the cursor %q", rows, next)
	}
}

func TestAListOfWhichNothingCanBeServedIsNotEmpty(t *testing.T) {
	t.Parallel()
	f := catalogue(t)
	n := start(t, nil, unreadable{f})
	for _, path := range []string{"/v0.1/servers", "/v0.1/servers?search=alpha"} {
		if r := n.get(t, path); r.status != 503 {
			t.Errorf("%s: %+v; want 503", path, r)
		}
	}
}

func TestASearchFailsOnlyForServersThatItsClientMaySee(t *testing.T) {
	t.Parallel()
	f := registrytest.NewFake("a")
	server(t, f, "io.x/open", "1.0.0")
	server(t, f, "io.x/secret", "1.0.0")
	gate := registry.FilterFunc(func(_ registry.Attrs, rec *registry.Record, _ *registry.Selection) error {
		if rec.Key.Name == "io.x/secret" {
			return &registry.Deny{Filter: "gate"}
		}
		return nil
	})
	n := start(t, func(_ *cache.Options, _ *http.Options, d *http.Deps) {
		d.Answerer.Filters = func() []registry.NamedFilter { return []registry.NamedFilter{{Name: "gate", Filter: gate}} }
	}, unreadable{f})
	for search, want := range map[string]int{"open": 503, "io.x": 503, "secret": 200, "absent": 200} {
		if r := n.get(t, "/v0.1/servers?search="+search); r.status != want || strings.Contains(r.body, "secret") {
			t.Errorf("%s: %+v; want %d", search, r, want)
		}
	}
}

func TestALaterPageThatFailsIsNotEmpty(t *testing.T) {
	t.Parallel()
	_, next := start(t, nil, catalogue(t)).rows(t, "/v0.1/servers?limit=1")
	if r := start(t, nil, unreadable{catalogue(t)}).get(t, "/v0.1/servers?cursor="+next); next == "" || r.status != 503 {
		t.Errorf("after %q: %+v; want 503", next, r)
	}
}

// An unreadable registry lists names, and fails for each of them.
type unreadable struct{ *registrytest.Fake }

func (unreadable) Can() registry.Capabilities { return registry.Capabilities{List: true} }

func (unreadable) Lookup(context.Context, string, *registry.Record) (*registry.Record, error) {
	return nil, &registry.UpstreamError{Status: 403, Err: errors.New("refused")}
}

func TestNoEntryShowsARemoteThatAFilterHides(t *testing.T) {
	t.Parallel()
	f := registrytest.NewFake("a")
	for _, name := range []string{"open", "secret"} {
		e, err := serverjson.Parse([]byte(`{"server": {"name": "io.x/` + name + `", "version": "1.0.0", "remotes": [{"type": "sse", "url": "https://` + name + `.example/sse"}]}}`))
		if err != nil {
			t.Fatal(err)
		}
		f.PutRecord(serverjson.Record(e.Name, []serverjson.Element{e}))
	}
	hide := registry.FilterFunc(func(_ registry.Attrs, rec *registry.Record, sel *registry.Selection) error {
		if rec.Instances[0].Main().Address == "secret.example" {
			*sel = registry.Selection{}
		}
		return nil
	})
	n := start(t, func(_ *cache.Options, _ *http.Options, d *http.Deps) {
		d.Answerer.Filters = func() []registry.NamedFilter {
			return []registry.NamedFilter{{Name: "hide", Filter: hide, NeverDenies: true}}
		}
	}, f)
	for path, want := range map[string]int{
		"/v0.1/servers": 200, "/v0.1/servers?search=secret": 200, "/v0.1/servers/io.x%2Fopen/versions/latest": 200,
		"/v0.1/servers/io.x%2Fsecret/versions": 404, "/v0.1/servers/io.x%2Fsecret/versions/latest": 404, "/v1/services/io.x%2Fsecret?view=document": 404,
	} {
		if r := n.get(t, path); r.status != want || strings.Contains(r.body, "secret.example") {
			t.Errorf("%s: %+v; want %d", path, r, want)
		}
	}
}
