package plugincmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/plugins/project"
	"github.com/edgecache/edgecache/plugins/script"
)

// bundler makes one script of TypeScript and of what a script imports. It is a part of this program.
var bundler = toolchain{language: "TypeScript and scripts that import"}

var importing = regexp.MustCompile(`(?m)^(import[\s{*"']|export\s*(\*|\{[^}]*\})[\w\s]*from\s*["'])`)

// findScript looks for the file with a manifest that needs the bundler. TypeScript comes before a
// script beside it, which an earlier tool may have made of it.
func (b *pluginBuild) findScript(entries []fs.DirEntry) (found bool, err error) {
	var typed, plain []string
	for _, e := range entries {
		path, isTyped := filepath.Join(b.dir, e.Name()), project.IsTypeScript(e.Name())
		if !isTyped && !script.IsPath(path) || notCompiled.MatchString(e.Name()) {
			continue
		}
		text, _ := os.ReadFile(path) // a file that cannot be read has no manifest
		switch {
		case script.Comment(text) == nil || strings.HasSuffix(path, project.BundleSuffix):
		case isTyped:
			typed = append(typed, path)
		case importing.Match(text) || hasBundle(path): // a bundle must follow its source, also after the last import has gone
			plain = append(plain, path)
		}
	}
	if typed == nil {
		typed = plain
	}
	switch len(typed) {
	case 0:
		if !project.Is(b.dir) {
			return false, nil
		}
		p, err := readProject(b.dir)
		if errors.Is(err, project.ErrNoMain) && hasOtherPlugin(b.dir) {
			return false, nil
		}
		if err == nil {
			b.source, b.project = p.Entry, p
		}
		return true, err
	case 1:
		b.source = typed[0]
		b.project, err = readProject(b.source)
		return true, err
	}
	return false, fmt.Errorf("%s has %d scripts to bundle, one expected: %s", b.dir, len(typed), strings.Join(typed, ", "))
}

// hasOtherPlugin reports whether a folder has a module or a source that needs no `main` in Wrangler's file, which
// may then be that of a static site. Otherwise the lack of `main` is the mistake to report.
func hasOtherPlugin(dir string) bool {
	isPlugin := func(module string) bool { return !strings.Contains(filepath.Base(module), ".config.") } // of a linter, say
	entries, _ := os.ReadDir(dir)                                                                        // the path may name Wrangler's file itself
	return slices.ContainsFunc(modulesIn(dir), isPlugin) || slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		path := filepath.Join(dir, e.Name())
		if project.IsTypeScript(path) { // without a manifest, it is rather the Worker than AssemblyScript
			text, _ := os.ReadFile(path) // a file that cannot be read has no manifest
			return script.Comment(text) != nil || hasManifest(path)
		}
		return slices.ContainsFunc(toolchains, func(t toolchain) bool { return strings.HasSuffix(path, t.source) })
	})
}

func readProject(path string) (*project.Project, error) {
	return project.Read(path, os.Getenv(project.EnvironmentVariable))
}

// workerAt returns the project that a path stands for, or nil. As in a build, a module or a script with
// a manifest comes before Wrangler's file beside it.
func workerAt(path string) (*project.Project, error) {
	if !project.Is(path) {
		return nil, nil
	}
	p, err := readProject(path)
	if errors.Is(err, project.ErrNoMain) && hasOtherPlugin(path) {
		return nil, nil
	}
	for _, module := range modulesIn(path) {
		text, _ := os.ReadFile(module) // a file that cannot be read has no manifest
		isOwn := p != nil && (module == p.Entry || module == project.BundleOf(p.Entry))
		if !isOwn && (!script.IsPath(module) || script.Comment(text) != nil) {
			return nil, nil
		}
	}
	return p, err
}

// bundle returns the script of a project, and the files that it is made of.
func (b *pluginBuild) bundle(std streams) (module []byte, inputs []string, err error) {
	b.project.ByAuthor = true
	bundle, err := b.project.Bundle()
	if err != nil {
		return nil, nil, err
	}
	for _, w := range bundle.Warnings {
		fmt.Fprintln(std.err, "warning:", w)
	}
	return bundle.Script, b.project.Inputs(bundle), nil
}

func hasBundle(source string) bool {
	_, err := os.Stat(project.BundleOf(source))
	return err == nil
}
