package plugincmd

import (
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/ociregistry"
)

func TestAPluginIsPushedAndPulledWithItsManifestAndSignature(t *testing.T) {
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	server := httptest.NewServer(&ociregistry.Registry{})
	defer server.Close()
	tagged := "oci://" + server.Listener.Addr().String() + "/zone:1"
	run := func(code int, want string, args ...string) string {
		t.Helper()
		got, out, errs := plugin(t, args...)
		if got != code || !strings.Contains(out+errs, want) {
			t.Fatalf("%q: %d\n%s%swant %d and %q", args, got, out, errs, code, want)
		}
		return strings.TrimSpace(out)
	}
	dir, pulled := t.TempDir(), filepath.Join(t.TempDir(), "new")
	key, manifest := filepath.Join(dir, "key"), filepath.Join(dir, "mine.yaml")
	testkit.CopyFile(t, zoneModule, filepath.Join(dir, "mine.wasm"))
	testkit.CopyFile(t, zoneManifest, manifest)
	run(0, "", "keygen", key)
	run(0, "", "sign", dir, "--key", key)

	run(1, "--plain-http", "push", dir, tagged)
	run(1, "oci://HOST/NAME:TAG expected", "push", dir)
	pinned := run(0, tagged+"@sha256:", "push", dir, tagged, "--plain-http")
	run(1, "without a digest", "push", dir, pinned, "--plain-http")
	run(0, `plugin: "`+pinned+`"`, "inspect", tagged, "--plain-http")
	run(1, "--fixtures expected", "test", tagged, "--plain-http")
	run(0, "next: edgecache plugin bench", "test", pinned, "--plain-http", "--fixtures", filepath.Join(filepath.Dir(zoneManifest), "tests"))
	run(0, pinned, "pull", tagged, "--plain-http", "--dir", pulled)
	if _, err := os.Stat(filepath.Join(pulled, "zone.wasm.sig")); err != nil {
		t.Error(err)
	}
	run(0, pinned, "push", pulled, tagged, "--plain-http")

	testkit.WriteFile(t, manifest, `{name: zone, kind: filter, abi: "1.0"}`)
	run(1, "is no signature of this module and manifest", "push", dir, tagged, "--plain-http")
	run(0, "", "sign", dir, "--key", key)
	run(0, "", "push", dir, tagged, "--plain-http")
	run(1, "is there already", "pull", tagged, "--plain-http", "--dir", pulled)
}
