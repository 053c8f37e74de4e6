package plugins_test

import (
	"context"
	"net/http"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/model/loss"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
)

// handlerEntry returns a handler whose function has this body.
func handlerEntry(t *testing.T, body string) filter.Options {
	o := filter.Defaults()
	o.Name, o.Plugin = "h", filepath.Join(t.TempDir(), "h.js")
	testkit.WriteFile(t, o.Plugin, "/* edgecache\nname: h\nkind: handler\n*/\nexport default { async fetch(request, env, ctx) { const path = new URL(request.url).pathname; "+body+" } };")
	return o
}

// A clientCall has a mirror that answers each path with its name, and whose cache lacks /uncached.
type clientCall struct {
	method, path, tenant string
	sampled              bool
}

func (c *clientCall) Method() string       { return c.method }
func (c *clientCall) URL() string          { return "http://shop" + c.path + "?key=secret-query" }
func (c *clientCall) Headers() http.Header { return http.Header{"X-Tenant": {c.tenant}} }
func (c *clientCall) Body() *web.Body      { return nil }
func (c *clientCall) Client() netip.Addr   { return netip.Addr{} }

func (c *clientCall) Header(name string) []string { return c.Headers()[name] }

func (c *clientCall) Fetch(_ context.Context, r *web.Request) (*web.Response, error) {
	if c.sampled && strings.HasPrefix(r.URL, "/uncached") {
		return nil, web.ErrNotTried
	}
	return &web.Response{Status: http.StatusOK, Header: http.Header{}, Body: web.BodyOf([]byte(r.URL), false)}, nil
}

func (c *clientCall) Sample() web.Sample {
	if c.method != http.MethodGet {
		return nil
	}
	return func(context.Context) web.Call { return &clientCall{c.method, c.path, c.tenant, true} }
}

func hostOf(t *testing.T, o filter.Options) *plugins.Host {
	testkit.WithoutRace(t) // one goroutine compiles the engine, ten times as slowly
	h, err := plugins.NewHost([]filter.Options{o}, plugins.HostOptions{Options: guest.Defaults()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(h.Close)
	return h
}

// compare tries another version of the running handler.
func compare(t *testing.T, h *plugins.Host, next filter.Options) guest.Comparison {
	t.Helper()
	var err error
	if next.Loaded, err = h.StageFilter(next, nil); err != nil {
		t.Fatal(err)
	}
	running := h.FilterOptions()
	return h.CompareHandlers(t.Context(), running[0], next)
}

// endless answers with events that never end.
const endless = `return new Response(new ReadableStream({start: () => setInterval(() => {}, 1e6)}), {headers: {"content-type": "text/event-stream"}});`

func TestAReloadRemovesAHandlerWhoseResponseStillFlows(t *testing.T) {
	h := hostOf(t, handlerEntry(t, endless))
	result, err := h.Handlers()[0].Handle(t.Context(), &clientCall{method: "GET", path: "/a"})
	if err != nil {
		t.Fatal(err)
	}
	plan, err := h.Prepare(nil)
	if err != nil {
		t.Fatal(err)
	}
	plan.Commit()
	select {
	case <-result.Done:
		t.Error("the reload has cut the response")
	default:
	}
	result.Body.Close()
	<-result.Done
}

func TestAHandlersNewVersionIsComparedOnSampledReads(t *testing.T) {
	const prelude = `const tenant = request.headers.get("x-tenant"); `
	const passes = `return fetch(path);`
	h := hostOf(t, handlerEntry(t, prelude+passes))
	calls := []*clientCall{{method: "GET", path: "/a"}, {method: "GET", path: "/uncached"}, {method: "POST", path: "/a"}}
	for range 200 {
		calls = append(calls, &clientCall{method: "GET", path: "/a"})
	}
	for _, c := range append(calls, &clientCall{method: "GET", path: "/a", tenant: "secret-tenant"}) {
		if _, err := h.Handlers()[0].Handle(t.Context(), c); err != nil {
			t.Fatal(err)
		}
	}
	before := h.Status()[0].Calls
	for _, row := range []struct {
		name, first         string
		requests, differing int
		shown, refusal      string
	}{
		{"the same", "", 2, 0, "", ""},
		{"a header", `return new Response(path, {headers: {"x-for": tenant || "-"}});`, 2, 2, "X-For", ""},
		{"a body for one tenant", `if (tenant) return fetch("/" + tenant);`, 2, 1, "another body", ""},
		{"a refusal", `if (tenant) return new Response(null, {status: 403});`, 2, 1, "status 403", ""},
		{"a lost route", `if (tenant) return new Response(null, {status: 404});`, 2, 1, "status 404", "1 of 2 requests"},
		{"an empty body", `if (tenant) return new Response("");`, 2, 1, "0 bytes", "1 of 2 requests"},
		{"an exception", `if (tenant) throw new Error(tenant + request.url);`, 2, 1, ": Error; its message may quote the request", "fails for 1 of 2 requests"},
		{"the place of an exception", `if (tenant) null[tenant];`, 2, 1, "guest: h.js:", ": TypeError; "},
		{"a router's exception", `if (tenant) return new Response(tenant, {status: 500});`, 2, 1, "status 500", "fails for 1 of 2 requests"},
		{"the clock", `return new Response(String(Date.now()));`, 0, 0, "", ""},
		{"an endless stream", endless, 0, 0, "", ""},
		{"an input that is not cached", `return fetch("/uncached").catch(() => new Response(null, {status: 500}));`, 0, 0, "", ""},
		{"a write", `if (request.method !== "GET") throw new Error("repeated");`, 2, 0, "", ""},
	} {
		c := compare(t, h, handlerEntry(t, prelude+row.first+passes+" "))
		r, shown := c.Report(), ""
		for _, d := range r.Differences {
			shown += d.Service + d.Request + d.Running + d.New
		}
		counted := r.Requests == row.requests && r.Differing == row.differing
		refused := strings.Contains(r.Refusal, row.refusal) && (r.Refusal == "") == (row.refusal == "")
		if !counted || !refused || !strings.Contains(shown, row.shown) {
			t.Errorf("%s: %+v", row.name, r)
		}
		if strings.Contains(shown+r.Refusal, "secret") {
			t.Errorf("%s shows a secret: %+v", row.name, r)
		}
	}
	if s := h.Status()[0]; s.Calls != before || s.Running.Failed != 0 {
		t.Errorf("the trials count in the status: %+v", s)
	}
}

func TestOnlyTheFailuresThatAHandlersFormerVersionLacksAreNew(t *testing.T) {
	h := hostOf(t, handlerEntry(t, `throw new Error("always");`))
	former := handlerEntry(t, `if (path === "/bad") throw new Error("too"); return fetch(path);`)
	for _, path := range []string{"/a", "/bad", "/bad", "/bad"} {
		if _, err := h.Handlers()[0].Handle(t.Context(), &clientCall{method: "GET", path: path}); err == nil {
			t.Fatal("no failure")
		}
	}
	if _, err := h.Fixture("h", ""); err == nil || !strings.Contains(err.Error(), "no call of a handler") {
		t.Errorf("a fixture of a failure: %v", err)
	}
	if fresh, err := h.RecheckFilter(t.Context(), former); fresh != 1 || err != nil {
		t.Errorf("%d new failures, want 1: %v", fresh, err)
	}
}

func TestAGuardsTrialCountsRefusalsAndAdmissionsApartFromFailures(t *testing.T) {
	const admits, passes = `return ctx.admit();`, `return fetch(path);`
	status := func(code string) string { return `return new Response(null, {status: ` + code + `});` }
	h := hostOf(t, handlerEntry(t, admits))
	if _, err := h.Handlers()[0].Handle(t.Context(), &clientCall{method: "GET", path: "/a"}); err != nil {
		t.Fatal(err)
	}
	strict, _ := loss.Parse("0%")
	for _, row := range []struct{ was, is, change string }{
		{admits, status("403"), "refuses"},
		{admits, status("404"), "refuses"},
		{admits, status("302"), "refuses"},
		{admits, `return ctx.admit({until: 1000});`, "refuses"},
		{passes, status("401"), "refuses"},
		{passes, "Date.now(); " + status("403"), "refuses"},
		{admits, status("503"), "vanishes"},
		{admits, `throw new Error("no");`, "fails"},
		{status("302"), admits, "admits"},
		{"Date.now(); " + status("403"), admits, "admits"},
		{status("401"), passes, "admits"},
		{status("401"), status("302"), "differs"},
		{status("404"), passes, "differs"},
	} {
		if err := h.Switch(handlerEntry(t, row.was)); err != nil {
			t.Fatal(err)
		}
		c := compare(t, h, handlerEntry(t, row.is))
		r := c.Report()
		refused, warned := row.change == "vanishes" || row.change == "fails", row.change == "refuses" || row.change == "admits"
		if len(r.Differences) != 1 || r.Differences[0].Change != row.change || (r.Refusal != "") != refused {
			t.Errorf("%v: %+v", row, r)
		}
		if strings.Contains(c.Warning(), row.change+" 1 of 1") != warned {
			t.Errorf("%v: the warning is %q", row, c.Warning())
		}
		if row.change == "refuses" && strict.Refusal(c.New, r.Losses) == "" {
			t.Errorf("%v passes a limit of 0%%", row)
		}
	}
}

func TestATrialWarnsOfTheRequestsThatItCannotTry(t *testing.T) {
	h := hostOf(t, handlerEntry(t, `return fetch(path);`))
	if _, err := h.Handlers()[0].Handle(t.Context(), &clientCall{method: "GET", path: "/uncached"}); err != nil {
		t.Fatal(err)
	}
	c := compare(t, h, handlerEntry(t, `return (await fetch(path)).jsn();`))
	if !strings.Contains(c.Warning(), "1 of 1 sampled requests were not tried") {
		t.Errorf("the warning is %q", c.Warning())
	}
}

func TestAHandlersSettingsAreJudgedLikeItsModule(t *testing.T) {
	o := handlerEntry(t, `return env.status ? new Response(null, {status: env.status}) : fetch(path);`)
	o.Config = map[string]any{"status": 0}
	h := hostOf(t, o)
	if _, err := h.Handlers()[0].Handle(t.Context(), &clientCall{method: "GET", path: "/a"}); err != nil {
		t.Fatal(err)
	}
	for status, refused := range map[int]bool{404: true, 403: false} {
		o.Config = map[string]any{"status": status}
		c := compare(t, h, o)
		if got := c.Report().Refusal; strings.Contains(got, "loses 1 of 1 requests") != refused || !refused && got != "" {
			t.Errorf("status %d: refusal %q", status, got)
		}
	}
}
