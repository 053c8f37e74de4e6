package http

import (
	"bytes"
	"encoding/json"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/valyala/fasthttp"

	"github.com/edgecache/edgecache/http/internal/problem"
	"github.com/edgecache/edgecache/registry"
)

// The path must be decoded exactly once, with the same result as in the
// standard library. No name that CheckName refuses may reach the engine.
func FuzzPath(f *testing.F) {
	for _, seed := range []string{"/v1/services/web", "/v1/services/a%2Fb", "/v1/services/a%252Fb?x", "/v1/registries/r/services/a+b", "http://h/v1/services/x", "//", "/v1/services/%zz"} {
		f.Add([]byte(seed))
	}
	t := newTable(nativeRoutes)
	f.Fuzz(func(tt *testing.T, target []byte) {
		path, search := splitTarget(target)
		if bytes.IndexByte(path, '?') >= 0 || len(path)+len(search) > len(target) {
			tt.Fatalf("%q is cut into %q and %q", target, path, search)
		}
		c := &call{ctx: &fasthttp.RequestCtx{}}
		r, err := t.find(c, path)
		if err != nil || r.pattern != "/v1/services/{name}" {
			return
		}
		raw := strings.TrimPrefix(string(path), "/v1/services/")
		want, err := url.PathUnescape(raw)
		if err != nil || want != c.name {
			tt.Errorf("%q is decoded to %q, want %q %v", raw, c.name, want, err)
		}
		if plainName(c.name) && registry.CheckName(c.name) != nil {
			tt.Errorf("%q passes as a plain name", c.name)
		}
	})
}

// If a query is refused, the status must be 400. If it is accepted, the result
// must be the same as in the standard library.
func FuzzQuery(f *testing.F) {
	for _, seed := range []string{"zone=a&tag=b&tag=c", "filter=id+%3D%3D+%22x%22", "index=5&wait=1s", "health=any&&x", "max_age=1h&kind=mcp", "%", "a=%2"} {
		f.Add([]byte(seed))
	}
	p := hitPort(f, false)
	f.Fuzz(func(t *testing.T, search []byte) {
		c := p.server.acquireCall(&fasthttp.RequestCtx{}, p)
		defer c.release(p.server)
		c.search, c.name = search, "web"
		if err := c.prepare(&lookupParameters); err != nil {
			if got := problem.Of(err).Status; got != 400 {
				t.Errorf("%q: %d %v, want 400", search, got, err)
			}
			return
		}
		values, err := url.ParseQuery(string(search))
		if err != nil {
			return // the standard library does not accept a semicolon, but here it is an ordinary character
		}
		tags := slices.Compact(slices.Sorted(slices.Values(values["tag"]))) // a repeated tag counts once
		if values.Get("zone") != c.query.Select.Zone || !slices.Equal(tags, slices.Sorted(slices.Values(c.query.Select.Tags))) {
			t.Errorf("%q: zone %q tags %q, want %v", search, c.query.Select.Zone, c.query.Select.Tags, values)
		}
	})
}

// An accepted body must be JSON of the documented form, and its names must be
// valid.
func FuzzBatch(f *testing.F) {
	for _, seed := range []string{`{"services":[{"name":"web"}]}`, `{"services":[{"name":"a","registry":"b"}],"tag":["x"],"zone":"z"}`, `{"services":null}`, `{`, `{"services":[],"filter":"a == b"}`} {
		f.Add([]byte(seed))
	}
	s := hitPort(f, false).server
	f.Fuzz(func(t *testing.T, raw []byte) {
		b, err := s.parseBatch(raw, []view{viewRecord, viewDocument, viewNames})
		if err != nil {
			if got := problem.Of(err).Status; got != 400 {
				t.Errorf("%q: %d %v, want 400", raw, got, err)
			}
			return
		}
		if !json.Valid(raw) {
			t.Errorf("%q is accepted but not JSON", raw)
		}
		for _, k := range b.keys {
			if err := registry.CheckName(k.Name); err != nil {
				t.Errorf("%q: %v", raw, err)
			}
		}
	})
}

// A cursor may only be accepted for the list for which it was made.
func FuzzCursor(f *testing.F) {
	f.Add("AAAA", "web", "p")
	cursor := string(appendCursor(nil, &registry.NamesQuery{Prefix: "p"}, "web"))
	f.Add(cursor, "web", "p")
	f.Add(cursor[:2]+"\n"+cursor[2:], "web", "p")
	f.Fuzz(func(t *testing.T, cursor, name, prefix string) {
		q := &registry.NamesQuery{Prefix: prefix}
		if after, err := parseCursor(cursor, q); err == nil && string(appendCursor(nil, q, after)) != cursor {
			t.Errorf("%q is accepted as %q, which has another cursor", cursor, after)
		}
		if name == "" {
			return
		}
		made := string(appendCursor(nil, q, name))
		if after, err := parseCursor(made, q); err != nil || after != name {
			t.Errorf("%q comes back as %q, %v", name, after, err)
		}
		if _, err := parseCursor(made, &registry.NamesQuery{Prefix: prefix + "x"}); err == nil {
			t.Errorf("the cursor of prefix %q is accepted for another", prefix)
		}
	})
}
