package node

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/node/config"
)

func TestSecretsAreGoneOnceShareSecretsIsOffAlsoInAnOutage(t *testing.T) {
	t.Parallel()
	for _, by := range []string{"reload", "restart"} {
		t.Run(by, func(t *testing.T) {
			t.Parallel()
			var down atomic.Bool
			nacos := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case down.Load():
					w.WriteHeader(http.StatusServiceUnavailable)
				case r.URL.Path == "/nacos/v3/admin/ai/mcp":
					fmt.Fprint(w, `{"code":0,"data":{"name":"maps","protocol":"stdio","version":"1","versionDetail":{"version":"1"},"localServerConfig":{"key":"s3cret"}}}`)
				default:
					http.NotFound(w, r)
				}
			}))
			t.Cleanup(nacos.Close)
			dir := t.TempDir()
			source := config.Source{File: filepath.Join(dir, "node.yaml")}
			write := func(share bool) {
				testkit.WriteFile(t, source.File, fmt.Sprintf(`
node: {data_dir: %q}
store: {min_free: 0%%}
http: {listen: "127.0.0.1:0", drain: 0s}
admin: {listen: "127.0.0.1:0"}
registries: [{name: r, type: nacos, kind: mcp, transport: http, address: %q, share_secrets: %t}]`, filepath.Join(dir, "data"), nacos.URL, share))
			}
			start := func() *Node {
				cfg, _, err := source.Load()
				if err != nil {
					t.Fatal(err)
				}
				return openNode(t, cfg, Options{Source: source})
			}
			tells := func(n *Node) bool {
				return strings.Contains(answerOf(t, n.Addrs().HTTP, "/v1/services/maps?view=document&kind=mcp", ""), "s3cret")
			}
			write(true)
			n := start()
			testkit.Until(t, "the node serves the secret", func() bool { return tells(n) })
			down.Store(true)
			write(false)
			if by == "restart" {
				n.Close()
				n = start()
			} else if err := n.reload(t.Context()); err != nil {
				t.Fatal(err)
			}
			if tells(n) {
				t.Error("the secret is still served")
			}
		})
	}
}
