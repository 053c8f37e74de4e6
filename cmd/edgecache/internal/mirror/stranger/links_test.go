package stranger

import (
	"net/url"
	"strings"
	"testing"
)

func TestWhereAPageLinks(t *testing.T) {
	const page = `<A HREF=next?a=1&amp;b=2#top>x</A> <img src=" /b%C3%BCro.png "> <a href="https://Shop.example/whole">
		<a href="//other.example/foreign"> <!-- <a href="/comment"> --> <script>'<a href="/text">'</script>
		<form action="/form"></form> <a href="/it's ü"> <a href="%zz"> <base href="/deep/"><a href="er">`
	links := LinksOf("/docs/index?page=1", strings.NewReader(page))
	for target, want := range map[string]bool{
		"/docs/next?a=1&b=2": true, "/b%c3%bcro.png": true, "/whole": true, "/it%27s%20%C3%BC": true, "/deep/er": true,
		"/docs/next": false, "/foreign": false, "/comment": false, "/text": false, "/form": false, "/deep/": false,
	} {
		if links.has(Hosts{"shop.example"}, target) != want {
			t.Errorf("%s is linked: %t", target, !want)
		}
	}
}

func TestWhereARedirectLeadsOnTheSite(t *testing.T) {
	for location, want := range map[string]string{"en/": "/en/", "https://shop.example/de/?a": "/de/?a", "https://login.example/": "", "mailto:a": "", "%zz": ""} {
		if got := (Hosts{"shop.example"}).TargetOf(LinksOfRedirect("/", location).Redirect); got != want {
			t.Errorf("%s: got %q, want %q", location, got, want)
		}
	}
	if got := (Hosts{}).TargetOf(&url.URL{Host: "shop.example"}); got != "" {
		t.Errorf("a site without a name has %q", got)
	}
}
