package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// A target is a set of packages, with the platform that they are built for.
type target struct{ module, pattern, goos, goarch string }

// A listed is what `go list` says about a package.
type listed struct {
	ImportPath, Name, Dir string
	GoFiles               []string
	ImportMap             map[string]string
	DepOnly               bool
}

func (p *listed) importable() bool {
	return !p.DepOnly && p.Name != "main" && len(p.GoFiles) > 0 &&
		!slices.Contains(strings.Split(p.ImportPath, "/"), "internal")
}

// A loader reads the declarations of packages from their source. That takes
// seconds, while compiling a release and its dependencies takes minutes.
type loader struct {
	files   *token.FileSet
	listed  map[string]*listed
	checked map[string]*types.Package
}

// load returns the packages of a target that other modules can import, by path.
// It returns none if the tree does not have the target's module.
func load(tree string, t target) (map[string]*types.Package, error) {
	dir := filepath.Join(tree, t.module)
	if _, err := os.Stat(dir); os.IsNotExist(err) {
		return nil, nil
	}
	cmd := exec.Command("go", "list", "-deps", "-json=ImportPath,Name,Dir,GoFiles,ImportMap,DepOnly", t.pattern)
	cmd.Dir, cmd.Stderr = dir, os.Stderr
	cmd.Env = append(os.Environ(), "GOOS="+t.goos, "GOARCH="+t.goarch, "CGO_ENABLED=0", "GOWORK=off")
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list in %s: %w", dir, err)
	}
	l := loader{token.NewFileSet(), map[string]*listed{}, map[string]*types.Package{"unsafe": types.Unsafe}}
	packages := map[string]*types.Package{}
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		p := new(listed)
		if err := decoder.Decode(p); err != nil {
			return nil, fmt.Errorf("go list in %s: %w", dir, err)
		}
		l.listed[p.ImportPath] = p // go list names each package after its dependencies
		if p.importable() {
			if packages[p.ImportPath], err = l.check(p.ImportPath); err != nil {
				return nil, err
			}
		}
	}
	return packages, nil
}

func (l *loader) check(path string) (*types.Package, error) {
	if pkg, ok := l.checked[path]; ok {
		return pkg, nil
	}
	p := l.listed[path]
	var files []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(l.files, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	config := types.Config{IgnoreFuncBodies: true, Importer: importer(func(path string) (*types.Package, error) {
		if vendored, ok := p.ImportMap[path]; ok {
			path = vendored
		}
		return l.check(path)
	})}
	pkg, err := config.Check(path, l.files, files, nil)
	if err != nil {
		return nil, err
	}
	l.checked[path] = pkg
	return pkg, nil
}

type importer func(path string) (*types.Package, error)

func (f importer) Import(path string) (*types.Package, error) { return f(path) }
