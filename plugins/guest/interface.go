package guest

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
)

// checkImports returns an error that names the imports that this host does not
// have, or has only for another kind of plugin.
func checkImports(m wazero.CompiledModule, kind string) error {
	var errs []error
	for _, f := range m.ImportedFunctions() {
		if len(errs) == maxMistakes {
			errs = append(errs, errors.New("and others"))
			break
		}
		if err := checkImport(f, kind); err != nil {
			from, name, _ := f.Import()
			errs = append(errs, fmt.Errorf("import %s.%s: %w", brief(from), brief(name), err))
		}
	}
	return errors.Join(errs...)
}

func checkImport(f api.FunctionDefinition, kind string) error {
	from, name, _ := f.Import()
	var known hostFunc
	var ok bool
	switch from {
	case moduleHost:
		if known, ok = hostFuncsOf(kind)[name]; ok {
			break
		}
		for _, other := range []string{KindAdapter, KindHandler, KindFilter} {
			if _, has := hostFuncsOf(other)[name]; has {
				return fmt.Errorf("it is for %ss, and the manifest says kind: %s", other, kind)
			}
		}
		return fmt.Errorf("this host, of ABI %d.%d, has no such function", abiMajor, abiMinor)
	case moduleWASI:
		if known, ok = wasiFuncs[name]; !ok {
			return errors.New("WASI preview 1 has no such function; leave out the library that was written for another host")
		}
	default:
		return fmt.Errorf("only %s and %s can be imported; %s", moduleHost, moduleWASI, adviceFor(from))
	}
	if !slices.Equal(f.ParamTypes(), known.params) || !slices.Equal(f.ResultTypes(), known.results) {
		return fmt.Errorf("it is %s, and the module expects %s", signature(known.params, known.results), signature(f.ParamTypes(), f.ResultTypes()))
	}
	return nil
}

// adviceFor says how to get rid of the imports from a module that no host has.
func adviceFor(module string) string {
	switch {
	case module == "env":
		return "define this function in the plugin, or link the library that has it"
	case module == "gojs", strings.HasPrefix(module, "wasi"):
		return "build for WASI preview 1 (wasip1), as edgecache plugin build does"
	}
	return "leave out the library that was written for another host"
}

// maxMistakes is how many wrong imports an error names.
const maxMistakes = 20

// brief shortens a name from a module, for errors.
func brief(name string) string {
	const most = 100
	if len(name) > most {
		name = name[:most] + "…"
	}
	return Printable([]byte(name))
}

// An export is a function that a module must export, or may if it is optional.
type export struct {
	name            string
	params, results []api.ValueType
	optional        bool
}

// exportsOf returns the exports of a kind of plugin.
func exportsOf(kind string) []export {
	list := []export{
		{exportMarker, nil, nil, false},
		{exportABI, nil, types(i32), false},
		{exportInit, nil, types(i32), false},
		{ExportIdle, nil, types(i32), true},
		{"_initialize", nil, nil, true},
	}
	resume := export{ExportResume, nil, types(i32), true}
	switch kind {
	case KindHandler:
		return append(list, export{ExportHandle, nil, types(i32), false}, resume)
	case KindAdapter:
		return append(list, export{ExportLookup, nil, types(i32), false}, export{ExportList, nil, types(i32), true}, export{ExportPoll, nil, types(i32), true},
			export{ExportWatch, nil, types(i32), true}, export{ExportOffers, nil, types(i32), true}, resume)
	}
	return append(list, export{ExportArena, types(i32), types(i32), false}, export{ExportFilter, types(i32), types(i64), false},
		export{ExportRoom, types(i32), types(i32), true}, export{ExportRewrite, types(i32), types(i64), true})
}

// checkExports returns an error that names the exports that are missing or have
// the wrong type.
func checkExports(m wazero.CompiledModule, kind string) error {
	exports := m.ExportedFunctions()
	var errs []error
	for _, want := range exportsOf(kind) {
		f, ok := exports[want.name]
		switch {
		case !ok && want.name == ExportLookup && exports[ExportPoll] != nil: // the poll stands in
		case !ok && !want.optional:
			errs = append(errs, fmt.Errorf("export %s %s is missing", want.name, signature(want.params, want.results)))
		case ok && (!slices.Equal(f.ParamTypes(), want.params) || !slices.Equal(f.ResultTypes(), want.results)):
			errs = append(errs, fmt.Errorf("export %s is %s, and must be %s", want.name, signature(f.ParamTypes(), f.ResultTypes()), signature(want.params, want.results)))
		}
	}
	if _, ok := m.ExportedMemories()[exportMemory]; !ok {
		errs = append(errs, errors.New("export memory is missing: the module's one memory, under that name"))
	}
	return errors.Join(errs...)
}

func signature(params, results []api.ValueType) string {
	names := func(types []api.ValueType) string {
		list := make([]string, len(types))
		for i, t := range types {
			list[i] = api.ValueTypeName(t)
		}
		return "(" + strings.Join(list, ", ") + ")"
	}
	return names(params) + " -> " + names(results)
}
