package suite

import (
	"crypto/sha256"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// Digest returns a short hash of some texts, which may be digests themselves.
func Digest(parts ...string) string {
	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendf(nil, "%q", parts)))
}

// DigestFiles covers the present text of the files that git tracks below these paths of the
// repository. So it is the same in each clone, whatever a run has left there.
func DigestFiles(t testing.TB, paths ...string) string {
	root := testkit.InRepository(t)
	names, err := exec.Command("git", append([]string{"-C", root, "ls-files", "-z", "--error-unmatch"}, paths...)...).Output()
	if err != nil {
		t.Fatalf("git ls-files %s, each of which must be tracked: %v", paths, err)
	}
	var parts []string
	for name := range strings.SplitSeq(string(names), "\x00") {
		text, _ := os.ReadFile(filepath.Join(root, name)) // a file that was just deleted counts as empty
		parts = append(parts, name, string(text))
	}
	return Digest(parts...)
}

// DigestProgram covers an installed program, whose version its distribution chooses.
func DigestProgram(t testing.TB, path string) string {
	program, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return Digest(string(program))
}

// Code has the top-level declarations of a package by name. Methods count as a part of their type.
type Code map[string][]declaration

type declaration struct {
	text     string
	mentions []string
}

// ReadCode parses the Go files of a folder.
func ReadCode(t testing.TB, folder fs.FS) Code {
	code := Code{}
	names, _ := fs.Glob(folder, "*.go") // an error would be one of the pattern
	for _, name := range names {
		text, err := fs.ReadFile(folder, name)
		if err != nil {
			t.Fatal(err)
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range file.Decls {
			found := declaration{string(text[d.Pos()-file.FileStart : d.End()-file.FileStart]), identifiers(d)}
			for _, name := range declared(d) {
				code[name] = append(code[name], found)
			}
		}
	}
	return code
}

func declared(d ast.Decl) (names []string) {
	if f, ok := d.(*ast.FuncDecl); ok {
		if f.Recv != nil {
			return identifiers(f.Recv.List[0].Type)[:1]
		}
		return []string{f.Name.Name}
	}
	for _, spec := range d.(*ast.GenDecl).Specs {
		switch spec := spec.(type) {
		case *ast.TypeSpec:
			names = append(names, spec.Name.Name)
		case *ast.ValueSpec:
			for _, name := range spec.Names {
				names = append(names, name.Name)
			}
		}
	}
	return names
}

func identifiers(root ast.Node) (names []string) {
	for node := range ast.Preorder(root) {
		if id, ok := node.(*ast.Ident); ok {
			names = append(names, id.Name)
		}
	}
	return names
}

// Digest covers the named declarations, and all that they mention, directly or not. So a change of
// one job leaves the others alone, although jobs share helpers. It goes by names only, and
// therefore may cover more than it must.
func (c Code) Digest(t testing.TB, roots ...string) string {
	texts := map[string]bool{}
	var visit func(name string)
	visit = func(name string) {
		for _, d := range c[name] {
			if !texts[d.text] {
				texts[d.text] = true
				for _, next := range d.mentions {
					visit(next)
				}
			}
		}
	}
	for _, name := range roots {
		if c[name] == nil {
			t.Fatalf("the package declares no %s: give the digest its new name", name)
		}
		visit(name)
	}
	return Digest(slices.Sorted(maps.Keys(texts))...)
}
