package main

import (
	"fmt"
	"go/types"
	"regexp"
	"strings"

	"golang.org/x/exp/apidiff"
)

// breaks returns the changes after which a program that was written for the
// old packages does not compile. Each begins with the path of its package.
func breaks(old, now map[string]*types.Package) []string {
	moves := findMoves(now)
	var found []string
	for path, pkg := range old {
		if now[path] == nil {
			found = append(found, path+": removed")
			continue
		}
		for _, change := range apidiff.Changes(pkg, now[path]).Changes {
			if !change.Compatible && !moves.explain(path, change.Message) {
				found = append(found, path+": "+change.Message)
			}
		}
		for _, name := range pkg.Scope().Names() {
			was, is := pkg.Scope().Lookup(name), now[path].Scope().Lookup(name)
			if _, isType := was.(*types.TypeName); isType && was.Exported() && moves[path+"."+name] != "" {
				for _, change := range moves.compare(was.Type(), is.Type()) {
					found = append(found, path+": "+name+change)
				}
			}
		}
	}
	return found
}

// moves maps the full name of each alias to the type from elsewhere that it
// stands for. apidiff takes a type that moved and left an alias for a different
// type, and does not look into it.
type moves map[string]string

func findMoves(packages map[string]*types.Package) moves {
	m := moves{}
	for path, pkg := range packages {
		for _, name := range pkg.Scope().Names() {
			alias, ok := pkg.Scope().Lookup(name).(*types.TypeName)
			if !ok {
				continue
			}
			switch to := types.Unalias(alias.Type()).(type) {
			case *types.Basic:
				m[path+"."+name] = to.String()
			case *types.Named:
				if to.Obj().Pkg() != pkg {
					m[path+"."+name] = to.String()
				}
			}
		}
	}
	return m
}

var (
	changedType = regexp.MustCompile(`: changed from (.+) to (.+)$`)
	typeName    = regexp.MustCompile(`\w[\w./-]*`)
	// No other program can import an internal package, so none spells its folder.
	internalFolder = regexp.MustCompile(`/internal/.*/`)
)

// explain reports whether a message of apidiff about a package only says that
// types have moved.
func (m moves) explain(path, message string) bool {
	change := changedType.FindStringSubmatch(message)
	return change != nil && m.resolve(path, change[1]) == m.resolve(path, change[2])
}

// resolve replaces the aliases in the text of a type. Names without a package
// belong to the one at path.
func (m moves) resolve(path, text string) string {
	return typeName.ReplaceAllStringFunc(text, func(name string) string {
		if !strings.Contains(name, ".") && types.Universe.Lookup(name) == nil {
			name = path + "." + name
		}
		if to, ok := m[name]; ok {
			name = to
		}
		return internalFolder.ReplaceAllString(name, "/internal/")
	})
}

// compare returns what a type has lost or changed since it moved.
func (m moves) compare(old, now types.Type) (changes []string) {
	is := members(now)
	for name, was := range members(old) {
		if is[name] == "" {
			changes = append(changes, name+": removed")
		} else if m.resolve("", was) != m.resolve("", is[name]) {
			changes = append(changes, fmt.Sprintf("%s: changed from %s to %s", name, was, is[name]))
		}
	}
	if types.Comparable(old) && !types.Comparable(now) {
		changes = append(changes, ": old is comparable, new is not")
	}
	return changes
}

// members returns the types of the exported fields and methods of a type, by
// ".Name". Unless the type is a struct, which may grow, "" has its definition.
func members(t types.Type) map[string]string {
	found := map[string]string{}
	if s, ok := t.Underlying().(*types.Struct); ok {
		for field := range s.Fields() {
			if field.Exported() {
				found["."+field.Name()] = describe(field.Type())
			}
		}
	} else {
		found[""] = describe(t.Underlying())
	}
	for method := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		if method.Obj().Exported() {
			found["."+method.Obj().Name()] = describe(method.Type())
		}
	}
	return found
}

// describe returns the text of a type. It leaves out the names of a function's
// parameters, which may change.
func describe(t types.Type) string {
	f, ok := t.(*types.Signature)
	if !ok {
		return t.String()
	}
	unnamed := func(list *types.Tuple) *types.Tuple {
		var vars []*types.Var
		for v := range list.Variables() {
			vars = append(vars, types.NewParam(v.Pos(), v.Pkg(), "", v.Type()))
		}
		return types.NewTuple(vars...)
	}
	return types.NewSignatureType(nil, nil, nil, unnamed(f.Params()), unnamed(f.Results()), f.Variadic()).String()
}
