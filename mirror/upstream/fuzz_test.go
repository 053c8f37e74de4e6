package upstream_test

import (
	"net/http"
	"net/url"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http/httpguts"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/upstream"
	"github.com/edgecache/edgecache/registry"
)

// The targets for the parsers of package mirror are here too, because each package
// with a target is compiled once more.

func fuzzOptions() *mirror.Options {
	o := mirror.Options{Address: "http://origin.example/base", Vary: []string{"Accept", "X-Tenant"}, Credentials: mirror.CredentialsSeparate}.WithDefaults()
	return &o
}

func FuzzARequestComesBackFromItsName(f *testing.F) {
	f.Add("/@s%2fp/?a=1", "text/html", "a&@=0")
	f.Add("/^ä?^", "", "")
	f.Add("/a/%2e%2e;/b\\.", "", "#")
	o := fuzzOptions()
	f.Fuzz(func(t *testing.T, target, accept, tenant string) {
		if mirror.CheckTarget(target) != nil {
			return
		}
		escaped, _, _ := strings.Cut(target, "?")
		decoded, err := url.PathUnescape(escaped)
		if err != nil || !strings.HasPrefix(path.Clean("/base"+strings.ReplaceAll(decoded, `\`, "/"))+"/", "/base/") {
			t.Fatalf("%q is accepted, and leaves the base: %v", target, err)
		}
		h := http.Header{}
		for name, value := range map[string]string{"Accept": accept, "X-Tenant": tenant} {
			if value = strings.Trim(value, " \t"); value != "" && httpguts.ValidHeaderFieldValue(value) {
				h[name] = []string{value}
			}
		}
		name := string(o.AppendName(nil, mirror.Encoded(target), sent(h)))
		if registry.CheckName(name) != nil {
			return
		}
		r, err := o.ParseName(name)
		s, _ := mirror.URLSelector("", target)
		if err != nil || r.Target != mirror.Encoded(target) || r.Private || mirror.IsPrivate(name) || !reflect.DeepEqual(r.Header.Header(), h) || !s.Covers(registry.Key{Name: name}, nil) {
			t.Fatalf("%q means %+v, %v", name, r, err)
		}
	})
}

func FuzzANameHasOnlyHeadersOfVary(f *testing.F) {
	f.Add("a/?b#Accept=text%2Fhtml&X-Tenant=1")
	f.Add(privateName)
	o := fuzzOptions()
	f.Fuzz(func(t *testing.T, name string) {
		r, err := o.ParseName(name)
		if err != nil {
			return
		}
		for header, lines := range r.Header.Header() {
			if !slices.Contains([]string{"Accept", "X-Tenant", "Accept-Encoding"}, header) || len(lines) != 1 || strings.ContainsAny(lines[0], "\r\n\x00") {
				t.Fatalf("%q has %s: %q", name, header, lines)
			}
		}
		if r.Private != mirror.IsPrivate(name) || mirror.CheckTarget(r.Target) != nil {
			t.Fatalf("%q means %+v", name, r)
		}
	})
}

func FuzzTheHeadersOfAResponse(f *testing.F) {
	f.Add(`Cache-Control: a="b,\"", max-age=9, stale-if-error=5|Age: 3|Vary: a, b|Cache-Groups: "a", "b";c|Location: ../a?b`, true)
	f.Add("CDN-Cache-Control: max-age=9;a, no-cache=?0|Expires: "+at("13:00:00")+"|Date: Sunday, 06-Nov-94 08:49:37 GMT", false)
	f.Add("Last-Modified: Sun Jan  6 11:00:00 2030|Content-Location: http://origin.example/base/a|Xkey: a, b|Connection: a", true)
	o := fuzzOptions()
	f.Fuzz(func(t *testing.T, text string, strict bool) {
		h := headerOf(text)
		_, w, age := upstream.Judge(strict, mirror.Rule{}, 200, h, now)
		if min(w.TTL, w.StaleWhileRevalidate, age) < 0 || w.StaleIfError < registry.Unsaid || max(w.TTL, w.StaleWhileRevalidate, w.StaleIfError, age) > 1<<31*time.Second {
			t.Fatalf("%q has the windows %+v and the age %s", text, w, age)
		}
		for _, s := range o.Changed("/a/b", "mirror.example", h) {
			if !strings.HasSuffix(s.Prefix, "#") {
				t.Fatalf("%q invalidates more than a URL: %+v", text, s)
			}
		}
		for _, field := range o.Head(o.NewRecord("a#", 200, h, nil, age)).Fields {
			if strings.ContainsAny(field.Name+field.Value, "\r\n\x00") || strings.Contains(field.Name, ":") {
				t.Fatalf("%q has the field %v", text, field)
			}
		}
		private := strings.Join(append(h["Cache-Control"], "private"), ", ")
		h["Cache-Control"] = []string{private}
		if why, _, _ := upstream.Judge(false, mirror.Rule{}, 200, h, now); why == "" {
			t.Fatalf("%q is shared", private)
		}
	})
}
