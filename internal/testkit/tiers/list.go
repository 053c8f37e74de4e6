package main

import (
	"fmt"
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"regexp"
	"strings"
)

var (
	moduleLine = regexp.MustCompile(`(?m)^module\s+(\S+)`)
	testName   = regexp.MustCompile(`^(Test|Fuzz)($|\P{Ll})`)
)

// listTests returns the tests, fuzz targets and runnable examples of all modules in a
// repository. It reads the sources, so no build tag hides a test.
func listTests(repository fs.FS) ([]test, error) {
	var tests []test
	packages := map[string]string{} // import paths by folder
	err := fs.WalkDir(repository, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && isIgnored(entry.Name()):
			return fs.SkipDir
		case entry.IsDir():
			packages[name] = path.Join(packages[path.Dir(name)], entry.Name())
			text, _ := fs.ReadFile(repository, path.Join(name, "go.mod")) // most folders have none
			if module := moduleLine.FindSubmatch(text); module != nil {
				packages[name] = string(module[1])
			}
		case strings.HasSuffix(name, "_test.go"):
			names, err := testsInFile(repository, name)
			for _, found := range names {
				tests = append(tests, test{packages[path.Dir(name)], found})
			}
			return err
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("listing the tests: %w", err)
	}
	return tests, nil
}

func isIgnored(folder string) bool {
	return folder == "testdata" || folder == "node_modules" || strings.HasPrefix(folder, ".")
}

func isTest(f *ast.FuncDecl) bool {
	return f.Recv == nil && testName.MatchString(f.Name.Name) && f.Name.Name != "TestMain"
}

func testsInFile(repository fs.FS, name string) (names []string, err error) {
	text, err := fs.ReadFile(repository, name)
	if err != nil {
		return nil, err
	}
	file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.ParseComments)
	if err != nil {
		return nil, err
	}
	for _, decl := range file.Decls {
		if f, ok := decl.(*ast.FuncDecl); ok && isTest(f) {
			names = append(names, f.Name.Name)
		}
	}
	for _, example := range doc.Examples(file) {
		if example.Output != "" || example.EmptyOutput {
			names = append(names, "Example"+example.Name)
		}
	}
	return names, nil
}
