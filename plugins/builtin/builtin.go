// Package builtin finds the example plugins that are in the program. A
// configuration or a command names one as builtin:NAME, where NAME is its folder
// in wasm-examples.
//
// There is no table of them: a folder with a manifest is a built-in plugin, and
// the comment in the manifest's first line says what it does. Nothing is read or
// decompressed until somebody asks, and nothing is kept.
package builtin

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/klauspost/compress/zstd"

	"github.com/edgecache/edgecache/internal/base/suggest"
	examples "github.com/edgecache/edgecache/wasm-examples"
)

// Prefix begins the names of built-in plugins where a module's path is expected.
const Prefix = "builtin:"

// Is reports whether a module's path names a built-in plugin, known or not.
func Is(module string) bool { return strings.HasPrefix(module, Prefix) }

// languages are the folders that an example may have. The program runs the module
// of the first that it has, which is the smallest.
var languages = []string{"c", "rust", "as", "go"}

// A Plugin is a built-in plugin.
type Plugin struct {
	Name      string   `json:"name"`
	Kind      string   `json:"kind"`      // filter, adapter
	Languages []string `json:"languages"` // the first is that of the built-in module
	Summary   string   `json:"summary"`

	Stem     string `json:"-"` // the name of its manifest, main source and module, without their suffixes
	Manifest []byte `json:"-"`
}

// List returns all built-in plugins, sorted by name.
func List() ([]Plugin, error) {
	manifests, err := fs.Glob(examples.Files, "*/*.yaml")
	if err != nil {
		return nil, err
	}
	list := make([]Plugin, len(manifests))
	for i, manifest := range manifests {
		if list[i], err = read(manifest); err != nil {
			return nil, fmt.Errorf("built-in manifest %s: %w", manifest, err)
		}
	}
	return list, nil
}

func read(manifest string) (p Plugin, err error) {
	p.Name, p.Stem = path.Dir(manifest), strings.TrimSuffix(path.Base(manifest), ".yaml")
	if p.Manifest, err = examples.Files.ReadFile(manifest); err != nil {
		return p, err
	}
	var said struct {
		Kind string `yaml:"kind"`
	}
	if err := yaml.Unmarshal(p.Manifest, &said); err != nil {
		return p, err
	}
	p.Kind = said.Kind
	first, _, _ := strings.Cut(string(p.Manifest), "\n")
	if summary, ok := strings.CutPrefix(first, "# "); ok {
		p.Summary = summary
	}
	for _, language := range languages {
		if _, err := fs.Stat(examples.Files, path.Join(p.Name, language)); err == nil {
			p.Languages = append(p.Languages, language)
		}
	}
	return p, nil
}

// Find returns the plugin with a name, which may begin with [Prefix]. The plugin
// must be of the given kind, unless that is "". The error lists the right names.
func Find(name, kind string) (Plugin, error) {
	list, err := List()
	if err != nil {
		return Plugin{}, err
	}
	name = strings.TrimPrefix(name, Prefix)
	i := slices.IndexFunc(list, func(p Plugin) bool { return p.Name == name })
	if i >= 0 && (kind == "" || list[i].Kind == kind) {
		return list[i], nil
	}
	var names []string
	for _, p := range list {
		if kind == "" || p.Kind == kind {
			names = append(names, p.Name)
		}
	}
	if kind == "" {
		kind = "plugin"
	}
	expected := fmt.Sprintf("the built-in %ss are %s", kind, strings.Join(names, ", "))
	if i >= 0 {
		return Plugin{}, fmt.Errorf("%q is a built-in %s; %s", name, list[i].Kind, expected)
	}
	if meant := nearest(name, names); meant != "" {
		return Plugin{}, fmt.Errorf("no built-in %s %q (did you mean %s?); %s", kind, name, meant, expected)
	}
	return Plugin{}, fmt.Errorf("no built-in %s %q; %s", kind, name, expected)
}

// nearest returns the name that was probably meant, or "". That includes the
// first word of a name, such as zone.
func nearest(name string, names []string) string {
	for _, n := range names {
		if strings.HasPrefix(n, name+"-") {
			return n
		}
	}
	return suggest.Nearest(name, names)
}

// Files returns the plugin's folder, as [examples.Files] describes it.
func (p Plugin) Files() (fs.FS, error) { return fs.Sub(examples.Files, p.Name) }

// Module returns the plugin's WebAssembly module.
func (p Plugin) Module() ([]byte, error) {
	file := path.Join(p.Name, p.Languages[0], p.Stem+".wasm")
	module, err := examples.Files.ReadFile(file)
	if !errors.Is(err, fs.ErrNotExist) {
		return module, err
	}
	packed, err := examples.Files.ReadFile(file + ".zst")
	if err != nil {
		return nil, err
	}
	decoder, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return nil, err
	}
	defer decoder.Close()
	return decoder.DecodeAll(packed, nil)
}
