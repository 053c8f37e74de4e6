package e2e_test

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func TestTheBoundOfARuleChangesDuringAnOutage(t *testing.T) {
	t.Parallel()
	rule := `"stale_if_error":"0s"`
	m := startMirrors(t, 2, nil, object{"stale_if_error": "1ms", "rules": []object{
		{"path": "/wheel", "ttl": "8760h", "stale_if_error": "8760h"}, {"path": "/index/*", "stale_if_error": "0s"}}})
	m.addLeaf()
	m.origin.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "copy") })
	m.everywhere(t, "/wheel", "copy")
	m.everywhere(t, "/index/all", "copy")
	m.read(m.nodes[0].url(passing, "/index/one"))
	for _, n := range m.nodes {
		n.awaitStored("the copies are on disk", func(d *diskState) bool { return d.Entries >= 2 })
	}
	m.origin.down()

	members, leaf := m.nodes[:2], m.nodes[2]
	change := func(to string) {
		for _, n := range members {
			config, err := os.ReadFile(n.config)
			if err != nil {
				t.Fatal(err)
			}
			testkit.WriteFile(t, n.config, strings.ReplaceAll(string(config), rule, to))
			n.Signal(syscall.SIGHUP)
		}
		rule = to
	}
	expect := func(status int) {
		t.Helper()
		for i, n := range m.nodes {
			for target, want := range map[string]int{"/index/all": status, "/index/one": status, "/wheel": http.StatusOK} {
				testkit.Until(t, fmt.Sprintf("with %s, node %d answers %s with %d", rule, i+1, target, want), func() bool {
					return m.read(n.url(passing, target)).status == want
				})
			}
		}
	}
	expect(http.StatusBadGateway)
	change(`"stale_if_error":"168h"`)
	expect(http.StatusOK)
	change(`"sort_parameters":true`) // the mirror's own bound counts again
	expect(http.StatusBadGateway)
	change(`"stale_if_error":"72h"`)
	expect(http.StatusOK)

	leaf.stop()
	for _, n := range members {
		n.Kill()
	}
	m.client.CloseIdleConnections()
	leaf.node, m.nodes = launch(t, leaf.Program, leaf.config), m.nodes[2:]
	leaf.serves()
	expect(http.StatusOK)
}
