package node

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

func TestTheStatusNamesThePluginForWhichAReloadWaits(t *testing.T) {
	t.Parallel()
	n, dir := openFleetNode(t, "edge", openPort), t.TempDir()
	module := filepath.Join(dir, "shop.wasm")
	testkit.WriteFile(t, module, adapterModule("first"))
	testkit.WriteFile(t, filepath.Join(dir, "shop.yaml"), "name: shop\nkind: adapter\nabi: \"1.0\"\n")
	testkit.WriteFile(t, n.file, n.head+openPort+fmt.Sprintf("registries: [{name: stock, type: wasm, plugin: %q}]\n", module))
	c, err := client.New(client.Options{Address: n.Addrs().Admin, Timeout: testkit.Patience})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	// The compilation goes on only when the client has heard of it.
	unheard, hear := context.WithTimeout(t.Context(), testkit.Patience)
	defer hear()
	n.compiling.tell = func(string) func() { <-unheard.Done(); return func() {} }
	plugin := ""
	err = c.ReloadConfig(client.OnCompile(t.Context(), func(now registry.Compilation) { plugin = now.Plugin; hear() }))
	if err != nil || plugin != "shop" {
		t.Errorf("the reload has waited for %q, and ends with %v", plugin, err)
	}
	if now := n.Status().Compiling; now != nil {
		t.Errorf("afterwards, the node compiles %+v", now)
	}
}
