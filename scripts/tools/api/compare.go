package main

import (
	"go/types"
	"regexp"
	"strings"

	"golang.org/x/exp/apidiff"
)

// subject matches the name with which a message of apidiff begins, as in "T.Field" or "(*T).Method".
var subject = regexp.MustCompile(`\w+`)

// breaks returns the changes after which a program that uses the old public packages
// does not compile. Each begins with the path of its package.
func breaks(public []string, old, now map[string]*types.Package) []string {
	var found []string
	for path, names := range exposed(public, old) {
		if now[path] == nil {
			found = append(found, path+": removed")
			continue
		}
		for _, change := range apidiff.Changes(old[path], now[path]).Changes {
			if !change.Compatible && names[subject.FindString(change.Message)] {
				found = append(found, path+": "+change.Message)
			}
		}
	}
	return found
}

// A surface has the names that other programs can rely on, by the path of their package.
type surface map[string]map[string]bool

// exposed returns the exported names of the public packages. It adds the types of the
// module's other packages that these lead to, with their constants.
func exposed(public []string, packages map[string]*types.Package) surface {
	s := surface{}
	for _, path := range public {
		scope := packages[path].Scope()
		for _, name := range scope.Names() {
			if o := scope.Lookup(name); o.Exported() {
				s.add(o)
			}
		}
	}
	return s
}

// add takes in a name of the module, and all that its type leads to.
func (s surface) add(o types.Object) {
	if o.Pkg() == nil || !strings.HasPrefix(o.Pkg().Path(), module) || s[o.Pkg().Path()][o.Name()] {
		return
	}
	path, scope := o.Pkg().Path(), o.Pkg().Scope()
	if s[path] == nil {
		s[path] = map[string]bool{}
	}
	s[path][o.Name()] = true
	s.follow(o.Type())
	if _, isType := o.(*types.TypeName); !isType {
		return
	}
	s.follow(o.Type().Underlying())
	for method := range types.NewMethodSet(types.NewPointer(o.Type())).Methods() {
		if method.Obj().Exported() {
			s.follow(method.Type())
		}
	}
	for _, name := range scope.Names() {
		if c, ok := scope.Lookup(name).(*types.Const); ok && c.Exported() && c.Type() == o.Type() {
			s.add(c)
		}
	}
}

// follow takes in the named types of which a type is made, as far as another package can see them.
func (s surface) follow(t types.Type) {
	switch t := t.(type) {
	case *types.Alias:
		s.add(t.Obj())
		s.follow(t.Rhs())
	case *types.Named:
		s.add(t.Obj())
		for argument := range t.TypeArgs().Types() {
			s.follow(argument)
		}
	case *types.Map:
		s.follow(t.Key())
		s.follow(t.Elem())
	case interface{ Elem() types.Type }:
		s.follow(t.Elem())
	case *types.Signature:
		s.follow(t.Params())
		s.follow(t.Results())
	case *types.Tuple:
		for v := range t.Variables() {
			s.follow(v.Type())
		}
	case *types.Struct:
		for field := range t.Fields() {
			if field.Exported() || field.Embedded() {
				s.follow(field.Type())
			}
		}
	case *types.Interface:
		for method := range t.Methods() {
			if method.Exported() {
				s.follow(method.Type())
			}
		}
	}
}
