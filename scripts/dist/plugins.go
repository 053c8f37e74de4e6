package main

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
)

// pluginDir is where the packages have the plugins.
const pluginDir = "/usr/share/edgecache/plugins/"

// A plugin is an example in Go that is too large to be built into the program.
type plugin struct {
	name string
	dir  string // in the repository; it has the package, and the manifest NAME.yaml
}

var plugins = []plugin{{"postgres", "wasm-examples/postgres/adapter"}}

func (p plugin) file() string { return p.name + ".wasm" }

// module returns the path of a plugin that was built.
func (r *release) module(p plugin) string { return filepath.Join(r.work, p.file()) }

// writePlugins builds each plugin once for all platforms, with its manifest inside.
func (r *release) writePlugins() error {
	for _, p := range plugins {
		_, err := r.output("GOFLAGS=", "GOOS=wasip1", "GOARCH=wasm",
			"go", "build", "-C", p.dir, "-buildvcs=false", "-trimpath", "-buildmode=c-shared", "-ldflags=-s -w -buildid=", "-o", r.module(p), ".")
		if err != nil {
			return err
		}
		module, err := os.ReadFile(r.module(p))
		if err != nil {
			return err
		}
		manifest, err := os.ReadFile(filepath.Join(r.repository, p.dir, p.name+".yaml"))
		if err != nil {
			return err
		}
		if err := os.WriteFile(r.module(p), append(module, manifestSection(manifest)...), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// manifestSection returns the custom section that docs/extend/plugin-abi.md describes.
func manifestSection(manifest []byte) []byte {
	const name = "edgecache.manifest"
	content := slices.Concat([]byte{byte(len(name))}, []byte(name), manifest)
	return append(binary.AppendUvarint([]byte{0}, uint64(len(content))), content...)
}
