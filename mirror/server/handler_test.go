package server_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
)

// A script stands for a guest.
type script struct {
	run        func(g guest) *web.Response
	cacheable  bool
	runs, kept atomic.Int64
	unused     atomic.Value // the last text
}

// headerVolatile marks the response of a script that has read the clock.
const headerVolatile = "X-Volatile"

// A guest panics with an error where a script would throw.
type guest struct {
	web.Call
	ctx context.Context
}

func (s *script) Handle(ctx context.Context, c web.Call) (_ *web.Result, err error) {
	s.runs.Add(1)
	defer func() {
		if thrown := recover(); thrown != nil {
			err = thrown.(error)
		}
	}()
	watched := &urlWatcher{Call: c}
	r := s.run(guest{watched, ctx})
	if r.Status == 0 {
		return verdictOf(r, watched.saw), nil
	}
	return &web.Result{Response: *r, Cacheable: s.cacheable, Volatile: r.Header[headerVolatile] != nil}, nil
}

func (s *script) Kept() { s.kept.Add(1) }

func (s *script) Unused(path, what string) { s.unused.Store(path + ": " + what) }

func (g guest) send(r web.Request) *web.Response {
	r.Method = cmp.Or(r.Method, http.MethodGet)
	return must(g.Fetch(g.ctx, &r))
}

func (g guest) get(url string) *web.Response { return g.send(web.Request{URL: url}) }

func (g guest) forward() *web.Response {
	return g.send(web.Request{Method: g.Method(), URL: g.URL(), Inherits: true, Body: g.Body()})
}

func (g guest) header(name string) string { return strings.Join(g.Header(name), ", ") }

func textOf(r *web.Response) string { return string(must(r.Body.Load())) }

func text(body string) *web.Response {
	return &web.Response{Status: http.StatusOK, Header: http.Header{}, Body: web.BodyOf([]byte(body), false)}
}

func cacheable(run func(g guest) *web.Response) *script { return &script{run: run, cacheable: true} }

var versions atomic.Uint64

// on puts a script in front of a mirror.
func (s *script) on(mirror string, allow ...string) func(*config) {
	return func(c *config) {
		name := fmt.Sprint("script", len(c.handlers))
		c.handlers = append(c.handlers, web.Named{Handler: s, Name: name, Version: versions.Add(1), Registries: []string{mirror}, Allow: allow})
	}
}

func withMirror(name string, changes ...func(*mirror.Options)) func(*config) {
	return func(c *config) {
		o := mirror.Defaults()
		o.Name, o.Address = name, "/"+name
		for _, change := range changes {
			change(&o)
		}
		c.others = append(c.others, o)
	}
}

// api is the path of the mirror api on a port that has others.
const api = "/_mirrors/api"

func echoesPath(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "max-age=3600")
	body, _ := io.ReadAll(r.Body)
	fmt.Fprint(w, r.URL.Path, string(body))
}

func (r reply) kept() bool { return strings.HasSuffix(r.how(), "edgecache-handler; hit") }

func TestAHandlerSeesNoRequestThatAccessControlRefuses(t *testing.T) {
	s := cacheable(func(g guest) *web.Response {
		return text("token:" + g.header("Authorization") + g.header(web.HeaderToken))
	})
	n := start(t, echoesPath, s.on("api"), func(c *config) {
		c.mirror.RequireToken, c.http.Tokens = true, append(c.http.Tokens, token("a", "read"), token("b", "read"))
	})
	for range 2 {
		for _, name := range []string{"a", "b"} {
			if r := n.expect(200, "GET /x", bearer(name), "Edgecache-Token: c"); r.body != "token:"+name {
				t.Errorf("%s got %s", name, r)
			}
		}
		n.expect(401, "GET /x")
	}
	if s.runs.Load() != 2 {
		t.Errorf("%d runs", s.runs.Load())
	}
}

func TestAMirrorAnswersNobodyWithoutTheHandlerThatItNeeds(t *testing.T) {
	n := start(t, echoesPath, (&script{run: guest.forward}).on("api"))
	n.setup.Needs = []string{"script0"}
	n.Server.Move(n.setup)
	n.expect(200, "GET /x")
	n.setup.Needs = []string{"script0", "guard"}
	n.Server.Move(n.setup)
	if r := n.expect(503, "GET /x"); !strings.Contains(r.body, `"guard"`) {
		t.Error(r)
	}
}

func TestAHandlerFailsClosed(t *testing.T) {
	for name, c := range map[string]struct {
		status int
		run    func(g guest) *web.Response
	}{
		"an error":  {502, func(guest) *web.Response { panic(errors.New("a secret")) }},
		"busy":      {503, func(guest) *web.Response { panic(web.ErrBusy) }},
		"too soon":  {503, func(guest) *web.Response { panic(web.ErrTooSoon) }},
		"a status":  {502, func(guest) *web.Response { return &web.Response{Status: 101, Body: text("").Body} }},
		"no mirror": {502, func(g guest) *web.Response { return g.get("http://127.0.0.1:1/secret") }},
		"a purge":   {502, func(g guest) *web.Response { return g.send(web.Request{Method: "PURGE", URL: "/x"}) }},
		"waiting":   {504, func(g guest) *web.Response { <-g.ctx.Done(); panic(g.ctx.Err()) }},
		"a line out": {502, func(g guest) *web.Response {
			return g.send(web.Request{URL: "/x", Header: http.Header{"A": {"\r\nB: secret"}}})
		}},
		"a line back": {502, func(guest) *web.Response {
			r := text("secret")
			r.Header.Set("A", "\r\nB: secret")
			return r
		}},
	} {
		t.Run(name, func(t *testing.T) {
			n := start(t, echoesPath, cacheable(c.run).on("api"), func(to *config) {
				if c.status == 504 {
					to.mirror.Timeout = time.Millisecond
				}
			})
			if r := n.expect(c.status, "GET /x"); strings.Contains(r.String(), "secret") || len(n.calls()) > 0 {
				t.Errorf("%s, after %d calls", r, len(n.calls()))
			}
		})
	}
}

func TestABodyThatAHandlerWaitsForIsNotBlamedOnTheClient(t *testing.T) {
	s := &script{run: func(g guest) *web.Response {
		context.AfterFunc(g.ctx, g.Body().Close)
		return text(string(must(g.Body().Load())))
	}}
	n := start(t, echoesPath, s.on("api"), func(c *config) { c.mirror.Timeout = 10 * time.Millisecond })
	if r := n.dial().send(head("PUT /x", "Content-Length: 2") + "a").reply("PUT"); r.StatusCode != 504 {
		t.Error(r)
	}
}

func TestAClientThatLeavesEndsTheHandlerAndItsFetch(t *testing.T) {
	asked, ended := make(chan struct{}), make(chan struct{})
	n := start(t, func(_ http.ResponseWriter, r *http.Request) {
		close(asked)
		<-r.Context().Done()
		close(ended)
	}, (&script{run: guest.forward}).on("api"))
	c := n.dial().send(head("GET /x", "Cookie: passes"))
	<-asked
	c.Close()
	select {
	case <-ended:
	case <-time.After(testkit.Patience):
		t.Fatal("the request to the origin goes on")
	}
}

func TestHandlersOfOneMirrorStack(t *testing.T) {
	wraps := func(with string) *script {
		return cacheable(func(g guest) *web.Response { return text(with + "(" + textOf(g.forward()) + ")") })
	}
	first, second := wraps("first"), wraps("second")
	n := start(t, echoesPath, first.on("api"), second.on("api"))
	for range 3 {
		if r := n.expect(200, "GET /x"); r.body != "first(second(/x))" {
			t.Error(r)
		}
	}
	if second.runs.Load() != 1 || len(n.calls()) != 1 {
		t.Errorf("%d runs of the second, and %d calls", second.runs.Load(), len(n.calls()))
	}
}

func TestARequestGoesToTheNextVersionOfAHandlerThatHasEnded(t *testing.T) {
	n := start(t, echoesPath)
	var now atomic.Pointer[[]web.Named]
	next := []web.Named{{Handler: cacheable(func(guest) *web.Response { return text("next") }), Version: 2}}
	now.Store(&[]web.Named{{Handler: cacheable(func(guest) *web.Response { now.Store(&next); panic(web.ErrOver) }), Version: 1}})
	n.setup.Handlers = func() []web.Named { return *now.Load() }
	n.Server.Move(n.setup)
	if r := n.expect(200, "GET /x"); r.body != "next" {
		t.Error(r)
	}
}
