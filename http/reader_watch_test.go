package http_test

import (
	"bufio"
	nethttp "net/http"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// eventsUntil returns what a watch says until a line contains last. begun is called
// once it is complete.
func eventsUntil(t *testing.T, url, last string, begun func()) string {
	t.Helper()
	req, err := nethttp.NewRequestWithContext(t.Context(), "GET", url, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer limited-secret")
	resp, err := (&nethttp.Client{Transport: &nethttp.Transport{DisableKeepAlives: true}}).Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var text strings.Builder
	for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
		text.WriteString(lines.Text() + "\n")
		if lines.Text() == "event: synced" && begun != nil {
			begun()
			begun = nil
		}
		if begun == nil && strings.Contains(lines.Text(), last) {
			return text.String()
		}
	}
	t.Fatalf("the watch ended before it said %q:\n%s", last, text.String())
	return ""
}

func TestAWatchTellsALimitedTokenOfItsNamesOnly(t *testing.T) {
	t.Parallel()
	n := openShelves(t, []http.Token{limited(), hashed("root", "root-secret", nil, "admin")}, "vault-1", "open-1")
	for _, held := range []string{"service/services/vault-1", "service/services/vault-2", "closed/services/open-3"} {
		askWhole(t, "GET", n.data+"/v1/registries/"+held, "root-secret", "")
	}
	for _, query := range []string{"prefix=", "prefix=&view=names", "prefix=&registry=service", "prefix=&service=open-3&kind=service"} {
		told := eventsUntil(t, n.data+"/v1/watch?"+query, `"open-2"`, func() {
			n.change(t, "service", "vault-1")
			n.change(t, "service", "vault-2")
			n.change(t, "closed", "open-3")
			inv := &registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{{Prefix: "vault-"}, {Tag: "tag-vault-1"}}}
			if err := n.cache.Invalidate(t.Context(), inv); err != nil {
				t.Error(err)
			}
			n.change(t, "service", "open-2")
		})
		if strings.Contains(told, "vault") || strings.Contains(told, "closed") || !strings.Contains(query, "open-3") && strings.Contains(told, "open-3") {
			t.Errorf("%s: the watch tells of what the token may not read:\n%s", query, told)
		}
	}
}

func TestNoRegistryIsAskedForWhatATokenMayNotRead(t *testing.T) {
	t.Parallel()
	n := openShelves(t, []http.Token{limited()}, "vault-1", "open-1")
	for _, target := range []string{
		"/v1/services/vault-1", "/v1/services/vault-1?max_age=0s", "/v1/services/vault-1?index=0&wait=50ms", "/v1/registries/service/services/vault-1",
		"/v1/registries/closed/services/open-1", "/v1/values/vault-1", "/v1/health/service/vault-1", "/a2a/vault-1/.well-known/agent-card.json",
		"/v1/watch?service=vault-1&prefix=vault", "/sd/prometheus?service=vault-1", "/v0.1/servers/vault-1/versions", "/v1/services/open-1",
	} {
		askWhole(t, "GET", n.data+target, "limited-secret", "")
	}
	for name, s := range n.shelves {
		if asked := s.lookups(); slices.Contains(asked, "vault-1") || name == "closed" && len(asked) > 0 || name == "service" && len(asked) == 0 {
			t.Errorf("registry %s was asked for %q", name, asked)
		}
	}
}

func TestAListChangesForALimitedTokenWithItsNamesOnly(t *testing.T) {
	t.Parallel()
	n := openShelves(t, []http.Token{limited()}, "vault-1", "open-1")
	list := func() (index string) {
		resp, _ := request(t, "GET", n.data+"/v1/services", bearer+"limited-secret", "")
		return resp.Header.Get("Edgecache-Index") + resp.Header.Get("ETag")
	}
	refresh := func(name string) {
		t.Helper()
		s := n.shelves["service"]
		s.mu.Lock()
		s.names = append(s.names, name)
		s.mu.Unlock()
		if err := n.cache.Invalidate(t.Context(), &registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{{All: true}}}); err != nil {
			t.Fatal(err)
		}
	}
	before := list()
	refresh("vault-2")
	if after := list(); after != before {
		t.Errorf("a name that the token may not read changed the list from %s to %s", before, after)
	}
	refresh("open-2")
	testkit.Until(t, "the list has changed", func() bool { return list() != before })
}
