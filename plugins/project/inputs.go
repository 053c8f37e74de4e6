package project

import (
	"path/filepath"
	"slices"
	"strings"
)

// LockFiles are those of the package managers for JavaScript.
var LockFiles = []string{"package-lock.json", "npm-shrinkwrap.json", "yarn.lock", "pnpm-lock.yaml", "bun.lock", "bun.lockb"}

// Inputs returns the files that decide what a bundle of the project is, and those that would if they existed.
// It may name a file twice.
func (p *Project) Inputs(b *Bundle) []string {
	paths := slices.Concat(b.Sources, b.libraries)
	add := func(dir string, names ...string) {
		for _, name := range names {
			paths = append(paths, filepath.Join(dir, name))
		}
	}
	for _, source := range b.Sources {
		for dir := nameIn(p.Dir, source); dir != "."; {
			dir = filepath.Dir(dir)
			add(filepath.Join(p.Dir, dir), settingsFiles...)
		}
	}
	for _, library := range b.libraries { // in a monorepo, the packages are installed above the project
		root, _, _ := strings.Cut(library, "node_modules")
		add(root, LockFiles...)
	}
	add(p.Dir, slices.Concat(settingsFiles, fileNames, LockFiles)...)
	if p.bundling.Tsconfig != "" {
		paths = append(paths, p.path(p.bundling.Tsconfig))
	}
	extended, _ := filepath.Glob(filepath.Join(p.Dir, "tsconfig.*.json")) // esbuild does not tell which it has read
	return append(paths, extended...)
}
