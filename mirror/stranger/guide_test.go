package stranger

import (
	"bytes"
	"compress/gzip"
	"net/http"
	"strings"
	"testing"
)

func TestWhatRobotsTxtAllows(t *testing.T) {
	for _, c := range []struct{ text, allowed, disallowed string }{
		{"", "/ /a", ""},
		{"<html><body>Disallow: /</body>", "/a", ""},
		{"\ufeffUser-Agent: *\rDisallow: /vote/ # acts\r\nAllow: /vote/results", "/vote /vote/results", "/vote/up /%76ote/up"},
		{"user-agent: *\ndisallow: /\nallow: /$\nallow: /*.css$", "/ /a/b.css", "/admin/ /b.css?v=1"},
		{"user-agent: *\ndisallow: /*?do=\ndisallow: /a*z", "/page /b/az", "/page?do=delete /abz"},
		{"disallow: /a\nuser-agent: *\ncrawl-delay: soon\ndisallow: /büro\ndisallow: /\xff", "/a", "/b%C3%BCro /%FF"},
		{"user-agent: *\ndisallow: /\n\nuser-agent: EdgeCache\ndisallow:", "/a", ""},
		{"user-agent: edge\ndisallow:\nuser-agent: *\ndisallow: /a", "/b", "/a"},
		{"user-agent: other\nuser-agent: edgecache/1\ndisallow: /a\nuser-agent: edgecache\ndisallow: /b", "/c", "/a /b"},
	} {
		rules := LinksOfGuide("/robots.txt", http.StatusOK, nil, []byte(c.text)).robots
		for want, targets := range map[bool]string{true: c.allowed, false: c.disallowed} {
			for target := range strings.FieldsSeq(targets) {
				if rules.allows(target) != want {
					t.Errorf("%q allows %s: %t", c.text, target, !want)
				}
			}
		}
	}
}

func TestWhatASitemapNames(t *testing.T) {
	const list = `<?xml version="1.0" encoding="ISO-8859-1"?><urlset><url><loc> https://shop.example/a?b=1&amp;c=2 </loc><note>https://shop.example/note</note></url>
		<url><loc><![CDATA[http://shop.example/d]]></loc></url><url><loc>https://other.example/e</loc></url><url><loc>https://shop.exa`
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, _ = z.Write([]byte(list))
	_ = z.Close()
	for _, body := range []string{list, packed.String(), "https://shop.example/a?b=1&c=2\nhttps://shop.example/d\n"} {
		links := LinksOfGuide("/sitemap.xml", http.StatusOK, nil, []byte(body))
		expectNames(t, links, Page, map[string]bool{"/a?b=1&c=2": true, "/d": true, "/e": false, "/note": false})
	}
}
