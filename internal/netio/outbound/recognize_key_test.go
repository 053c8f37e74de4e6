package outbound_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

func TestKeysInAPathAreToldFromWords(t *testing.T) {
	for want, paths := range map[int][]string{
		0: {"/mcp", "/weather/mcp/", "/api/v1/streamable-http", "/@upstash/context7-mcp/mcp", "/Microsoft/TypeScript", "/k8s/2025-06-18/sse",
			"/auth/mcp", "/server_12/index.php"},
		1: {"/s/hunter/mcp", "/token/hunter/sse", "/sk-live-hunter/mcp", "/my-secret/mcp", "/3f2b8c1e-9d4a-4b7e-8c21-5e6f7a8b9c0d/sse", "/ZjQ5YTk3ZDItZjM=/mcp",
			"/qwhzkrmvxplbtnsdgfjc", "/1234-5678-9012", "/mcp;key=x", "/ss@host/mcp"},
	} {
		for _, path := range paths {
			if got := outbound.KeysInPath(strings.Split(path, "/")); len(got) != want {
				t.Errorf("%s: keys at %v, want %d", path, got, want)
			}
		}
	}
}
