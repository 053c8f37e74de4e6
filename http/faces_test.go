package http_test

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/registry"
)

// echo is a face that shows what it gets from the seam.
var echo = face.Face{Name: "mcp", Public: true, Routes: []face.Route{
	{Method: "GET", Pattern: "/echo/one/{name}", Serve: func(c face.Call) error {
		out, err := c.Lookup(registry.KindService, "", c.Name())
		if err != nil {
			return err
		}
		return c.Write(&out.Answer, "application/json", []byte(`"`+out.Record.Key.Name+" of "+c.Origin()+`"`))
	}},
	{Method: "GET", Pattern: "/echo/all", Serve: func(c face.Call) error {
		page, err := c.Names(&registry.NamesQuery{Limit: 10})
		if err != nil {
			return err
		}
		keys := []registry.Key{{Name: "missing"}}
		for _, row := range page.Rows {
			keys = append(keys, registry.Key{Name: row.Name})
		}
		var text []string
		for _, f := range c.LookupAll(registry.KindService, keys) {
			if f.Err == nil {
				text = append(text, f.Key.Name+"="+f.Result.Record.Key.Name)
			}
		}
		return c.Write(nil, "text/plain", []byte(strings.Join(text, " ")))
	}},
	{Method: "GET", Pattern: "/echo/raw/{rest}", Serve: func(c face.Call) error {
		first, _, _ := strings.Cut(c.Name(), "/")
		name, err := c.Unescape(first)
		if err != nil {
			return err
		}
		q, _ := c.Query("q")
		return c.Write(nil, "text/plain", []byte(c.Name()+" "+name+" "+q))
	}},
	{Method: "GET", Pattern: "/echo/fail", Serve: func(face.Call) error {
		return &face.Failure{Status: 410, Detail: "it is gone", RetryAfter: 2 * time.Second}
	}},
}}

func withEcho(names ...string) func(*http.Options, *http.Deps) {
	return func(o *http.Options, d *http.Deps) { o.Faces, d.Faces = names, []face.Face{echo} }
}

func TestAFaceAnswersFromTheEngine(t *testing.T) {
	e := newMemoryEngine()
	e.set("web", "a")
	e.set("api", "a")
	s := serve(t, e, withEcho("mcp"))
	for path, want := range map[string]struct {
		status int
		body   string
	}{
		"/echo/one/web":           {200, `"web of http://localhost"`},
		"/echo/one/none":          {404, "not-found"},
		"/echo/one/a//b":          {400, "empty segment"},
		"/echo/all":               {200, "api=api web=web"},
		"/echo/raw/a%2Fb/c?q=1+2": {200, "a%2Fb/c a/b 1 2"},
		"/echo/raw/a%2":           {400, "two hexadecimal digits"},
		"/echo/fail":              {410, "it is gone"},
	} {
		r := get(t, s.Addr(), path, "Origin: "+editor)
		if r.status != want.status || !strings.Contains(r.body, want.body) {
			t.Errorf("%s: %d %s, want %d with %s", path, r.status, r.body, want.status, want.body)
		}
		if r.header["access-control-allow-origin"] != editor {
			t.Errorf("%s: an editor may not read it", path)
		}
	}
	r := get(t, s.Addr(), "/echo/one/web")
	if r.header["age"] != "1" || !strings.HasPrefix(r.header["cache-status"], "edgecache; hit") {
		t.Errorf("the answer does not tell its age: %v", r.header)
	}
	if again := get(t, s.Addr(), "/echo/one/web", "If-None-Match: "+r.header["etag"]); again.status != 304 {
		t.Errorf("with the ETag: %d %s", again.status, again.body)
	}
	r = ask(t, s.Addr(), "OPTIONS", "/echo/all", "", "Origin: https://a.test", "Access-Control-Request-Method: GET")
	if r.status != 204 || r.header["access-control-allow-methods"] == "" {
		t.Errorf("preflight: %d %v", r.status, r.header)
	}
}

func TestTheConfigurationSaysWhichFacesThereAre(t *testing.T) {
	s := serve(t, newMemoryEngine(), withEcho("a2a"))
	if r := get(t, s.Addr(), "/echo/all"); r.status != 404 {
		t.Errorf("a face that is off answers %d", r.status)
	}
	s = serve(t, newMemoryEngine(), withEcho("mcp"))
	if r := get(t, s.AdminAddr(), "/echo/all"); r.status != 404 {
		t.Errorf("a face on the admin port answers %d", r.status)
	}
	s = serve(t, newMemoryEngine(), func(o *http.Options, d *http.Deps) {
		withEcho("mcp")(o, d)
		o.CORS = []string{"https://a.test"}
	})
	for origin, want := range map[string]string{"https://a.test": "https://a.test", "https://b.test": ""} {
		if r := get(t, s.Addr(), "/echo/all", "Origin: "+origin); r.header["access-control-allow-origin"] != want {
			t.Errorf("http.cors does not decide about %s: %v", origin, r.header)
		}
	}
}

// tooYoung is an engine that has no answer as young as a client may want it.
type tooYoung struct{ *memoryEngine }

func (e tooYoung) Lookup(ctx context.Context, q *registry.Query) (registry.Answer, error) {
	if q.MaxAge >= 0 {
		return registry.Answer{}, &registry.LookupError{Name: strings.Clone(q.Name), Err: registry.ErrTooOld}
	}
	return e.memoryEngine.Lookup(ctx, q)
}

func TestAFaceAnswersWithWhatTheNodeHolds(t *testing.T) {
	e := newMemoryEngine()
	e.set("web", "a")
	s := serve(t, e, func(o *http.Options, d *http.Deps) {
		withEcho("mcp")(o, d)
		d.Answerer.Engine = tooYoung{e}
	})
	for _, path := range []string{"/echo/one/web", "/echo/all"} {
		if r := get(t, s.Addr(), path, "Cache-Control: no-cache"); r.status != 200 || !strings.Contains(r.body, "web") {
			t.Errorf("%s: a client that wants a young answer gets %d %s", path, r.status, r.body)
		}
	}
	if r := get(t, s.Addr(), "/echo/fail"); r.header["retry-after"] != "2" {
		t.Errorf("the answer does not say when to ask again: %v", r.header)
	}
}

func TestAFaceMayNeedNoToken(t *testing.T) {
	who := face.Face{Name: "catalog", Public: true, Routes: []face.Route{{Method: "GET", Pattern: "/who", Serve: func(c face.Call) error {
		return c.Write(nil, "text/plain", []byte("anybody"))
	}}}}
	sum := sha256.Sum256([]byte("secret"))
	s := serve(t, newMemoryEngine(), func(o *http.Options, d *http.Deps) {
		o.Tokens = []http.Token{{Name: "team", SHA256: hex.EncodeToString(sum[:]), Scopes: []string{"read"}}}
		o.Anonymous, d.Faces = []string{"catalog"}, []face.Face{echo, who}
	})
	for _, row := range []struct {
		path, token string
		status      int
	}{
		{"/who", "", 200}, {"/who", "secret", 200}, {"/who", "of another service", 200},
		{"/echo/fail", "", 401}, {"/echo/fail", "wrong", 401}, {"/echo/fail", "secret", 410}, {"/v1/services", "", 401},
	} {
		if r := get(t, s.Addr(), row.path, "Authorization: Bearer "+row.token); r.status != row.status {
			t.Errorf("%s with the token %q: %d, want %d", row.path, row.token, r.status, row.status)
		}
	}
}

// A page on the internet could otherwise read through somebody's browser which
// services there are inside.
func TestOnlyPublicFacesAreOpenToEditors(t *testing.T) {
	inside := face.Face{Name: "consul", Routes: []face.Route{{Method: "GET", Pattern: "/inside", Serve: func(c face.Call) error {
		return c.Write(nil, "text/plain", []byte("services"))
	}}}}
	s := serve(t, newMemoryEngine(), func(_ *http.Options, d *http.Deps) { d.Faces = []face.Face{echo, inside} })
	const origin = "access-control-allow-origin"
	if r := get(t, s.Addr(), "/inside", "Origin: "+editor); r.status != 200 || r.header[origin] != "" {
		t.Errorf("a face that is not public: %d %v", r.status, r.header)
	}
	if r := get(t, s.Addr(), "/echo/fail", "Origin: "+editor); r.header[origin] != editor {
		t.Errorf("a public face: %v", r.header)
	}
}
