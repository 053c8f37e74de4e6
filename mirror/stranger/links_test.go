package stranger

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
)

func linksOfPage(target, page string, robots ...string) *Links {
	return LinksOf(target, http.StatusOK, http.Header{"Content-Type": {"text/html"}, "X-Robots-Tag": robots}, strings.NewReader(page))
}

func expectNames(t *testing.T, links *Links, kind Kind, targets map[string]bool) {
	t.Helper()
	for target, want := range targets {
		if links.names(&View{Hosts: Hosts{"shop.example"}, Target: target, Kind: kind}) != want {
			t.Errorf("%s is named: %t", target, !want)
		}
	}
}

func TestWhereAPageLinks(t *testing.T) {
	const page = `<A HREF=next?a=1&amp;b=2#top>x</A> <a href=" /b%C3%BCro "> <a href="https://Shop.example:443/whole">
		<a href="//other.example/foreign"> <!-- <a href="/comment"> --> <script>'<a href="/text">'</script>
		<a href="/like" rel="external NoFollow"> <a rel=ugc href="/spam"> <img src="/pixel"> <iframe src="/frame"></iframe>
		<form action="/form"></form> <a href="/it's ü"> <a href="%zz"> <base href="/deep/"><a href="er">`
	expectNames(t, linksOfPage("/docs/index?page=1", page), Page, map[string]bool{
		"/docs/next?a=1&b=2": true, "/b%c3%bcro": true, "/whole": true, "/it%27s%20%C3%BC": true, "/deep/er": true, "/frame": true,
		"/docs/next": false, "/foreign": false, "/comment": false, "/text": false, "/form": false, "/deep/": false, "/like": false, "/spam": false, "/pixel": false,
	})
}

func TestWhatAPageAndAStyleEmbed(t *testing.T) {
	const page = `<meta name=robots content=nofollow> <link rel=stylesheet href=/a.css> <link rel=next href=/next> <a href=/full.png>
		<img src=/1.png srcset="/2.png 2x,/w_3,h_4/5.png 300w , /6.png, /7.png" data-src=/lazy.png> <svg><use href="/icons.svg#a"/></svg>
		<style>p{background:URL( /8.png )}</style> <p style="background:url(&quot;/9.png&quot;)"> <video poster=/10.png>`
	want := map[string]bool{"/next": false, "/full.png": false}
	for _, target := range strings.Fields("/a.css /1.png /2.png /w_3,h_4/5.png /6.png /7.png /lazy.png /icons.svg /8.png /9.png /10.png") {
		want[target] = true
	}
	expectNames(t, linksOfPage("/", page), File, want)

	const style = `@import "b.css"; @font-face{src:url('../f.woff2?v=1#a') format("woff2"),url(data:font/woff;base64,AA)}`
	links := LinksOf("/css/a.css", http.StatusOK, http.Header{"Content-Type": {"text/css"}}, strings.NewReader(style))
	expectNames(t, links, Data, map[string]bool{"/css/b.css": true, "/f.woff2?v=1": true, "/css/woff2": false})
}

func TestWhenAResponseSaysNofollow(t *testing.T) {
	for rules, follows := range map[string]bool{
		"noindex": true, "NOFOLLOW": false, "noindex,nofollow": false, "none": false, "max-image-preview:none": true,
		"max-snippet: 9, nofollow": false, "otherbot: nofollow": true, "edgecache: noindex, nofollow": false,
	} {
		const link = `<a href="/a">`
		t.Run(rules, func(t *testing.T) {
			expectNames(t, linksOfPage("/", link, "noarchive", rules), Page, map[string]bool{"/a": follows})
			expectNames(t, linksOfPage("/", link+`<meta content="`+rules+`" name="Robots">`), Page, map[string]bool{"/a": follows})
			expectNames(t, LinksOf("/", http.StatusFound, http.Header{"Location": {"/a"}, "X-Robots-Tag": {rules}}, nil), Page, map[string]bool{"/a": follows})
		})
	}
}

func TestWhereARedirectLeadsOnTheSite(t *testing.T) {
	for location, want := range map[string]string{"en/": "/en/", "https://shop.example/de/?a": "/de/?a", "HTTP://Shop.example:80/": "/",
		"http://shop.example:81/": "", "https://login.example/": "", "mailto:a": "", "%zz": ""} {
		if got := (Hosts{"shop.example"}).TargetOf(LinksOf("/", http.StatusFound, http.Header{"Location": {location}}, nil).redirect); got != want {
			t.Errorf("%s: got %q, want %q", location, got, want)
		}
	}
	if got := (Hosts{}).TargetOf(&url.URL{Host: "shop.example"}); got != "" {
		t.Errorf("a site without a name has %q", got)
	}
}
