package http

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

// The test goes by names. If it points at a field of another type, rename that field.
func TestOnlyAConnectionChangesItsState(t *testing.T) {
	sources, _ := filepath.Glob("*.go")
	files, own := token.NewFileSet(), 0
	for _, source := range sources {
		if strings.HasSuffix(source, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(files, source, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range file.Decls {
			f, _ := decl.(*ast.FuncDecl)
			for _, field := range assignedFields(decl) {
				if _, state := reflect.TypeFor[connState]().FieldByName(field.Name); !state {
					continue
				}
				if f != nil && f.Recv != nil && types.ExprString(f.Recv.List[0].Type) == "*conn" {
					own++
				} else {
					t.Errorf("%s assigns %s; call a method of conn instead", files.Position(field.Pos()), field.Name)
				}
			}
		}
	}
	if own == 0 {
		t.Error("no assignment was found at all")
	}
}

func assignedFields(in ast.Node) (fields []*ast.Ident) {
	for node := range ast.Preorder(in) {
		var targets []ast.Expr
		switch s := node.(type) {
		case *ast.AssignStmt:
			targets = s.Lhs
		case *ast.IncDecStmt:
			targets = []ast.Expr{s.X}
		}
		for _, target := range targets {
			if field, ok := target.(*ast.SelectorExpr); ok {
				fields = append(fields, field.Sel)
			}
		}
	}
	return fields
}
