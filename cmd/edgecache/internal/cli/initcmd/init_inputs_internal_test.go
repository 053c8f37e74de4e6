package initcmd

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/setup"
)

func TestHostsGetOnlyTheFilesThatANodeReads(t *testing.T) {
	tree := fstest.MapFS{
		"w/wrangler.toml":                 {Data: []byte(`main = "src/a.ts"`)},
		"w/src/a.ts":                      {Data: []byte(`import fetch from "lib"; export default {fetch}`)},
		"w/node_modules/lib/package.json": {Data: []byte(`{"main": "b.js"}`)},
		"w/node_modules/lib/b.js":         {Data: []byte(`export default () => new Response("")`)},
		"far.ts":                          {Data: []byte(`import "../outside.js"; export default {}`)},
	}
	for name := range strings.FieldsSeq("a.wasm a.wasm.sig a.yaml a.key a.password m.yaml s.js s.js.sig s.js.yaml s.js.key " +
		"w/.dev.vars w/secrets.json w/node_modules/lib/c.js d/a.yaml d/.b.yaml d/old/c.json ../outside.js") {
		tree[name] = &fstest.MapFile{}
	}
	dir := filepath.Join(t.TempDir(), "conf")
	write := func(name string, content []byte) string {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	for name, file := range tree {
		write(name, file.Data)
	}
	const worker = "w/node_modules/lib/b.js w/node_modules/lib/package.json w/src/a.ts w/wrangler.toml"
	for shared, want := range map[string]string{
		"filters: [{name: f, plugin: ./a.wasm}]":                                "a.wasm a.wasm.sig a.yaml",
		"registries: [{name: r, type: wasm, plugin: a.wasm, manifest: m.yaml}]": "a.wasm a.wasm.sig m.yaml",
		"registries: [{name: r, type: wasm, plugin: s.js}]":                     "s.js s.js.sig s.js.yaml",
		"registries: [{name: r, type: http, handlers: [{plugin: ./w}]}]":        worker,
		"filters: [{name: f, plugin: w/src/a.ts}]":                              worker,
		"registries: [{name: r, type: file, path: d}]":                          "d/a.yaml",
		"registries: [{name: r, type: file, path: d/*}]":                        "d/a.yaml",
	} {
		files, err := readShared(write("shared.yaml", []byte(shared)), setup.Member)
		delete(files, setup.ConfigFile)
		if got := filepath.ToSlash(strings.Join(slices.Sorted(maps.Keys(files)), " ")); err != nil || got != want {
			t.Errorf("%s: got %s (%v), want %s", shared, got, err, want)
		}
	}
	_, err := readShared(write("shared.yaml", []byte("filters: [{name: f, plugin: far.ts}]")), setup.Member)
	if err == nil || !strings.Contains(err.Error(), "plugin build expected") {
		t.Errorf("sources that no host could bundle: %v", err)
	}
}
