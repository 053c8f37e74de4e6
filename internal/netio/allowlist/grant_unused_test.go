package allowlist_test

import (
	"errors"
	"net/http"
	"net/url"
	"slices"
	"testing"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
)

func TestAnEntryOfAllowIsUnusedUntilARequestMatchesIt(t *testing.T) {
	unused := []string{"https://b.test", "GET https://c.test/two", "tcp://b.test:1", "unix:///b", "dns:b.test"}
	used := []string{"https://a.test", "GET https://c.test/one", "tcp://a.test:1", "unix:///a", "dns:*.a.test"}
	grants, network, err := allowlist.ParseAllow("allow", slices.Concat(used, unused))
	if err != nil {
		t.Fatal(err)
	}
	rules, err := allowlist.NewRules([]string{allowlist.Any, "https://b.test"}, grants)
	for _, host := range []string{"a.test", "c.test"} {
		req := &http.Request{Method: http.MethodGet, URL: &url.URL{Scheme: "https", Host: host, Path: "/one"}}
		err = errors.Join(err, rules.AllowRequest(req.URL), rules.AllowRoute(req))
	}
	err = errors.Join(err, network.AllowName("x.a.test"),
		network.AllowSocket(&url.URL{Scheme: allowlist.TCP, Host: "a.test:1"}), network.AllowSocket(&url.URL{Scheme: allowlist.Unix, Path: "/a"}))
	if got := append(rules.Unused(), network.Unused()...); err != nil || !slices.Equal(got, unused) {
		t.Errorf("unused are %q, want %q; %v", got, unused, err)
	}
}
