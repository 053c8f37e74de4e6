package e2e_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/mcp/mcptest"
)

// newMCPRegistry starts a registry of MCP servers with this number of entries:
// example/server-0, example/server-1, …
func newMCPRegistry(t *testing.T, n int) *mcptest.Server {
	t.Helper()
	s := &mcptest.Server{}
	for i := range n {
		s.Put(mcptest.Entry{Name: fmt.Sprintf("example/server-%d", i), Version: "1.0.0"})
	}
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Stop)
	return s
}

func latestOf(name string) string {
	return "/v0.1/servers/" + url.PathEscape(name) + "/versions/latest"
}

// hasVersion waits until the node gives the latest version of an MCP server.
func (n *node) hasVersion(name, version string) {
	n.t.Helper()
	n.awaits(name+" "+version, latestOf(name), func(a *answer) bool {
		return a.status == http.StatusOK && strings.Contains(string(a.body), `"version":"`+version+`"`)
	})
}

func TestAnInvalidationReachesEveryCopyOfAnMCPRegistry(t *testing.T) {
	t.Parallel()
	s := newMCPRegistry(t, 20)
	all := startNodes(t, 3, fmt.Sprintf("registries: [{name: mcp, type: mcp, address: %q}]\n", s.URL()))
	for _, n := range all {
		n.hasVersion("example/server-7", "1.0.0")
	}
	for round, body := range []string{`{"all":true,"wait":"all"}`, `{"registry":"mcp","wait":"all"}`, `{"services":[{"name":"example/server-7"}],"wait":"all"}`} {
		version, added := fmt.Sprintf("1.%d.0", round+1), fmt.Sprintf("example/new-%d", round)
		s.Put(mcptest.Entry{Name: "example/server-7", Version: version})
		s.Put(mcptest.Entry{Name: added, Version: "1.0.0"})
		if a := all[round].ask(http.MethodPost, "/v1/invalidate", body); a.status != http.StatusOK {
			t.Fatal(a)
		}
		for i, n := range all {
			if a := n.get(latestOf("example/server-7")); !strings.Contains(string(a.body), `"version":"`+version+`"`) && !strings.Contains(string(a.body), `"stale":true`) {
				t.Errorf("after %s, node %d calls an older version fresh: %v", body, i+1, a)
			}
			n.hasVersion("example/server-7", version)
			n.hasVersion(added, "1.0.0")
			n.awaits("the list has "+added, "/v1/services?kind=mcp&prefix=example/new", func(a *answer) bool { return len(a.Services) == round+1 })
		}
	}
}

func TestEachNodeOfAClusterCallsItsCopyFresh(t *testing.T) {
	t.Parallel()
	s := newMCPRegistry(t, 20)
	all := startNodes(t, 3, fmt.Sprintf("cache: {ttl: 1s, verify: 30s}\nregistries: [{name: mcp, type: mcp, address: %q, interval: 1h}]\n", s.URL()))
	for _, n := range all { // a node that has just joined may still verify its copy
		n.awaits("a fresh answer older than the TTL", "/v1/services/example/server-7?kind=mcp", func(a *answer) bool {
			return a.status == http.StatusOK && a.AgeMS > 1500 && !a.Stale
		})
	}
}

func TestANodeRestartsWhileTheMCPRegistryIsDown(t *testing.T) {
	t.Parallel()
	const servers = 250
	s := newMCPRegistry(t, servers)
	all := startNodes(t, 3, fmt.Sprintf("registries: [{name: mcp, type: mcp, address: %q}]\n", s.URL()))
	for _, n := range all {
		n.awaits("the whole list", "/v1/services?kind=mcp&limit=1000", func(a *answer) bool { return len(a.Services) == servers && a.Complete })
	}
	s.Stop()
	for i := range all {
		all[i].Kill()
		all[i] = all[i].again()
		n := all[i]
		n.awaits("the whole list", "/v1/services?kind=mcp&limit=1000", func(a *answer) bool { return len(a.Services) == servers })
		for _, name := range []string{"example/server-0", "example/server-249"} {
			n.hasVersion(name, "1.0.0")
		}
		if lines := strings.Count(n.Output(), "\n"); lines > 40 {
			t.Errorf("%d lines in the log of a node whose registry is down", lines)
		}
	}
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	s.Put(mcptest.Entry{Name: "example/server-0", Version: "2.0.0"})
	testkit.Eventually(t, "the registry is asked again", func() error {
		if a := all[0].ask(http.MethodPost, "/v1/invalidate", `{"all":true,"wait":"all"}`); a.status != http.StatusOK {
			return errors.New(a.String())
		}
		if a := all[2].get(latestOf("example/server-0")); !strings.Contains(string(a.body), `"version":"2.0.0"`) {
			return errors.New(a.String())
		}
		return nil
	})
}
