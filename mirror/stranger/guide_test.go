package stranger

import (
	"bytes"
	"compress/gzip"
	"net/http"
	"testing"
)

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

func TestAFeedIsASitemap(t *testing.T) {
	const rss = `<rss version="2.0" xmlns:atom="http://www.w3.org/2005/Atom"><channel><atom:link rel="hub" href="https://shop.example/acts"/>
		<item><link>https://shop.example/a?b=1&amp;c=2</link><description>see https://shop.example/text</description></item>
		<item><link><![CDATA[https://shop.example/blog/d]]></link></item><item><link>https://shop.example/news/e</link></item></channel></rss>`
	const atom = `<feed xmlns="http://www.w3.org/2005/Atom">
		<entry><link href="https://shop.example/a?b=1&amp;c=2"/><link rel="edit" href="/acts"/><id>https://shop.example/text</id></entry>
		<entry xml:base="/blog/"><link rel="alternate" href="d"/></entry><entry><link href="e"></link></entry></feed>`
	for _, feed := range []string{rss, atom} {
		links := LinksOfGuide("/news/feed", http.StatusOK, nil, []byte(feed))
		expectNames(t, links, Page, map[string]bool{"/a?b=1&c=2": true, "/blog/d": true, "/news/e": true, "/acts": false, "/text": false})
	}
}

func FuzzGuide(f *testing.F) {
	f.Add("User-agent: *\nDisallow: /a*%\nSitemap: /b")
	f.Add(`<sitemapindex><loc>http://a/b</loc></sitemapindex>`)
	f.Add(`</a><feed xml:base="a:b"><link href="%"/><link href="c"/></feed>`)
	f.Fuzz(func(_ *testing.T, body string) {
		LinksOfGuide("/feed", http.StatusOK, nil, []byte(body)).robots.allows("/a%2Fb?c=%")
	})
}
