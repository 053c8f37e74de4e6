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
)

// A target is the public packages of one Go module, with the platform that they are built for.
type target struct {
	dir, goos, goarch string
	public            []string
}

// A listed is what `go list` says about a package.
type listed struct {
	ImportPath, Dir string
	GoFiles         []string
	ImportMap       map[string]string
}

// A loader reads the declarations of packages from their source. That takes
// seconds, while compiling a release and its dependencies takes minutes.
type loader struct {
	files   *token.FileSet
	listed  map[string]*listed
	checked map[string]*types.Package
}

// load returns the packages of a target and all that they import, by path.
func load(tree string, t target) (map[string]*types.Package, error) {
	dir := filepath.Join(tree, t.dir)
	cmd := exec.Command("go", append([]string{"list", "-deps", "-json=ImportPath,Dir,GoFiles,ImportMap"}, t.public...)...)
	cmd.Dir, cmd.Stderr = dir, os.Stderr
	cmd.Env = append(os.Environ(), "GOOS="+t.goos, "GOARCH="+t.goarch, "CGO_ENABLED=0", "GOWORK=off")
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list in %s: %w", dir, err)
	}
	l := loader{token.NewFileSet(), map[string]*listed{}, map[string]*types.Package{"unsafe": types.Unsafe}}
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		p := new(listed)
		if err := decoder.Decode(p); err != nil {
			return nil, fmt.Errorf("go list in %s: %w", dir, err)
		}
		l.listed[p.ImportPath] = p
	}
	for _, path := range t.public {
		if _, err := l.check(path); err != nil {
			return nil, err
		}
	}
	return l.checked, nil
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
