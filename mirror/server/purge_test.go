package server_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
)

func purgingFrom(networks ...string) func(*config) {
	return func(c *config) { c.mirror.Website, c.mirror.FetchAsStranger, c.mirror.PurgeFrom = true, true, networks }
}

func TestAListedAddressPurgesAsApplicationsDo(t *testing.T) {
	n := start(t, obedient, purgingFrom("127.0.0.0/8"))
	n.outdated()
	for _, row := range [][3]string{
		{"/a", "X-Purge-Method: default", "/a"},
		{"http://localhost:81/a?b", "Proxy-Connection: Keep-Alive", "/a?b"},
		{"/list/.*", "X-Purge-Method: regex", "/list/1 /list/2"},
		{"/b|/c", "X-Purge-Method: regex", "/a /a?b /ab /b /c /list/1 /list/2"},
	} {
		if n.expect(200, "PURGE "+row[0], row[1]); n.outdated() != row[2] {
			t.Errorf("%s has not purged just %s", row[0], row[2])
		}
	}
	c := n.dial().send(head("PURGE /b") + head("PURGE /c"))
	if b, c := c.reply("PURGE"), c.reply("PURGE"); n.outdated() != "/b /c" {
		t.Errorf("in a pipeline: %s, %s", b, c)
	}
	n.expect(403, "PURGE /a", "Origin: https://other.example", "Sec-Fetch-Site: cross-site")
	n.expect(400, "PURGE /(", "X-Purge-Method: regex")
	if got := fmt.Sprint(n.RefusedPurges()); !strings.Contains(got, "regular expression") {
		t.Error(got)
	}
}

func TestAPurgeThatIsNotUnderstoodCoversMoreOrIsRefused(t *testing.T) {
	const all = "/a /a?b /ab /b /c /list/1 /list/2"
	n := start(t, obedient, purgingFrom("127.0.0.1"), withPurger)
	n.outdated()
	for _, row := range []struct{ request, header, told, byAddress, byToken string }{
		{"PURGE /", "X-Magento-Tags-Pattern: ((^|,)cat_p_1(,|$))", "header X-Magento-Tags-Pattern", all, ""},
		{"PURGE /a", "X-Mesh: 1", "forward", all, "/a"},
		{"PURGE /list/.*", "Accept: */*", "/blog/*", "/list/1 /list/2", ""},
		{"PURGE /list/(1|3)", "X-Vc-Purge-Method: regex", "only prefixes", "/list/1 /list/2", ""},
		{"BAN /", "Cache-Tags: node:1", "method BAN", all, ""},
	} {
		r := n.expect(200, row.request, row.header)
		shown := n.RefusedPurges()
		if got := n.outdated(); got != row.byAddress || !strings.Contains(r.body, row.told) || len(shown) == 0 || !strings.Contains(shown[len(shown)-1], row.told) {
			t.Errorf("%s by address: %q is outdated, with %s and the status %q", row.request, got, r, shown)
		}
		r = n.expect(400, row.request, row.header, bearer("p"))
		shown = n.RefusedPurges()
		if got := n.outdated(); got != row.byToken || !strings.Contains(r.body, row.told) || len(shown) != 2 || !strings.Contains(shown[0], row.told) {
			t.Errorf("%s by token: %q is outdated, with %s and the status %q", row.request, got, r, shown)
		}
	}
	if r := n.dial().send(head("PURGE /c", "Content-Length: 2") + "{}").reply("PURGE"); n.outdated() != all {
		t.Errorf("with a body: %s", r)
	}
}

func TestOnlyAMirrorThatNoApplicationPurgesPassesABanOn(t *testing.T) {
	start(t, obedient).expect(204, "BAN /", "X-Status: 204")
	n := start(t, obedient, purgingFrom())
	if n.expect(401, "BAN /", "X-Status: 204"); len(n.calls()) != 0 || len(n.RefusedPurges()) != 1 {
		t.Errorf("%d calls, and the status %q", len(n.calls()), n.RefusedPurges())
	}
}

func TestAProxyDoesNotLendItsListedAddress(t *testing.T) {
	listed := purgingFrom("127.0.0.1", "10.0.0.1")
	unknown, trusted := start(t, obedient, listed), start(t, obedient, listed, func(c *config) { c.http.TrustedProxies = []string{"127.0.0.1"} })
	for header, ifTrusted := range map[string]int{
		"X-Forwarded-For: 10.0.0.1": 200, "X-Forwarded-For: 127.0.0.1": 200, "X-Forwarded-For: 192.0.2.1": 401, "X-Forwarded-For: unknown": 401,
		"X-Forwarded-For: 10.0.0.1, 192.0.2.1": 401, "X-Forwarded-For: 192.0.2.1, 10.0.0.1": 401,
		"X-Real-Ip: 192.0.2.1": 401, "Forwarded: for=192.0.2.1": 401, "Via: 1.1 proxy": 401,
	} {
		unknown.expect(401, "PURGE /a", header)
		trusted.expect(ifTrusted, "PURGE /a", header)
	}
	for _, sender := range []string{"10.0.0.2", "192.0.2.2", "192.0.2.3"} {
		trusted.expect(401, "PURGE /a", "X-Forwarded-For: "+sender)
	}
	if got := trusted.RefusedPurges(); len(got) != 2 || !strings.HasSuffix(got[0], "--purge-from 10.0.0.2") {
		t.Errorf("after strangers: %q", got)
	}
}

func TestAnApplicationsPurgeKeepsThePageUntilItIsSeenToBeGone(t *testing.T) {
	var status atomic.Int32
	status.Store(200)
	n := start(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Cache-Control", "s-maxage=18000, must-revalidate, max-age=0")
		w.Header().Set("Content-Type", "text/html")
		w.WriteHeader(int(status.Load()))
		fmt.Fprint(w, "<html>")
	}, purgingFrom("127.0.0.1"), withPurger)
	for _, page := range []string{"/edited", "/deleted", "/seen-by-a-user", "/hard"} {
		n.expect(200, "GET "+page)
		n.expect(200, "PURGE "+page)
	}
	n.expect(200, "PURGE /hard", bearer("p"))
	status.Store(404)
	n.expect(404, "GET /deleted")
	n.expect(404, "GET /seen-by-a-user", "Cookie: session=1")
	status.Store(503)
	n.expect(200, "GET /edited")
	for _, page := range []string{"/deleted", "/seen-by-a-user", "/hard"} {
		if r := n.ask("GET " + page); r.StatusCode == 200 {
			t.Errorf("%s has returned: %s", page, r)
		}
	}
}

func TestATokenPurgesOnlyWhatItsRulesAllow(t *testing.T) {
	lists := token("lists", "invalidate")
	lists.Read = []string{"api/list/*"}
	n := start(t, obedient, func(c *config) { c.http.Tokens = append(c.http.Tokens, lists) })
	n.outdated()
	for _, target := range []string{"/a", "/*", "/list*", "/list/../a"} {
		if r := n.ask("PURGE "+target, bearer("lists")); r.StatusCode < 400 || n.outdated() != "" {
			t.Errorf("%s: %s", target, r)
		}
	}
	if n.expect(200, "PURGE /list/*", bearer("lists")); n.outdated() != "/list/1 /list/2" {
		t.Error("it cannot purge what it may read")
	}
}
