package guest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/tetratelabs/wazero"

	"github.com/edgecache/edgecache/plugins/builtin"
	"github.com/edgecache/edgecache/plugins/fuel"
	"github.com/edgecache/edgecache/registry"
)

// A Module is a guest's binary that was checked, and rewritten so that it
// counts fuel.
type Module struct {
	Path     string
	SHA256   string // the hash of the original binary, in hex
	Manifest Manifest
	Size     int // bytes of the original binary
	Imports  []string
	Exports  []string

	binary []byte            // the rewritten module; without the code of its functions if code is set
	code   string            // the directory of wazero's cache that has the machine code; "": none
	renew  func() error      // compiles the module again if the machine code in the directory cannot be used; nil: it was compiled just now
	files  map[string][]byte // the files to keep if the module runs, see last.go; nil: none

	script  *scriptFile // nil: the plugin is no script
	engines *engines    // of the cache that loaded the module
}

// Budget returns the fuel for a call. For a filter, n is the number of
// instances in the frame. It returns 0 if the manifest sets no limit of fuel.
func (m *Module) Budget(n int) int32 {
	l := &m.Manifest.Limits
	most := MostFuel + int64(n)*InstanceFuel
	if m.Manifest.Kind != KindFilter {
		most = mostAdapterFuel
	}
	return int32(min(int64(l.Fuel)+int64(n)*int64(l.FuelPerInstance), most))
}

// Same reports whether two modules have the same binary and manifest.
func (m *Module) Same(n *Module) bool {
	return m.SHA256 == n.SHA256 && reflect.DeepEqual(m.Manifest, n.Manifest)
}

// CheckKind returns an error if the module is not of this kind. Then it would
// lack the exports that the host calls.
func (m *Module) CheckKind(kind string) error {
	if m.Manifest.Kind != kind {
		return fmt.Errorf("its manifest says kind: %s; %s expected", m.Manifest.Kind, kind)
	}
	return nil
}

// take validates a binary in this process, and rewrites it.
func (m *Module) take(binary []byte) (err error) {
	if m.binary, err = validated(binary, m.Manifest.Limits.MemoryPages); err != nil {
		return err
	}
	return m.look(binary)
}

// rewrite rewrites a binary, which must not run until a [Compiler] has validated it.
func (m *Module) rewrite(binary []byte) error {
	rewritten, err := fuel.RewriteRefilled(binary, importFuel)
	if err == nil {
		m.binary = rewritten.Binary
	}
	return err
}

// look notes the imports and exports of a valid module. It returns an error if a
// plugin may not import one of them, or must export more.
func (m *Module) look(binary []byte) error {
	hollow, err := fuel.Hollow(binary)
	if err != nil {
		return err
	}
	ctx := context.Background()
	r := wazero.NewRuntimeWithConfig(ctx, runtimeConfig(true, m.Manifest.Limits.MemoryPages))
	defer r.Close(ctx)
	compiled, err := r.CompileModule(ctx, hollow)
	if err != nil {
		return err
	}
	m.Imports, m.Exports = nil, slices.Sorted(maps.Keys(compiled.ExportedFunctions()))
	for _, f := range compiled.ImportedFunctions() {
		from, name, _ := f.Import()
		m.Imports = append(m.Imports, from+"."+name)
	}
	return errors.Join(checkImports(compiled, m.Manifest.Kind), checkExports(compiled, m.Manifest.Kind))
}

// Report writes into a status which module runs.
func (m *Module) Report(s *registry.PluginStatus) {
	s.Plugin, s.SHA256, s.ABI = m.Manifest.Name, m.SHA256, m.Manifest.ABI
	if builtin.Is(m.Path) {
		s.Plugin = m.Path
	}
	if m.Manifest.Version != "" {
		s.Plugin += " " + m.Manifest.Version
	}
	s.Memory = uint64(m.Manifest.Limits.MemoryPages) << 16
}
