package node

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
)

func TestAReloadListsTheProxyThatTheStatusNames(t *testing.T) {
	t.Parallel()
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Header.Get("X-Forwarded-For")) }))
	listing := func(proxies string) string {
		return fmt.Sprintf(`http: {listen: "127.0.0.1:0", drain: 0s, trusted_proxies: [%s]}
registries: [{name: api, type: http, address: %q, listen: "127.0.0.1:0"}]
`, proxies, origin.URL)
	}
	n := openFleetNode(t, "edge", listing(""))
	isNamed := func() bool {
		return strings.Contains(fmt.Sprint(n.Status().Mirrors[0].Warnings), "http.trusted_proxies")
	}

	n.mustAnswer(t, "200 "+mirror.DefaultUnknownAddress, "GET /a", "X-Forwarded-For", "10.0.0.11")
	if !isNamed() {
		t.Error("the status does not name the proxy")
	}
	n.reconfigure(t, listing("127.0.0.1"))
	n.mustAnswer(t, "200 10.0.0.11", "GET /a", "X-Forwarded-For", "10.0.0.11")
	if isNamed() {
		t.Error("the status still names the proxy")
	}
}
