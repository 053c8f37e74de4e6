package http_test

import (
	"crypto/sha256"
	"encoding/hex"
	"strconv"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/registry"
)

func TestADocumentIsNeverAPage(t *testing.T) {
	const text, raw = "text/plain; charset=utf-8", "application/octet-stream"
	n := newContractNode()
	s := openServer(t, n, func(*http.Options, *http.AdminOptions) {})
	page := []byte("<script>fetch('/v1/invalidate')</script>")
	for media, want := range map[string]string{
		"application/json": "", "application/problem+json": "", "text/markdown": "", "application/yaml": "", "text/x-yaml": "",
		"application/vnd.oai.openapi": "", "text/plain": "", "application/x-protobuf": "", "image/png": "",
		"application/vnd.openxmlformats-officedocument.wordprocessingml.document": "",

		"text/html": text, "TEXT/HTML": text, " text/html ": text, "text/html;charset=utf-7": text, "application/xhtml+xml": text,
		"image/svg+xml": text, "text/xml": text, "application/xml": text, "text/xsl": text, "application/rss+xml": text,
		"text/javascript": text, "application/x-javascript": text, "text/ecmascript": text, "multipart/x-mixed-replace": text,

		"": raw, "html": raw, "text/html,x/y": raw, "text/html x": raw, "text/html(x)": raw, "text /html": raw, "*/*": "",
	} {
		rec := &registry.Record{
			Key: registry.Key{Registry: "consul", Name: "web"}, Kind: registry.KindService, Document: page, MediaType: media,
			Versions: []registry.Version{{Version: "1", Document: page, MediaType: media}},
		}
		rec.Seal(contractIndex)
		n.engine.record = rec
		if want == "" {
			want = media
		}
		for _, address := range []string{s.Addr(), s.AdminAddr()} {
			for _, view := range []string{"?view=document", "?view=document&version=1"} {
				url := "http://" + address + "/v1/services/web" + view
				resp, body := request(t, "GET", url, "", "")
				if got := resp.Header.Get("Content-Type"); resp.StatusCode != 200 || got != want || body != string(page) {
					t.Errorf("%s of type %q: %d, %q, want %q and the same bytes", view, media, resp.StatusCode, got, want)
				}
				again, _ := request(t, "GET", url, "If-None-Match: "+resp.Header.Get("ETag"), "")
				if again.StatusCode != 304 {
					t.Errorf("%s of type %q: %d, want 304", view, media, again.StatusCode)
				}
				for _, h := range []string{resp.Header.Get("X-Content-Type-Options") + " " + resp.Header.Get("Content-Security-Policy"),
					again.Header.Get("X-Content-Type-Options") + " " + again.Header.Get("Content-Security-Policy")} {
					if !strings.HasPrefix(h, "nosniff ") || strings.HasSuffix(h, "; sandbox") == (media == "application/json") {
						t.Errorf("%s of type %q: %q, want nosniff, and a sandbox for all but JSON", view, media, h)
					}
				}
			}
		}
	}
}

// tokenWriter rewrites each document into the name of the client's token.
type tokenWriter struct{}

func (tokenWriter) Filter(registry.Attrs, *registry.Record, *registry.Selection) error { return nil }

func (tokenWriter) Rewrite(attrs registry.Attrs, _ *registry.Record, _ int, doc []byte) ([]byte, error) {
	if name := attrs.ClientToken(); name != "" {
		return []byte(`"` + name + `"`), nil
	}
	return doc, nil
}

func TestADocumentIsWhatFiltersMakeOfIt(t *testing.T) {
	n := newContractNode()
	n.engine.record = &registry.Record{
		Key: registry.Key{Registry: "mcp", Name: "web"}, Kind: registry.KindMCP, Document: []byte(`{}`), MediaType: "application/json",
		Versions: []registry.Version{{Version: "1", Document: []byte(`{"v":1}`), MediaType: "application/json"}},
	}
	n.engine.record.Seal(contractIndex)
	filters := []registry.NamedFilter{{Name: "token", Filter: tokenWriter{}, Rewriter: tokenWriter{}}}
	for _, test := range []struct{ token, own, version string }{{"", `{}`, `{"v":1}`}, {"team-a", `"team-a"`, `"team-a"`}} {
		e := newMemoryEngine()
		s := serve(t, e, func(o *http.Options, d *http.Deps) {
			d.Answerer = &registry.Answerer{Engine: n.engine, Filters: func() []registry.NamedFilter { return filters }}
			if test.token != "" {
				sum := sha256.Sum256([]byte("secret"))
				o.Tokens = []http.Token{{Name: test.token, SHA256: hex.EncodeToString(sum[:]), Scopes: []string{"read"}}}
			}
		})
		for view, want := range map[string]string{"?view=document": test.own, "?view=document&version=1": test.version} {
			r := get(t, s.Addr(), "/v1/services/web"+view, "Authorization: Bearer secret")
			if r.status != 200 || r.body != want {
				t.Errorf("token %q, %s: %d %s, want %s", test.token, view, r.status, r.body, want)
			}
			unchanged := strings.Contains(r.header["etag"], strconv.FormatUint(n.engine.record.Hash(), 16))
			if unchanged != (test.token == "") {
				t.Errorf("token %q, %s: ETag %s", test.token, view, r.header["etag"])
			}
		}
		if r := get(t, s.Addr(), "/v1/services/web?view=document&version=2", "Authorization: Bearer secret"); r.status != 404 {
			t.Errorf("a version that is not there: %d, want 404", r.status)
		}
	}
}
