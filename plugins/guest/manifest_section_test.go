package guest_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/edgecache/edgecache/plugins/guest"
)

func TestAModuleWithItsManifestIsOneFile(t *testing.T) {
	module, err := os.ReadFile("../testdata/hostile/moody.wasm")
	if err != nil {
		t.Fatal(err)
	}
	manifest := func(name string) []byte { return []byte("name: " + name + "\nkind: filter\nabi: \"1.0\"\n") }
	once := guest.WithManifest(module, manifest("new"))
	if again := guest.WithManifest(guest.WithManifest(module, manifest("the-old-one")), manifest("new")); !bytes.Equal(again, once) {
		t.Error("something is left of the earlier manifest")
	}
	path := filepath.Join(t.TempDir(), "x.wasm")
	if err := os.WriteFile(path, once, 0o600); err != nil {
		t.Fatal(err)
	}
	if m, err := guest.Load(path, "", ""); err != nil || m.Manifest.Name != "new" {
		t.Errorf("%v, %v", m, err)
	}
}
