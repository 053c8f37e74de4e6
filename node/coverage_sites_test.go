package node

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestTheForecastFindsTheCopyThatAnotherBrowserHasFetched(t *testing.T) {
	t.Parallel()
	for _, vary := range []string{"Accept-Encoding", "Accept-Language"} {
		origin := responds("one", "Content-Type", "text/html", "Cache-Control", "max-age=3600", "Vary", vary)
		address, expect := forecasting(t, `preserve_host: true, forward: ["*"]`, origin)
		exchange(address, "GET /a", "Accept", "text/html,image/avif,*/*;q=0.8", "Accept-Language", "de")
		for range enoughReads {
			exchange(address, "GET /a", "Accept", "text/html,*/*;q=0.8", "Accept-Language", "de")
		}
		expect("answer 100 % of the reads")
	}
}

func TestTheForecastOfPageViewsIsWhatAnOutageGives(t *testing.T) {
	t.Parallel()
	const all, none = "100 % of the page views, for 23 more hours", " 0 % of the page views.*"
	origin := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/a.css":
			responds("a{}", "Content-Type", "text/css", "Cache-Control", "max-age=3600")(w, r)
		case r.URL.Path == "/":
			responds(`<a href="/a"><a href="/own"><a href="/a.php"><a href="/closed.php">`, "Content-Type", "text/html", "Cache-Control", "no-store")(w, r)
		case r.URL.Path == "/robots.txt":
			responds("User-agent: *\nDisallow: /closed", "Content-Type", "text/plain")(w, r)
		case strings.HasSuffix(r.URL.Path, ".php"):
			responds("one", "Content-Type", "text/html")(w, r)
		case r.URL.Path == "/own" && r.Header["Cookie"] == nil:
			http.NotFound(w, r)
		default:
			responds("one", "Content-Type", "text/html", "Cache-Control", "no-store")(w, r)
		}
	})
	for name, row := range map[string]struct{ keys, path, cookie, want string }{
		"a visitor":         {path: "/a", want: all},
		"a user":            {path: "/a", cookie: "user=ann", want: all},
		"a user's own page": {path: "/own", cookie: "user=ann", want: none + "a stranger does not get this page"},
		"one-time links":    {path: "/reset/{new}", want: none + "no public page links to the URL[^}]* fails 100 % of the page views"},
		"no lifetime":       {path: "/a.php", want: all},
		"robots.txt":        {path: "/closed.php", want: none + "robots.txt disallows the URL"},
		"a rule":            {keys: ", rules: [{path: /closed*, content: file}]", path: "/closed", cookie: "user=ann", want: all},
		"no stranger":       {keys: ", fetch_as_stranger: false", path: "/a", want: none + "fetch_as_stranger is off[^}]* Remedy:}"},
	} {
		t.Run(name, func(t *testing.T) {
			server := testkit.NewServer(t, origin)
			n, address := advice{}.open(t, server.URL, "profile: site"+row.keys)
			header, views := []string{"Accept", "text/html"}, 0
			if row.cookie != "" {
				exchange(address, "GET "+row.path, header...)
				header = append(header, "Cookie", row.cookie)
			}
			view := func() string {
				views++
				page, _ := exchange(address, "GET "+strings.ReplaceAll(row.path, "{new}", fmt.Sprint(views)), header...)
				exchange(address, "GET /a.css")
				return page
			}
			viewsOn := func() string { // until the stranger's visit lies before the span
				for range enoughReads / 2 {
					view()
				}
				n.forecasts.outdated.Store(true)
				return fmt.Sprintf("%+v", n.Coverage())
			}
			awaitMatch(t, row.want, viewsOn)
			if forecast := viewsOn(); strings.Contains(forecast, "`content") {
				t.Errorf("a rule is advised that has the stranger fetch unpublished URLs: %s", forecast)
			}
			server.Close()
			if got := view(); (got == "200 one") != (row.want == all) {
				t.Errorf("the outage gives %q", got)
			}
			if row.want == all {
				awaitMatch(t, all, viewsOn)
			}
		})
	}
}
