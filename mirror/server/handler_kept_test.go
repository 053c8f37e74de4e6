package server_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/mirror"
)

func joins(g guest) *web.Response { return text(textOf(g.get("/a")) + "+" + textOf(g.get("/b"))) }

func TestAKeptResultChangesWithEachInput(t *testing.T) {
	var version atomic.Int64
	s := cacheable(joins)
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", map[string]string{"/a": "max-age=3600", "/b": "max-age=600"}[r.URL.Path])
		w.Header().Set("Age", map[string]string{"/a": "100", "/b": "0"}[r.URL.Path])
		fmt.Fprint(w, version.Add(1))
	}, s.on("api"), func(c *config) { c.http.Tokens = append(c.http.Tokens, token("p", "invalidate")) })
	first, second := n.expect(200, "GET /both"), n.expect(200, "GET /both")
	if first.kept() || !second.kept() || second.body != "1+2" || !second.hit() {
		t.Errorf("%s\n%s", first, second)
	}
	if h := second.Header; h.Get("Cache-Control") != "max-age=600" || len(h.Get("Age")) != 3 || !strings.Contains(second.how(), "ttl=5") {
		t.Errorf("it is not as old and as fresh as its worst inputs: %s", second)
	}
	n.expect(304, "GET /both", "If-None-Match: "+first.Header.Get("Etag"))
	if r := n.expect(200, "PURGE /both", bearer("p")); !strings.Contains(r.body, "purge the URLs that it fetches") {
		t.Error(r)
	}
	n.expect(200, "PURGE /b", bearer("p"))
	if r := n.expect(200, "GET /both", "If-None-Match: "+first.Header.Get("Etag")); r.body != "1+3" || s.runs.Load() != 2 {
		t.Errorf("%s after %d runs", r, s.runs.Load())
	}
	if got := n.Stats().Fetches; got["hit"] != 5 || got["miss"]+got["revalidated"] != 3 {
		t.Errorf("each fetch counts once, also for a kept result: %v", got)
	}
}

func TestAResultIsKeptWhileTheOriginConfirmsItsInputsOrFails(t *testing.T) {
	var version, down atomic.Int64
	s := cacheable(joins)
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		tag := fmt.Sprintf(`"%d"`, version.Load())
		w.Header().Set("Etag", tag)
		w.Header().Set("X-Request-Id", fmt.Sprint(rand.Int()))
		switch {
		case down.Load() > 0:
			w.WriteHeader(http.StatusServiceUnavailable)
		case r.Header.Get("If-None-Match") == tag:
			w.WriteHeader(http.StatusNotModified)
		default:
			fmt.Fprint(w, version.Load())
		}
	}, s.on("api"))
	for i, want := range []string{"0+0", "0+0", "1+1", "1+1"} {
		version.Store(int64(i / 2))
		if r := n.expect(200, "GET /both"); r.body != want || r.kept() != (i%2 == 1) || len(n.calls()) != 2*(i+1) {
			t.Errorf("request %d: %s after %d calls", i, r, len(n.calls()))
		}
	}
	down.Store(1)
	if r := n.expect(200, "GET /both"); r.body != "1+1" || !r.kept() || !strings.Contains(r.how(), "ttl=-") {
		t.Errorf("in an outage: %s", r)
	}
}

func TestWhatIsNotKeptSaysWhy(t *testing.T) {
	for why, c := range map[string]struct {
		s       *script
		request string
		header  string
	}{
		"handler": {&script{run: guest.forward}, "GET /x", forAnHour},
		"method":  {cacheable(func(guest) *web.Response { return text("a") }), "DELETE /x", forAnHour},
		"input":   {cacheable(joins), "GET /x", "Cache-Control: private"},
		"cookie":  {cacheable(func(guest) *web.Response { r := text("a"); r.Header.Set("Set-Cookie", "a=b"); return r }), "GET /x", forAnHour},
	} {
		n := start(t, answers("a", c.header), c.s.on("api"))
		for range 3 {
			if r := n.expect(200, c.request); !strings.HasSuffix(r.how(), "detail="+why) {
				t.Errorf("%s: %s", why, r)
			}
		}
		told, _ := c.s.unused.Load().(string)
		if overruled := why == "input" || why == "cookie"; strings.HasPrefix(told, "/x: the node does not cache") != overruled {
			t.Errorf("%s: the handler is told %q", why, told)
		}
	}
}

func TestTheCookieOfAnExchangeIsNeverKept(t *testing.T) {
	s := cacheable(func(g guest) *web.Response { return text(g.forward().Header.Get("Set-Cookie")) })
	n := start(t, answers("a", "Cache-Control: public, max-age=3600", "Set-Cookie: session=first"), s.on("api"))
	if r := n.expect(200, "GET /x"); r.body != "session=first" || !strings.Contains(r.Header.Get("Cache-Control"), "private") {
		t.Error(r)
	}
	if r := n.expect(200, "GET /x"); r.body != "" {
		t.Error(r)
	}
}

func TestKeptResultsCountTowardsTheMemoryAndAreBounded(t *testing.T) {
	const memory, each = 8 << 20, 16 << 10
	s := cacheable(func(guest) *web.Response { return text(strings.Repeat("x", each)) })
	n := start(t, echoesPath, s.on("api"), func(c *config) { c.memory = memory })
	c := n.dial()
	for i := range 2 * memory / each {
		c.send(head(fmt.Sprint("GET /", i))).reply("GET")
	}
	if used := n.cache.Memory().Bytes; used < memory/16 || used > memory/8 {
		t.Errorf("%d bytes", used)
	}
}

// A program answers with all that it has read.
func program(seed uint64) func(g guest) *web.Response {
	return func(g guest) *web.Response { return text(readAtRandom(seed, g, g.URL(), 4)) }
}

// readAtRandom reads a request in ways that a seed and all that is known decide, and returns all that it has read.
func readAtRandom(seed uint64, g guest, known string, reads int) string {
	var seen []string
	for range reads {
		switch choose := rand.New(rand.NewPCG(seed, digestOf(known+strings.Join(seen, "|")))); choose.IntN(9) {
		case 0, 1:
			seen = append(seen, fmt.Sprintf("%q", g.Header([]string{"User-Agent", "X-Tenant", "Authorization", "Cookie"}[choose.IntN(4)])))
		case 2:
			seen = append(seen, fmt.Sprint(g.Headers()))
		case 3:
			seen = append(seen, textOf(g.get("/shared")))
		case 4:
			seen = append(seen, textOf(g.send(web.Request{URL: "/shared", Header: http.Header{"X-Tenant": g.Header("User-Agent")}})))
		case 5:
			seen = append(seen, g.URL())
		case 6:
			seen = append(seen, g.Method())
		default:
			seen = append(seen, textOf(g.send(web.Request{URL: []string{"/shared", "/private", "/agent"}[choose.IntN(3)], Inherits: true})))
		}
	}
	return strings.Join(seen, "|")
}

func digestOf(text string) (sum uint64) {
	for _, b := range []byte(text) {
		sum = 31*sum + uint64(b)
	}
	return sum
}

func TestAKeptResultAlwaysEqualsANewRun(t *testing.T) { compareWithNewRuns(t, 12, program) }

func TestAKeptVerdictAlwaysEqualsANewRun(t *testing.T) { compareWithNewRuns(t, 24, guardOf) }

// neverKept takes the time from each verdict of a program.
func neverKept(run func(guest) *web.Response) *script {
	return &script{run: func(g guest) *web.Response {
		r := run(g)
		r.Header.Del(headerUntil)
		return r
	}}
}

func compareWithNewRuns(t *testing.T, seeds uint64, programOf func(seed uint64) func(guest) *web.Response) {
	var kept, asked atomic.Int64
	for seed := range seeds {
		var version atomic.Int64
		keeps, runs := cacheable(programOf(seed)), neverKept(programOf(seed))
		var now atomic.Pointer[[]web.Named]
		n := start(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Cache-Control", "max-age=3600")
			switch r.URL.Path {
			case "/private":
				w.Header().Set("Cache-Control", "private")
			case "/agent":
				w.Header().Set("Vary", "User-Agent")
				fmt.Fprint(w, r.Header["User-Agent"])
			}
			fmt.Fprint(w, r.URL.Path, version.Load(), r.Header["X-Tenant"], r.Header["Authorization"], r.Header["Cookie"])
		}, func(c *config) {
			c.http.Tokens = append(c.http.Tokens, token("p", "invalidate"))
			if seed%2 == 0 {
				c.mirror.Credentials = mirror.CredentialsSeparate
			}
		})
		n.setup.Handlers = func() []web.Named { return *now.Load() }
		n.Server.Move(n.setup)
		choose := rand.New(rand.NewPCG(seed, 1))
		for round := range 4 {
			requests := randomRequests(choose, 60)
			now.Store(&[]web.Named{{Handler: keeps, Version: 1}})
			got := n.askAll(requests)
			now.Store(&[]web.Named{{Handler: runs, Version: 2}})
			for i, want := range n.askAll(requests) {
				if got[i].body != want.body || got[i].Header.Get("Vary") != want.Header.Get("Vary") {
					t.Fatalf("seed %d, round %d: %q got\n%s\nand a new run gives\n%s", seed, round, requests[i], got[i], want)
				}
				if strings.HasPrefix(requests[i], "GET") && strings.Contains(want.body, "user") && !strings.Contains(got[i].Header.Get("Cache-Control"), "private") {
					t.Fatalf("seed %d: %s is not private", seed, got[i])
				}
			}
			version.Add(1)
			n.expect(200, "PURGE /*", bearer("p"))
		}
		kept.Add(keeps.kept.Load())
		asked.Add(keeps.kept.Load() + keeps.runs.Load())
	}
	if kept.Load() < asked.Load()/10 {
		t.Errorf("only %d of %d results were kept ones", kept.Load(), asked.Load())
	}
}

func randomRequests(choose *rand.Rand, count int) (requests []string) {
	for range count / 3 {
		var headers []string
		for _, some := range [][]string{
			{"User-Agent: a", "User-Agent: b"}, {"X-Tenant: a", "X-Tenant: b", "X-Tenant: a\r\nX-Tenant: b", "X-Tenant:"},
			{"Authorization: user1", "Authorization: user2", "Cookie: user1", "", "", ""},
		} {
			headers = append(headers, some[choose.IntN(len(some))])
		}
		requests = append(requests, head(fmt.Sprint([]string{"GET /", "OPTIONS /"}[choose.IntN(8)/7], choose.IntN(3)), slices.DeleteFunc(headers, func(h string) bool { return h == "" })...))
	}
	return slices.Repeat(requests, 3)
}

func (n *node) askAll(requests []string) []reply {
	const clients = 4
	replies := make([]reply, len(requests))
	var asking sync.WaitGroup
	for first := range clients {
		c := n.dial()
		asking.Go(func() {
			defer c.Close()
			for i := first; i < len(requests); i += clients {
				replies[i] = c.send(requests[i]).reply("GET")
			}
		})
	}
	asking.Wait()
	return replies
}
