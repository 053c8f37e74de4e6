package node

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

func TestANodeSaysThatItsFirstLoadKeepsItUnready(t *testing.T) {
	t.Parallel()
	hangs := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	t.Cleanup(hangs.Close)
	n := openFleetNode(t, "a", fmt.Sprintf("%sregistries: [{name: r, type: consul, address: %q, warm: all}]\n", openPort, hangs.URL))
	n.awaitAnswer(t, "/readyz", "^503.*loading")
	if s := n.Status(); !s.Ready && !slices.ContainsFunc(s.Degraded, func(why string) bool { return strings.HasSuffix(why, "30s after its start (node.ready_after)") }) {
		t.Errorf("%q", s.Degraded)
	}
}
