package node

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

func TestATrialKnowsTheTagsOfConsulsClients(t *testing.T) {
	t.Parallel()
	services := testkit.Files(t, "s.yaml", "services: [{name: web, instances: [{id: plain, address: a, port: 1}, {id: tagged, address: b, port: 1, tags: [blue]}]}]")
	module := filepath.Join(t.TempDir(), "m.wasm")
	testkit.WriteFile(t, module, filterModule(3))
	testkit.WriteFile(t, strings.TrimSuffix(module, "wasm")+"yaml", filterManifest)
	n := openFleetNode(t, "n", openPort+fmt.Sprintf("registries: [{name: s, type: file, path: %q}]\nfilters: [{name: lane, plugin: %q}]\n", services, module))
	testkit.WriteFile(t, module, filterModule(1)) // it keeps only the first instance

	n.awaitAnswer(t, "/v1/health/service/web", `"tagged"`)
	n.reloadCluster(t, registry.RolloutRequest{DryRun: true}, "tried", nil)

	n.awaitAnswer(t, "/v1/health/service/web?tag=BLUE", `"tagged"`)
	report := n.reloadCluster(t, registry.RolloutRequest{DryRun: true}, "refused", nil)
	if want := "1 of 1 requests with selector tag"; !strings.Contains(report.Error, want) {
		t.Errorf("the refusal %q lacks %q", report.Error, want)
	}
}
