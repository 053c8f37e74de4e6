package mirror_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

func TestAPurgeIsUnderstoodOrHasADoubt(t *testing.T) {
	o := options(func(o *mirror.Options) { o.Forward = []string{"*", "X-Mesh"} })
	show := func(s registry.Selector) string {
		if s.Tag != "" {
			return "tag:" + s.Tag
		}
		return "/" + s.Prefix
	}
	const (
		wordPress = "Host: a\nUser-Agent: WordPress\nAccept: */*\nAccept-Encoding: gzip\nReferer: http://a/\nConnection: close\nContent-Length: 0\n"
		mediaWiki = "Host: a\nConnection: Keep-Alive\nProxy-Connection: Keep-Alive\nUser-Agent: MediaWiki\nAccept: */*\nX-Request-Id: 1"
		caching   = wordPress + "X-Vc-Purge-Host: a\nX-Vc-Purge-Key: k\n"
	)
	// What follows "or" is what a doubt adds.
	for _, c := range []struct{ request, headers, want string }{
		{"PURGE /wiki/M*A*S*H_(film)", mediaWiki, "/wiki/M*A*S*H_(film)#"},
		{"PURGE /wiki/*NSYNC_$5.", mediaWiki, "/wiki/*NSYNC_$5.#"},
		{"PURGE /index.php?title=A|B.+C&action=history", mediaWiki, "/index.php?title=A|B.+C&action=history#"},
		{"PURGE /", "Host: a\nUser-Agent: Wagtail-frontendcache\nAccept-Encoding: identity\nConnection: close", "/#"},
		{"PURGE /", wordPress + "X-Purge-Method: default\nX-Control-Key: k", "/#"},
		{"PURGE /post/", caching + "X-Vc-Purge-Method: default", "/post/#"},
		{"PURGE /a", "Authorization: Bearer a\nX-Forwarded-For: 10.0.0.1\nX-Purge-Token: a\nFastly-Soft-Purge: 1\nX-Mesh: 1", "/a#"},
		{"PURGE /blog/*", "", "/blog/"},
		{"PURGE /v1%2E*", "", "/v1%2E"},

		{"PURGE /.*", caching + "X-Vc-Purge-Method: regex", "/"},
		{"PURGE /blog/.*", wordPress + "X-Purge-Method: Regex", "/blog/"},
		{`PURGE /v1\.2/`, "X-Purge-Method: regex", "/v1.2/"},
		{"PURGE /*", "X-Purge-Method: regex", "/"},
		{"PURGE /blog/(a|b)", "X-Purge-Method: regex", "/blog/(a%7Cb)# or /blog/"},
		{"PURGE /a/.*|/b/.*", "X-Purge-Method: regex", "/a/.*%7C/b/. or /"},
		{"PURGE /(?i)blog", "X-Purge-Method: regex", "/(?i)blog# or /"},
		{"PURGE /(", "X-Purge-Method: regex", "error"},
		{"PURGE /.*", "", "/. or /"},
		{"PURGE /blog/.+", "", "/blog/.+# or /blog/"},
		{"PURGE /img/*.png", "", "/img/*.png# or /img"},
		{"PURGE /a|(", "", "/a%7C(# or /"},

		{"PURGE /", "Xkey: a b", "tag:a tag:b"},
		{"PURGE /", "Xkey-Softpurge: a,b", "tag:a tag:b"},
		{"PURGEKEYS /", "Xkey-Purge: a", "tag:a"},
		{"PURGE /", "Surrogate-Key: a, b", "tag:a, tag:b or /"},
		{"PURGE /", "Xkey: ", "error"},

		{"PURGE /", "X-Magento-Tags-Pattern: ((^|,)cat_p_1(,|$))", "/# or /"},
		{"PURGE /", "Purge-Cache-Tags: node:1", "/# or /"},
		{"PURGE /", "Xkey: a\nX-Cache-Tags: b", "tag:a or /"},
		{"PURGE /", "X-Purge-Method: tags", "/# or /"},
		{"PURGE /", "Key: a", "/# or /"},
		{"PURGE /purge", "X-Purge-Path-Regex: /a.*", "/purge# or /"},
		{"PURGE /*", "Clear-Cache: true", "/"},
		{"PURGE /a body", "", "/a# or /"},
		{"BAN /a", "", "/a# or /"},
		{"PURGE /a/../b", "", "error"},
	} {
		var h mirror.Fields
		for line := range strings.SplitSeq(c.headers, "\n") {
			if name, value, ok := strings.Cut(line, ": "); ok {
				h = append(h, mirror.Field{Name: name, Value: value})
			}
		}
		words := strings.Fields(c.request)
		p, err := o.ReadPurge(words[0], words[1], h, len(words) > 2)
		var got []string
		for _, s := range p.Named {
			got = append(got, show(s))
		}
		if p.Doubt != "" {
			got = append(got, "or", show(p.Wide))
		}
		if err != nil {
			got = []string{"error"}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s with %q: %q (%s, %v), want %s", c.request, c.headers, got, p.Doubt, err, c.want)
		}
	}
}
