package mirror_test

import (
	"cmp"
	"encoding/json"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/edgecache/edgecache/mirror"
)

func indexBelowAPath() *mirror.Options {
	o := mirror.Options{Address: "https://o.example/simple", Hosts: []string{"https://f.example"}, Rules: []mirror.Rule{
		{Path: "*.whl", Content: mirror.ContentFile}, {Path: "*/download", Content: mirror.ContentFile}, {Path: "*", Content: mirror.ContentIndex},
	}}.WithDefaults()
	return &o
}

func relinkedIndex(body io.Reader, target, scheme string) string {
	text, _ := io.ReadAll(indexBelowAPath().RelinkIndex(body, false, target, mirror.View{Base: scheme + "://m/p"}))
	return string(text)
}

func TestEachFormOfALinkInAnIndexLeadsToTheMirror(t *testing.T) {
	padding := strings.Repeat(" ", 5000)
	for _, row := range [][3]string{ // the target, the text, and what it becomes unless it stays
		{"/a/", `<a href="https://o.example/simple/a.whl">`, `<a href="http://m/p/a.whl">`},
		{"/a/", `<a href="https://O.example:443/simple/a.whl?a&amp;b">`, `<a href="http://m/p/a.whl?a&amp;b">`},
		{"/a/", `<a href="http://o.example/simple/a.whl">`, `<a href="http://m/p/a.whl">`},
		{"/a/", `<A HREF='//f.example/a.whl'>`, `<A HREF='http://m/p/_hosts/f.example/a.whl'>`},
		{"/a/", `<a href=/simple/b/>`, `<a href=../b/>`},
		{"/a/", `<a href="../../simple/a.whl">`, `<a href="../a.whl">`},
		{"/a/", `<a href="../../+f/a&#43;b.whl#sha256=1">`, `<a href="../a/~linked/+f/a+b.whl#sha256=1">`},
		{"/a/", `<a href="https://o.example/simple/../a%2Bb.whl">`, `<a href="http://m/p/a/~linked/a%2Bb.whl">`},
		{"/a/", `<a href="/f/a.whl?signed">`, `<a href="https://o.example/f/a.whl?signed">`},
		{"/a/", `<base href="https://x.example/"><a href="/a.whl">`, `<base href="https://x.example/"><a href="https://x.example/a.whl">`},
		{"/a/", `{"url" : "\/f\/a\u002b.whl"}`, `{"url" : "../a/~linked/f/a+.whl"}`},
		{"/i.yaml", "urls:\n  - ../f/a.whl\n", "urls:\n  - ./i.yaml~linked/f/a.whl\n"},
		{"/config.json", `{"dl":"https://o.example/dl"}`, `{"dl":"http://m/p/config.json~linked/dl"}`},
		{"/config.json", `{"dl":"https://o.example/{crate}/download"}`, `{"dl":"http://m/p/config.json~linked/{crate}/download"}`},
		{"/_hosts/f.example/a/", `<a href="/a.whl">`, `<a href="http://m/p/_hosts/f.example/a.whl">`},
		{"/a/", `<a href="../a/~linked/b.whl"><a href="h.whl"><a href="/login"><a href="//x.example/a.whl"><a href="https://o.example:8/a.whl">`},
		{"/a/", `<a href="/simple//x.example/"><a href="https://o.example/admin">`},
		{"/a", `{"main":"/simple/a.js","b":"../../b.whl","url":"/simple/c","dl":"https://o.example/"}`},
	} {
		for _, body := range []io.Reader{strings.NewReader(row[1]), iotest.OneByteReader(strings.NewReader(row[1] + padding))} {
			if got, want := strings.TrimRight(relinkedIndex(body, row[0], "http"), " "), cmp.Or(row[2], row[1]); got != want {
				t.Errorf("%s became %s, want %s", row[1], got, want)
			}
		}
	}
}

func TestAFeedListsItsCertificatesOnlyOverTLS(t *testing.T) {
	const feed = `{"@type": "RepositorySignatures/5.0.0"}`
	for scheme, want := range map[string]string{"https": feed, "http": `{"@type": "HttpsOnlyRepositorySignatures/5.0.0"}`} {
		if got := relinkedIndex(strings.NewReader(feed), "/v3/index.json", scheme); got != want {
			t.Errorf("%s: %s", scheme, got)
		}
	}
}

func TestTheFolderOfCratesOpensOnlyCrates(t *testing.T) {
	for file, want := range map[string]bool{"/dl/a/1/download": true, "/dl2/a/1/download": false, "/dl/a.whl": false} {
		if got, _, err := indexBelowAPath().FindLink(strings.NewReader(`{"dl":"https://o.example/dl"}`), "/config.json", file); got != want || err != nil {
			t.Errorf("%s: %v, %v", file, got, err)
		}
	}
}

func FuzzAnIndexInJSONStaysValid(f *testing.F) {
	for _, seed := range []string{`{"url":"\/a.whl#\u0022"}`, `{"url":"/a.whl#\""}`, `["href=/simple/a","b"]`, `["href='/simple/a\n","'"]`, `["<base href=","/"]`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if got := relinkedIndex(strings.NewReader(text), "/a/", "http"); json.Valid([]byte(text)) && !json.Valid([]byte(got)) {
			t.Errorf("%s became %s", text, got)
		}
	})
}
