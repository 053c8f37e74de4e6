package clients_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/consul/api"

	"github.com/edgecache/edgecache/internal/testkit"
)

const withKeys = `pool={{key "app/pool"}} color={{keyOrDefault "app/color" "none"}} {{range tree "app/db"}}{{.Key}}={{.Value}};{{end}}`

// TestConsulTemplateStartsWithItsKeysWhileConsulIsDead asks for keys that no client
// has asked for before the outage.
func TestConsulTemplateStartsWithItsKeysWhileConsulIsDead(t *testing.T) {
	t.Parallel()
	program := testkit.Installed(t, "consul-template", "consul-template")
	c := startConsul(t)
	put := func(key, value string) {
		t.Helper()
		_, err := c.client.KV().Put(&api.KVPair{Key: key, Value: []byte(value)}, nil)
		ok(t, err)
	}
	put("app/pool", "50")
	put("app/db/host", "db-1")
	n := startBefore(t, c, "services: []\n", "kv: [app/]")
	testkit.Eventually(t, "the node has the prefix", func() error { return answers("http://" + n.Data + "/v1/kv/app/?keys") })
	c.Kill()
	n.Terminate() // after a crash, the newest entries may not be on disk yet
	n.restart()

	dir := t.TempDir()
	source, target := filepath.Join(dir, "app.tpl"), filepath.Join(dir, "app.conf")
	ok(t, os.WriteFile(source, []byte(withKeys), 0o600))
	testkit.Start(t, program, "-consul-addr", n.Data, "-consul-retry-attempts", "0", "-template", source+":"+target)
	has := func(when, want string) {
		t.Helper()
		testkit.Eventually(t, when, func() error {
			text, err := os.ReadFile(target)
			if err == nil && string(text) != want {
				err = fmt.Errorf("got %s, want %s", text, want)
			}
			return err
		})
	}
	has("in the outage", "pool=50 color=none host=db-1;")
	c.Start()
	put("app/color", "blue")
	_, err := c.client.KV().Delete("app/db/host", nil)
	ok(t, err)
	has("when Consul is back", "pool=50 color=blue ")
}
