package allowlist_test

import (
	"cmp"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
)

func TestAnOriginWithRoutesAllowsNothingElse(t *testing.T) {
	granted, _, err := allowlist.ParseAllow("allow", []string{
		"GET http://a.test/list", "GET http://a.test/v1/* 10.0.0.0/8", "POST http://a.test/login", "http://a.test", "http://*.test",
		"https://a.test:80", "GET http://*.wide.test/*",
	})
	if err != nil {
		t.Fatal(err)
	}
	rules, err := allowlist.NewRules([]string{allowlist.Any}, granted)
	if err != nil {
		t.Fatal(err)
	}
	check := func(want string, requests ...string) {
		t.Helper()
		for _, text := range requests {
			words := strings.Fields(text)
			req, err := http.NewRequest(words[0], words[1], nil)
			if err != nil {
				t.Fatal(err)
			}
			for _, header := range words[2:] {
				req.Header.Set(header, "x")
			}
			err = cmp.Or(rules.AllowRequest(req.URL), rules.AllowRoute(req))
			if _, denied := err.(allowlist.Denial); denied == (want == "") || denied && !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v, want %q", text, err, want)
			}
		}
	}
	check("", "GET http://a.test/list", "GET http://A.test.:80/list?all=../x Accept", "GET http://a.test/v1/", "GET http://a.test/v1/a.b/c%20d/",
		"POST http://a.test/login", "DELETE http://b.test/../x", "GET http://x.wide.test")
	check(`allow has only ["GET http://a.test/list" "GET http://a.test/v1/*" "POST http://a.test/login"]`,
		"POST http://a.test/list", "HEAD http://a.test/list", "GET http://a.test/login", "GET http://a.test", "GET http://a.test/list/",
		"GET http://a.test/lists", "GET http://a.test/LIST", "GET http://a.test/%6cist", "GET http://a.test/v1", "GET http://a.test/v1%2Fx",
		"GET http://a.test/list/../x", "GET http://A.TEST.:80/x", "GET https://a.test:80/list")
	check("allow has only", "PUT http://x.wide.test/")
	for _, rest := range strings.Fields(`.. ../x a/../../x . %2e%2E/x .%2e/x ..%2fx a%2F..%2F..%2Fx %252e%252e/x ..;/x ..%3b/x ..\x ..%5cx ..%20/x /x a//b a%00 a%3Fb a%23b %c0%ae%c0%ae/x`) {
		check("no dot segment", "GET http://a.test/v1/"+rest)
	}
	check("must not have the header", "GET http://a.test/list X-HTTP-Method-Override", "GET http://a.test/list x_original_url")
	if err := rules.AllowAddress("a.test:80", "10.0.0.1:80"); err != nil {
		t.Errorf("the network of a route: %v", err)
	}
}

func TestRoutesThatAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		"get http://a/x":         "one of the methods GET",
		"GET http://a":           "a plain path",
		"GET http://a/x?y=1":     "a plain path",
		"GET http://a/*/x":       "a plain path",
		"GET http://a/x/../*":    "a plain path",
		"GET http://a/x%2Fy":     "a plain path",
		"GET http://a/%":         "a plain path",
		"GET http://a/x y":       "a network as in",
		"GET tcp://a:1/x":        "scheme, host and port",
		"GET http://u:hush@a/x":  "no more than scheme",
		"http://a/x":             "a path needs a method",
		"http://a/x 10.0.0.0/8 ": "a path needs a method",
	} {
		if _, _, err := allowlist.ParseAllow("allow", []string{text}); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
	if _, err := allowlist.Parse("GET http://a/x"); err == nil {
		t.Error("Parse takes a route, which catalogues would not check")
	}
}
