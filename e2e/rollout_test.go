package e2e_test

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// signedCopy returns the path and the short hash of a signed copy of a module. A custom
// section with the label makes it a version of its own.
func signedCopy(t *testing.T, key ed25519.PrivateKey, module, manifest string, label byte) (path, hash string) {
	t.Helper()
	binary, err := os.ReadFile("../plugins/testdata/" + module)
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile("../plugins/testdata/" + manifest)
	if err != nil {
		t.Fatal(err)
	}
	binary = append(binary, 0, 2, 1, label)
	path = filepath.Join(t.TempDir(), "m.wasm")
	testkit.WriteFile(t, path, string(binary))
	testkit.WriteFile(t, strings.TrimSuffix(path, "wasm")+"yaml", string(text))
	if _, err := guest.Sign(path, "", key); err != nil {
		t.Fatal(err)
	}
	return path, fmt.Sprintf("%.6x", sha256.Sum256(binary))
}

// runs waits until the node knows of so many members that run a version of a plugin.
func (n *node) runs(members int, plugin, hash, from string) {
	n.t.Helper()
	testkit.Eventually(n.t, fmt.Sprintf("%d members run %s of %s", members, hash, plugin), func() error {
		a, err := try(http.MethodGet, n.admin+"/v1/plugin-versions", "")
		if err != nil {
			return err
		}
		var all struct{ Versions []registry.PluginVersion }
		found := 0
		err = json.Unmarshal(a.body, &all)
		for _, v := range all.Versions {
			if v.Plugin == plugin && strings.HasSuffix(v.Runs, hash) && v.From == from {
				found++
			}
		}
		if found != members {
			return fmt.Errorf("%s (%v)", a.body, err)
		}
		return nil
	})
}

// lookUpUntil looks up two services on some nodes until stop is called. None may fail.
func lookUpUntil(t *testing.T, nodes ...*node) (stop func()) {
	var load sync.WaitGroup
	done := make(chan struct{})
	for _, n := range nodes {
		load.Go(func() {
			for i := 0; ; i++ {
				a, err := try(http.MethodGet, n.data+"/v1/services/"+[]string{"web", "db"}[i%2], "")
				if err != nil || a.status != http.StatusOK || len(a.Instances) == 0 {
					t.Errorf("a lookup failed: %v %v", a, err)
					return
				}
				select {
				case <-done:
					return
				case <-time.After(10 * time.Millisecond):
				}
			}
		})
	}
	stop = sync.OnceFunc(func() {
		close(done)
		load.Wait()
	})
	t.Cleanup(stop)
	return stop
}

func TestRolloutsUnderLoadFailNoLookupAndOutliveTheirCoordinator(t *testing.T) {
	t.Parallel()
	p, key := newPolledRegistry(t), ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	p.put("web", "one")
	p.put("db", "one")
	adapter1, _ := signedCopy(t, key, "adapter/echo.wasm", "adapter/echo.yaml", '1')
	adapter2, adapterHash := signedCopy(t, key, "adapter/echo.wasm", "adapter/echo.yaml", '2')
	filter1, hash1 := signedCopy(t, key, "hostile/scribble.wasm", "hostile/hostile.yaml", '1')
	filter2, hash2 := signedCopy(t, key, "hostile/scribble.wasm", "hostile/hostile.yaml", '2')
	panics, _ := signedCopy(t, key, "hostile/trap-unreachable.wasm", "hostile/hostile.yaml", '3')
	all := startNodes(t, 3, fmt.Sprintf(`plugins: {trust: [%q]}
filters: [{name: f, plugin: %q, managed: true, may: [drop, reorder, deny], on_failure: open}]
registries: [{name: echo, type: wasm, plugin: %q, managed: true, config: {url: %q}, allow: [%q], ttl: 10m, rate: 0, timeout: 30s}]
`, guest.PublicText(key), filter1, adapter1, p.url, p.url))
	for _, n := range all {
		n.has("web", "one")
		n.has("db", "one")
	}
	for _, n := range all {
		n.runs(3, "f", hash1, "file")
	}
	plugin := func(on *node, code int, want string, args ...string) {
		t.Helper()
		got, stdout, stderr := command(t, slices.Concat([]string{"plugin"}, args, []string{"--address", on.admin})...)
		if t.Logf("%v\n%s%s", args, stdout, stderr); got != code || !strings.Contains(stdout+stderr, want) {
			t.Fatalf("exit code %d; want %d and %q", got, code, want)
		}
	}
	lookUpUntil(t, all[1], all[2])
	stopFirst := lookUpUntil(t, all[0])

	plugin(all[0], 0, "requests, list, watch", "deploy", "echo", adapter2, "--yes", "--observe", "200ms")
	all[1].runs(3, "echo", adapterHash, "deploy")
	plugin(all[1], 1, " fails on edge-1, edge-2, edge-3", "deploy", "f", panics, "--yes")
	plugin(all[1], 1, "the last: trap for ", "deploy", "f", panics, "--yes", "--force", "--observe", "1h")
	all[2].runs(3, "f", hash1, "file")

	deploy := exec.Command(program, "plugin", "deploy", "f", filter2, "--yes", "--observe", "1h", "--address", all[0].admin)
	if err := deploy.Start(); err != nil {
		t.Fatal(err)
	}
	all[1].runs(1, "f", hash2, "rollout")
	stopFirst()
	all[0].Kill()
	if err := deploy.Wait(); deploy.ProcessState.ExitCode() != 4 {
		t.Errorf("the command that has lost its node: %v", err)
	}
	for _, n := range all[1:] {
		testkit.Until(t, "the hold expires", func() bool { return strings.Contains(n.Output(), "this node has left it") })
	}
	all[1].runs(2, "f", hash1, "file")
	plugin(all[1], 0, "away: catches up", "deploy", "f", filter2, "--yes", "--observe", "0")

	back := startAt(t, program, all[0].config)
	back.runs(3, "f", hash2, "deploy")
	back.runs(3, "echo", adapterHash, "deploy")
	plugin(back, 0, "sequence 2", "rollback", "f")
	all[2].runs(3, "f", hash1, "file")
	plugin(back, 0, "edge-3", "list")
}
