package server_test

import (
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
)

const (
	aPage          = "Content-Type: text/html"
	forAllVisitors = "Cdn-Cache-Control: public, max-age=3600"
	isPublic       = "Cache-Control: public, max-age=3600"
	forCaches      = "Cache-Control: s-maxage=3600"
	ofFile         = "Last-Modified: Mon, 01 Jan 2024 00:00:00 GMT"
	ann            = "Cookie: _ga=1; user=ann"
)

// personal returns an origin whose pages show the cookies for which they were made.
func personal(headers ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		answers("for "+r.Header.Get("Cookie")+r.Header.Get("Authorization"), headers...)(w, r)
	}
}

func TestOnlyCookiesThatCountMakeAPagePersonal(t *testing.T) {
	named := func(c *config) { c.mirror.SessionCookies = []string{"user"} }
	for _, c := range []struct {
		change func(*config)
		shares bool
		lines  []string
	}{
		{website, true, []string{"Cookie: _ga=1; _ga_X=2;"}},
		{website, false, []string{"Cookie: _ga=1", "Cookie: user=ann"}},
		{website, false, []string{"Cookie: _gallery=1"}},
		{website, false, []string{"Cookie: =ann"}},
		{website, false, []string{"Cookie: _ga=1", "Authorization: Basic YTpi"}},
		{named, true, []string{"Cookie: theme=dark; _ga=1"}},
		{named, false, []string{"Cookie: theme=dark;user =ann"}},
	} {
		n := start(t, personal(aPage, "Cache-Control: public, max-age=3600"), c.change)
		first := n.expect(200, "GET /a", c.lines...)
		n.expectBody("for ", "GET /a")
		if second := n.expect(200, "GET /a", c.lines...); (first.body == "for ") != c.shares || second.hit() != c.shares {
			t.Errorf("%q: %s, and then %s", c.lines, first, second)
		}
		if n.expect(200, "POST /a", c.lines...); n.lastCall().Header["Cookie"] == nil {
			t.Errorf("%q: a form has lost its cookies", c.lines)
		}
	}
}

func TestNoResponseReplacesACookieThatTheOriginHasNotSeen(t *testing.T) {
	forwards := cacheable(guest.forward)
	for name, change := range map[string]func(*config){"alone": func(*config) {}, "by a handler": forwards.on("api")} {
		for _, caching := range []string{forCaches, "Cache-Control: private", "Vary: *"} {
			origin := answers("page", aPage, caching, "Set-Cookie: cart =new; Path=/", "Set-Cookie: seen=1", "Set-Cookie: theme=; Max-Age=0")
			n := start(t, origin, website, change, func(c *config) { c.mirror.SessionCookies = []string{"currency"} })
			visitor := n.dial()
			for i, c := range []struct {
				method, cookies string
				want            string
			}{
				{"GET", "cart=3; Seen=1", "seen"}, {"HEAD", "cart=3", "seen"}, {"GET", "other=cart", "cart seen"},
				{"GET", "cart=3; currency=eur", "cart seen theme"}, {"POST", "cart=3", "cart seen theme"},
			} {
				r := visitor.send(head(fmt.Sprint(c.method, " /", i), "Cookie: "+c.cookies, "Cookie: theme=dark")).reply(c.method)
				var got []string
				for _, cookie := range r.Cookies() {
					got = append(got, cookie.Name)
				}
				if strings.Join(got, " ") != c.want {
					t.Errorf("%s, %s: %s with %s gets %q", name, caching, c.method, c.cookies, got)
				}
			}
		}
	}
}

func TestAUserSharesOnlyWhatIsMeantForAllVisitors(t *testing.T) {
	for headers, shared := range map[string]bool{
		isPublic + "|Content-Type: image/png": true, isPublic + "|Content-Type: text/css": true, forAllVisitors: true, isPublic + ", immutable": true,
		isPublic + "|" + aPage: false, isPublic + "|Content-Type: application/json": false, isPublic + ", s-maxage=0|Content-Type: text/css": false,
		forCaches + "|" + aPage: false, forCaches + "|Content-Type: image/png": false, "Cdn-Cache-Control: max-age=3600": false, forAnHour + ", immutable": false,
		forAllVisitors + "|Vary: Accept, cookie": false, forAllVisitors + ", no-cache": false, forAllVisitors + "|Cache-Control: private": false,
		"Content-Type: text/css|" + ofFile: false, "Content-Type: image/png|Etag: \"1\"|" + forAnHour: false, "X-Says: nothing": false,
	} {
		n := start(t, personal(strings.Split(headers, "|")...), website, withTTL(time.Hour))
		n.expectBody("for _ga=1; user=ann", "GET /a", ann)
		if shared { // although no visitor without a cookie has come
			testkit.Until(t, "the public copy", func() bool { return n.ask("GET /a", "Cache-Control: only-if-cached").StatusCode == http.StatusOK })
		}
		n.expectBody("for ", "GET /a")
		if r := n.expect(200, "GET /a", "Cookie: user=bob"); r.body != map[bool]string{true: "for ", false: "for user=bob"}[shared] {
			t.Errorf("%s: bob gets %s", headers, r)
		}
		n.expectBody("for ", "GET /a", "Cookie: _ga=2")
	}
}

func TestAUserGetsTheirOwnFilesUnlessTheOriginCallsThemPublic(t *testing.T) {
	for destination, headers := range map[string][]string{
		"style": {"Content-Type: text/css", ofFile}, "script": {"Content-Type: text/javascript", ofFile, forAnHour}, "image": {"Content-Type: image/png", ofFile, forAnHour},
	} {
		n := start(t, personal(headers...), website, func(c *config) { c.mirror.FetchAsStranger = true })
		n.expectBody("for ", "GET /a", "Sec-Fetch-Dest: "+destination)
		for _, user := range []string{"user=ann", "user=ann", "user=bob"} {
			n.expectBody("for "+user, "GET /a", "Cookie: "+user, "Sec-Fetch-Dest: "+destination)
		}
	}
}

func TestTheProfileLetsACookieOfConsentReachTheOrigin(t *testing.T) {
	n := start(t, personal(aPage, forAnHour, "Vary: Cookie"), withProfile("site"))
	n.expectBody("for ", "GET /a", "Cookie: _ga=1; __hstc=1")
	for _, refusal := range []string{"usprivacy=1YYN", "cookieconsent_status=deny", "OptanonConsent=none", "__hs_opt_out=yes"} {
		n.expectBody("for "+refusal, "GET /a", "Cookie: "+refusal)
	}
}

func withTTL(ttl time.Duration) func(*config) {
	return func(c *config) { c.mirror.Rules = []mirror.Rule{{Path: "/*", TTL: &ttl}} }
}

func TestATTLSharesNoPageThatAWebsiteForbids(t *testing.T) {
	for _, directive := range []string{"no-store", "no-cache"} {
		n := start(t, answers("page", "Cache-Control: "+directive), website, withTTL(time.Hour))
		n.expect(200, "GET /a")
		if r := n.expect(200, "GET /a"); r.hit() {
			t.Errorf("%s: %s", directive, r)
		}
	}
}

func TestAPageThatBeginsASessionIsSharedOnlyIfItIsMeantForAllVisitors(t *testing.T) {
	for headers, shared := range map[string]bool{forCaches: true, forAllVisitors: true, forAllVisitors + "|Vary: Cookie": false, "Cache-Control: public, max-age=3600": false} {
		n := start(t, answers("page", strings.Split(headers+"|Set-Cookie: csrftoken=1", "|")...), website, withTTL(time.Hour))
		n.expect(200, "GET /a")
		if r := n.expect(200, "GET /a"); r.hit() != shared || (r.Header["Set-Cookie"] == nil) != shared {
			t.Errorf("%s: the second visitor gets %s", headers, r)
		}
	}
}

func TestAUserRenewsASharedPageWithoutGivingOrGettingACookie(t *testing.T) {
	var says atomic.Value
	says.Store(forAllVisitors)
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		personal(aPage, says.Load().(string), "Set-Cookie: user=new")(w, r)
	}, website)
	n.expect(200, "GET /a")
	n.expect(200, "POST /a")
	if r := n.expectBody("for ", "GET /a", ann); r.Header["Set-Cookie"] != nil || len(n.calls()) != 3 {
		t.Errorf("%s after %d calls", r, len(n.calls()))
	}
	says.Store("Cache-Control: public, max-age=3600")
	n.expect(200, "POST /a")
	n.expectBody("for _ga=1; user=ann", "GET /a", ann)
	n.expectBody("for ", "GET /a")
}

func TestInAnOutageAUserGetsThePublicPageAndNoOtherData(t *testing.T) {
	forwards := cacheable(func(g guest) *web.Response { return g.forward() })
	for _, change := range []func(*config){func(*config) {}, forwards.on("api")} {
		n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path == "/account" && r.Header["Cookie"] == nil:
				http.Redirect(w, r, "/login", http.StatusFound)
			case r.URL.Path == "/cart":
				personal("Content-Type: application/json", forAnHour)(w, r)
			default:
				personal(aPage, forAnHour, "Vary: Cookie")(w, r)
			}
		}, website, change)
		for _, path := range []string{"/page", "/account", "/cart"} {
			n.ask("GET " + path)
			n.expectBody("for _ga=1; user=ann", "GET "+path, ann)
		}
		n.expect(200, "GET /only-for-ann", ann)
		down.Store(true)
		r := n.expectBody("for ", "GET /page", "Cookie: user=bob")
		if !strings.Contains(strings.Join(r.Header["Cache-Control"], ","), "no-store") {
			t.Errorf("the browser would keep %s", r)
		}
		if r := n.expectBody("for ", "GET /page"); len(r.Header["Cache-Control"]) != 1 || strings.Contains(r.Header.Get("Cache-Control"), "no-store") {
			t.Errorf("the copy has changed: %s", r)
		}
		for _, path := range []string{"/account", "/cart", "/only-for-ann"} {
			n.expect(503, "GET "+path, ann)
		}
		n.expectBody("for ", "GET /page", ann, "Sec-Fetch-Dest: empty")
		n.expect(503, "GET /page", ann, "Authorization: Basic YTpi")
		down.Store(false)
		n.expectBody("for _ga=1; user=ann", "GET /page", ann)
	}
}

// expiredPage is shareable, so a site keeps it for an outage.
var expiredPage = personal(aPage, "Cache-Control: max-age=1", "Age: 5")

func TestAUserWaitsForASlowPageButNotForASilentOrigin(t *testing.T) {
	for name, silent := range map[string]bool{"slow": false, "silent": true} {
		t.Run(name, func(t *testing.T) {
			testkit.Costly(t)
			t.Parallel()
			var public atomic.Int32
			checked := make(chan struct{})
			n := start(t, func(w http.ResponseWriter, r *http.Request) {
				switch isPublic := r.Header["Cookie"] == nil; {
				case isPublic && public.Add(1) == 1:
				case silent:
					select {
					case <-r.Context().Done():
					case <-t.Context().Done():
					}
				case isPublic:
					close(checked)
				default:
					<-checked
					<-time.After(time.Second) // in which the node must not give up
				}
				expiredPage(w, r)
			}, website, func(c *config) { c.mirror.Timeout = time.Hour })
			n.expect(200, "GET /a")
			n.expectBody(map[bool]string{true: "for ", false: "for _ga=1; user=ann"}[silent], "GET /a", ann)
		})
	}
}

func TestAUserDoesNotWaitLongForAnOriginThatIsKnownToBeDown(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	var down atomic.Bool
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header["Cookie"] != nil:
			select {
			case <-r.Context().Done():
			case <-time.After(mirror.LeastFallbackTimeout / 2):
			}
		case down.Load():
			panic(http.ErrAbortHandler)
		}
		expiredPage(w, r)
	}, website)
	n.expect(200, "GET /a")
	n.expectBody("for _ga=1; user=ann", "GET /a", ann)
	down.Store(true)
	n.expectBody("for ", "GET /a")
	testkit.Until(t, "the public page overtakes the user's", func() bool { return n.ask("GET /a", ann).body == "for " })
	down.Store(false)
	testkit.Until(t, "the user's page, although no visitor has come", func() bool { return n.ask("GET /a", ann).body != "for " })
}

func TestAWriteLeavesItsPageForAnOutage(t *testing.T) {
	for _, method := range []string{"POST", "PUT", "PATCH", "PROPPATCH"} {
		var writes atomic.Int32
		n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
			if r.Method != http.MethodGet {
				writes.Add(1)
			}
			answers(strings.Repeat("comment", int(writes.Load())), forAllVisitors+", stale-while-revalidate=3600")(w, r)
		}, website)
		n.expectBody("", "GET /a")
		n.expect(200, method+" /a")
		n.expectBody("comment", "GET /a")
		n.expect(200, method+" /a")
		down.Store(true)
		n.expectBody("comment", "GET /a")
	}
}

func TestAPageThatTheOriginCallsGoneIsNotServedInAnOutage(t *testing.T) {
	for _, c := range []struct{ ofDelete, ofRead int }{{204, 0}, {200, 404}, {200, 410}} {
		var deleted atomic.Bool
		n, down := startFailing(t, func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.Method == http.MethodDelete:
				deleted.Store(true)
				w.WriteHeader(c.ofDelete)
			case deleted.Load():
				w.Header().Set("Cache-Control", "no-store")
				w.WriteHeader(c.ofRead)
			default:
				answers("page", aPage, forAllVisitors)(w, r)
			}
		}, website)
		n.expect(200, "GET /a")
		n.expect(c.ofDelete, "DELETE /a")
		if c.ofRead != 0 {
			n.expect(c.ofRead, "GET /a")
		}
		down.Store(true)
		n.expect(503, "GET /a")
		n.expect(503, "GET /a", ann)
	}
}

func TestAHitOfAWebsiteAllocatesNothing(t *testing.T) {
	testkit.WithoutRace(t)
	if runtime.GOOS != "linux" {
		t.Skip("sockets allocate differently on each system")
	}
	n := start(t, answers(endOfBody, aPage, forAllVisitors), website)
	c := n.dial()
	for _, cookie := range []string{"Cookie: _ga=1", ann} {
		request, least := head("GET /a", cookie, "Accept-Language: fr", "X-Real-Ip: forged"), ^uint64(0)
		for range 40 {
			least = min(least, n.costOf(c, request).allocations)
		}
		if least > 0 {
			t.Errorf("%s: %d allocations", cookie, least)
		}
	}
}
