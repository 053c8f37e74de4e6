package project

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// settingsFiles tell esbuild how to resolve and translate the files in and below their folder.
var settingsFiles = []string{"package.json", "tsconfig.json", "jsconfig.json"}

// FilesIn returns the files from which another machine makes the same bundle, as paths that count
// from root. esbuild does not tell which links and settings it has followed, so a copy of the files
// is bundled as a proof.
func (p *Project) FilesIn(root string) ([]string, error) {
	b, err := p.Bundle()
	if err != nil {
		return nil, err
	}
	names := p.namesIn(root, b)
	copied, err := os.MkdirTemp("", "edgecache-project-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(copied)
	for _, name := range names {
		if err := copyFile(filepath.Join(copied, name), filepath.Join(root, name)); err != nil {
			return nil, err
		}
	}
	moved := *p
	moved.Dir, moved.Entry = filepath.Join(copied, nameIn(root, p.Dir)), filepath.Join(copied, nameIn(root, p.Entry))
	if again, err := moved.Bundle(); err != nil || !bytes.Equal(again.Script, b.Script) {
		return nil, fmt.Errorf("%s depends on links, inherited settings or files outside of %s; the bundle of edgecache plugin build expected", p.Entry, root)
	}
	return names, nil
}

func (p *Project) namesIn(root string, b *Bundle) (names []string) {
	for _, path := range slices.Concat(b.Sources, b.libraries, []string{p.path(p.bundling.Tsconfig)}) {
		name := nameIn(root, path)
		names = append(names, name)
		for dir := name; dir != "."; {
			dir = filepath.Dir(dir)
			for _, settings := range settingsFiles {
				names = append(names, filepath.Join(dir, settings))
			}
		}
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return !isFile(filepath.Join(root, name)) })
}

// nameIn returns a path as it counts from root, or "." if it lies outside.
func nameIn(root, path string) string {
	resolved, _ := realPath(root) // esbuild reports paths without links
	for _, base := range []string{root, resolved} {
		if name, err := filepath.Rel(base, path); err == nil && filepath.IsLocal(name) {
			return name
		}
	}
	return "."
}

func copyFile(to, from string) error {
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	return os.WriteFile(to, content, 0o600)
}
