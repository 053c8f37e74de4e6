package server_test

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A urlWatcher notes what a kit does: whether the script has seen the URL.
type urlWatcher struct {
	web.Call
	saw bool
}

func (w *urlWatcher) URL() string {
	w.saw = true
	return w.Call.URL()
}

// headerUntil has the end of a script's verdict, in Unix nanoseconds.
const headerUntil = "X-Until"

// admit returns what stands for a verdict. A change "Name:" removes a header.
func admit(lasts time.Duration, changes ...string) *web.Response {
	r := &web.Response{Header: http.Header{}, Body: web.BodyOf(nil, false)}
	if lasts != 0 {
		r.Header.Set(headerUntil, fmt.Sprint(time.Now().Add(lasts).UnixNano()))
	}
	for _, change := range changes {
		name, value, _ := strings.Cut(change, ":")
		r.Header[name] = strings.Fields(value)
	}
	return r
}

func verdictOf(r *web.Response, sawURL bool) *web.Result {
	made := &web.Result{Response: *r, Verdict: &web.Verdict{AllURLs: !sawURL}, Volatile: r.Header[headerVolatile] != nil}
	if until := r.Header.Get(headerUntil); until != "" {
		made.Verdict.Until = time.Unix(0, must(strconv.ParseInt(until, 10, 64)))
	}
	r.Header.Del(headerUntil)
	return made
}

func refusal() *web.Response {
	r := text("no")
	r.Status = http.StatusUnauthorized
	return r
}

// checksLogin admits the logins that begin with "good".
func checksLogin(g guest) *web.Response {
	if !strings.HasPrefix(g.header("Authorization"), "good") {
		return refusal()
	}
	return admit(time.Hour, "Authorization:")
}

const asAnn, asBob = "Authorization: good-ann", "Authorization: good-bob"

func TestAGuardRunsOnceForATokenAndItsClientsShareTheEntries(t *testing.T) {
	s := &script{run: checksLogin}
	n := start(t, answers("a", forAnHour, "Cdn-Cache-Control: max-age=60", "Surrogate-Control: max-age=60"), s.on("api"))
	if r := n.expect(200, "GET /a", asAnn); !strings.HasSuffix(r.how(), ", edgecache-handler; fwd=miss; stored") {
		t.Error(r)
	}
	n.expect(200, "GET /b", asAnn)
	n.expect(200, "GET /a", asBob)
	r := n.expect(200, "HEAD /b", asBob)
	if !r.hit() || !r.kept() || s.runs.Load() != 2 || len(n.calls()) != 2 || n.lastCall().Header["Authorization"] != nil {
		t.Errorf("%s after %d runs and %d calls", r, s.runs.Load(), len(n.calls()))
	}
	h := r.Header
	if h.Get("Vary") != "Authorization" || h["Cache-Control"][1] != "private" || h["Cdn-Cache-Control"] != nil || h["Surrogate-Control"] != nil {
		t.Errorf("a cache in front could answer past the guard: %s", r)
	}
	c := n.dial()
	c.send(head("GET /a", asAnn)).reply("GET")
	for _, other := range []string{"Authorization: bad", "X: y"} {
		if r := c.send(head("GET /a", other)).reply("GET"); r.StatusCode != 401 || strings.Contains(r.how(), ",") {
			t.Errorf("on the connection of an admitted request: %s", r)
		}
	}
}

func TestAVerdictHoldsOnlyForWhatTheGuardCouldHaveRead(t *testing.T) {
	for what, c := range map[string]struct {
		admits        func(g guest) bool
		good, refused string
	}{
		"path":      {func(g guest) bool { return strings.HasSuffix(g.URL(), "/a") }, head("GET /a"), head("GET /b")},
		"query":     {func(g guest) bool { return strings.HasSuffix(g.URL(), "/a") }, head("GET /a"), head("GET /a?b")},
		"method":    {func(g guest) bool { return g.Method() == "GET" }, head("GET /a"), head("DELETE /a")},
		"any body":  {func(g guest) bool { return g.Body() == nil }, head("POST /a"), head("POST /a", "Content-Length: 1") + "x"},
		"absence":   {func(g guest) bool { return g.Header("X-A") == nil }, head("GET /a"), head("GET /a", "X-A:")},
		"iteration": {func(g guest) bool { return len(g.Headers()) == 1 }, head("GET /a"), head("GET /a", "User-Agent: a")},
		"address":   {func(g guest) bool { return g.header(web.HeaderClient) == "192.0.2.1" }, head("GET /a", "X-Forwarded-For: 192.0.2.1"), head("GET /a", "X-Forwarded-For: 192.0.2.2")},
		"forwarded": {func(g guest) bool { return textOf(g.send(web.Request{URL: "/check", Inherits: true})) == "a" }, head("GET /a", "X-Tenant: a"), head("GET /a", "X-Tenant: b")},
	} {
		s := &script{run: func(g guest) *web.Response {
			if c.admits(g) {
				return admit(time.Hour)
			}
			return refusal()
		}}
		n := start(t, func(w http.ResponseWriter, r *http.Request) {
			answers(r.Header.Get("X-Tenant"), forAnHour)(w, r)
		}, s.on("api"), func(c *config) { c.http.TrustedProxies = []string{"127.0.0.1/32"} })
		n.dial().send(c.good).reply("GET")
		if r := n.dial().send(c.good).reply("GET"); r.StatusCode != 200 || !r.kept() {
			t.Errorf("%s: the same request got %s", what, r)
		}
		if r := n.dial().send(c.refused).reply("GET"); r.StatusCode != 401 {
			t.Errorf("%s: another request got %s", what, r)
		}
	}
}

func TestAVerdictThatIsNotKeptSaysWhy(t *testing.T) {
	for why, run := range map[string]func(g guest) *web.Response{
		"handler": func(guest) *web.Response { return admit(0) },
		"chance":  func(guest) *web.Response { return admit(time.Hour, headerVolatile+": 1") },
		"input":   func(g guest) *web.Response { g.send(web.Request{Method: "DELETE", URL: "/"}); return admit(time.Hour) },
		"body":    func(g guest) *web.Response { must(g.Body().Load()); return admit(time.Hour) },
	} {
		n := start(t, echoesPath, cacheable(run).on("api"))
		for range 2 {
			if r := n.dial().send(head("POST /x", "Content-Length: 1") + "y").reply("POST"); r.body != "/xy" || !strings.HasSuffix(r.how(), "detail="+why) {
				t.Errorf("%s: %s", why, r)
			}
		}
	}
}

func TestAnAdmittedRequestGoesOnWithItsBody(t *testing.T) {
	reads := func(g guest) *web.Response { must(g.Body().Load()); return admit(time.Hour) }
	tries := func(g guest) *web.Response { _, _ = g.Body().LoadUpTo(1, nil); return admit(time.Hour) }
	blind := func(guest) *web.Response { return admit(time.Hour) }
	for name, chain := range map[string][]func(guest) *web.Response{
		"unread": {blind}, "read": {reads}, "read twice": {reads, reads}, "too long to read": {tries}, "then fetched": {blind, reads, guest.forward},
	} {
		var handlers []func(*config)
		for _, run := range chain {
			handlers = append(handlers, (&script{run: run}).on("api"))
		}
		c := start(t, echoesPath, handlers...).dial()
		for i := range 3 {
			body := strings.Repeat(fmt.Sprint(i), 100_000)
			request := head("PUT /x", "Content-Length: 100000") + body
			if i == 2 && name != "too long to read" {
				request = head("PUT /x", "Transfer-Encoding: chunked") + "186a0\r\n" + body + "\r\n0\r\n\r\n"
			}
			if r := c.send(request).reply("PUT"); r.body != "/x"+body || r.kept() != (name == "unread" && i > 0 || name == "then fetched" && i > 0) {
				t.Errorf("%s, request %d: %s", name, i, r)
			}
		}
	}
}

func TestARequestWhoseBodyIsSpentDoesNotGoOn(t *testing.T) {
	for name, spend := range map[string]func(*web.Body){
		"a part": func(b *web.Body) { _, stream, _ := b.Take(); must(io.ReadFull(stream, make([]byte, 1))) },
		"closed": (*web.Body).Close,
	} {
		n := start(t, echoesPath, (&script{run: func(g guest) *web.Response { spend(g.Body()); return admit(time.Hour) }}).on("api"))
		if r := n.dial().send(head("PUT /x", "Content-Length: 2") + "ab").reply("PUT"); r.StatusCode != 502 || len(n.calls()) > 0 {
			t.Errorf("%s: %s", name, r)
		}
	}
}

func TestAClientCannotUndoTheChangesOfAGuard(t *testing.T) {
	s := &script{run: func(guest) *web.Response { return admit(time.Hour, "X-User: ann", "X-Admin:", "Host: other") }}
	n := start(t, echoesPath, s.on("api"))
	for _, request := range []string{"GET /a", "GET /b", "DELETE /a"} {
		n.expect(200, request, "X-User: root", "X-Admin: 1", "Connection: x-user")
		if r := n.lastCall(); fmt.Sprint(r.Header["X-User"], r.Header["X-Admin"]) != "[ann] []" || r.Host == "other" {
			t.Errorf("%s reached the origin with %v", request, r.Header)
		}
	}
}

func TestAVerdictEndsOnTime(t *testing.T) {
	t.Parallel()
	var lasts atomic.Int64
	s := &script{run: func(guest) *web.Response { return admit(time.Duration(lasts.Load())) }}
	n := start(t, echoesPath, s.on("api"))
	testkit.Until(t, "a short verdict is kept", func() bool {
		lasts.Add(int64(100 * time.Millisecond))
		return n.ask("GET /a").StatusCode == 200 && n.ask("GET /a").kept()
	})
	<-time.After(time.Duration(lasts.Swap(-1)))
	if r := n.expect(403, "GET /a"); !strings.Contains(r.body, "only until 20") {
		t.Error(r)
	}
}

func TestAVerdictEndsWithANewVersionAndWithItsInputs(t *testing.T) {
	values, revoked := registrytest.NewFake("values"), atomic.Bool{}
	putValue(values, "v", "open")
	s := &script{run: func(g guest) *web.Response {
		if textOf(g.get("/revoked")) == "true" || g.read("B", "v") != "200 open" {
			return refusal()
		}
		return admit(time.Hour)
	}}
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		answers(fmt.Sprint(revoked.Load()), forAnHour)(w, r)
	}, s.on("api"), bindsTo(values, registry.KindValue, "values"), withPurger)
	expectRuns := func(when string, status int, runs int64) {
		t.Helper()
		before := s.runs.Load()
		n.expect(status, "GET /a")
		if n.expect(status, "GET /b"); s.runs.Load()-before != runs {
			t.Errorf("%s: %d runs, want %d", when, s.runs.Load()-before, runs)
		}
	}
	expectRuns("at first", 200, 1)
	next := n.config.handlers[0]
	next.Version = versions.Add(1)
	n.setup.Handlers = func() []web.Named { return []web.Named{next} }
	n.Server.Move(n.setup)
	expectRuns("in a new version", 200, 1)
	putValue(values, "v", "closed")
	n.invalidateName(registry.ModeHard, "values", "v")
	expectRuns("after a change of the binding", 401, 2)
	putValue(values, "v", "open")
	n.invalidateName(registry.ModeHard, "values", "v")
	n.expect(200, "GET /a")
	revoked.Store(true)
	n.expect(200, "PURGE /revoked", bearer("p"))
	expectRuns("after a purge", 401, 2)
}

func TestAVerdictIsKeptWhileTheOriginConfirmsItsInput(t *testing.T) {
	var answer atomic.Int64
	answer.Store(http.StatusOK)
	s := &script{run: func(g guest) *web.Response {
		if g.get("/check").Status != http.StatusOK {
			return refusal()
		}
		return admit(time.Hour)
	}}
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/check" {
			w.Header().Set("Etag", `"1"`)
			w.WriteHeader(int(answer.Load()))
		} else {
			echoesPath(w, r)
		}
	}, s.on("api"))
	for _, status := range []int64{200, 304} {
		answer.Store(status)
		if r := n.dial().send(head("PUT /a", "Content-Length: 1") + "b").reply("PUT"); r.body != "/ab" || s.runs.Load() != 1 {
			t.Errorf("with %d: %s after %d runs", status, r, s.runs.Load())
		}
	}
	answer.Store(http.StatusGone)
	testkit.Until(t, "the origin is asked again, and the verdict ends", func() bool { return n.ask("PUT /a", "Content-Length: 0").StatusCode == 401 })
}

func TestAHandlerBehindAGuardKeepsOneResultForAllTokens(t *testing.T) {
	check, join := &script{run: checksLogin}, cacheable(joins)
	n := start(t, echoesPath, check.on("api"), join.on("api"))
	n.expect(200, "GET /both", asAnn)
	if r := n.expect(200, "GET /both", asBob); r.body != "/a+/b" || join.runs.Load() != 1 || check.runs.Load() != 2 || !strings.Contains(fmt.Sprint(r.Header["Cache-Control"]), "private") {
		t.Errorf("%s after %d and %d runs", r, check.runs.Load(), join.runs.Load())
	}
	n.expect(401, "GET /both")
}

func TestAFetchThatAGuardAdmitsIsPrivateAndKeepsItsDirective(t *testing.T) {
	outer := cacheable(func(g guest) *web.Response {
		return text(textOf(g.send(web.Request{URL: "/a?secret", Inherits: true, Caching: &web.Caching{TTLs: anHour, Key: "k"}})))
	})
	n := start(t, func(w http.ResponseWriter, r *http.Request) { answers(r.RequestURI, forAnHour)(w, r) },
		outer.on("api"), (&script{run: checksLogin}).on("api"), func(c *config) { c.handlers[0].Services = []string{"outer"} })
	for range 2 {
		if r := n.expect(200, "GET /outer", asAnn); r.body != "/a?secret" || r.kept() || r.Header.Get("Vary") != "Authorization" || !strings.Contains(r.Header.Get("Cache-Control"), "private") {
			t.Error(r)
		}
	}
	if r := n.expect(200, "GET /outer"); r.body != "no" {
		t.Error(r)
	}
	if r := n.expect(200, "GET /a", asAnn); r.body != "/a" || len(n.calls()) != 2 {
		t.Errorf("a client got %s after %d calls", r, len(n.calls()))
	}
}

func TestInventedTokensDisplaceNoResponse(t *testing.T) {
	const memory, pages = 4 << 20, 20
	check, page := cacheable(checksLogin), cacheable(func(g guest) *web.Response { return text(textOf(g.forward())) })
	n := start(t, answers(strings.Repeat("x", 16<<10), forAnHour), check.on("api"), page.on("api"), func(c *config) { c.memory = memory })
	c := n.dial()
	readPages := func() {
		for i := range pages {
			c.send(head(fmt.Sprint("GET /", i), asAnn)).reply("GET")
		}
	}
	testkit.Until(t, "memory has counted each page and its result, which it does in batches", func() bool {
		readPages()
		return n.cache.Memory().Bytes >= 2*pages*16<<10
	})
	readPages()
	before := n.cache.Memory().Bytes
	for i := range 1500 {
		for _, login := range []string{"good", "good", "bad", "bad"} { // the second use makes it look worth keeping
			c.send(head("HEAD /0", fmt.Sprint("Authorization: ", login, i))).reply("HEAD")
		}
	}
	if used := n.cache.Memory().Bytes - before; used < memory/32 || used > memory/16 {
		t.Errorf("the verdicts take %d bytes", used)
	}
	if readPages(); len(n.calls()) != pages || page.runs.Load() != pages {
		t.Errorf("%d calls and %d runs for %d pages", len(n.calls()), page.runs.Load(), pages)
	}
}

// guardOf makes a guard of a program. All that it has read decides whether it admits, and goes to the origin as a digest.
func guardOf(seed uint64) func(g guest) *web.Response {
	return func(g guest) *web.Response {
		seen := readAtRandom(seed, g, "", 1+int(seed%3))
		if choose := rand.New(rand.NewPCG(seed, digestOf(seen))); choose.IntN(4) > 0 {
			return admit(time.Hour, "Authorization:", "Cookie:", fmt.Sprint("X-Tenant: ", digestOf(seen)))
		}
		return refusal()
	}
}
