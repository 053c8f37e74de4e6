package guest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"golang.org/x/time/rate"

	"github.com/edgecache/edgecache/internal/outbound"
	"github.com/edgecache/edgecache/plugins/fuel"
)

// A Program is a module with its configuration, compiled, so that instances can
// run it. It never changes.
type Program struct {
	Name     string // the plugin's name in the configuration
	Module   *Module
	settings *setting // the plugin's configuration
	Logger   *slog.Logger
	Stats    *Stats
	secrets  *outbound.Redactor
	lines    *rate.Limiter // limits how much the plugin may log
	runtime  wazero.Runtime
	code     wazero.CompilationCache // wazero's cache in the directory Module.code; nil: none
	compiled wazero.CompiledModule
	kept     bool         // the module keeps what was compiled, see Module.Keep
	refills  bool         // the module imports importFuel, and so gets its fuel in slices
	stands   atomic.Int64 // the time that guests get, in Unix ms; 0: that of the machine
}

// ProgramOptions say how to run a module.
type ProgramOptions struct {
	Name        string // the plugin's name in the configuration
	Config      map[string]any
	Interpreted bool                // run on wazero's interpreter, and not on its compiler
	Calls       map[string]HostCall // host functions that only this kind of plugin may import
	Logger      *slog.Logger
	Stats       *Stats
	Secrets     *outbound.Redactor // hides secrets in what the guest says; may be nil
}

// NewProgram compiles a module, or takes its machine code from the cache.
func NewProgram(m *Module, o ProgramOptions) (p *Program, err error) {
	p = &Program{Name: o.Name, Module: m, Logger: o.Logger.With(m.Manifest.Kind, o.Name), Stats: o.Stats, secrets: o.Secrets, lines: rate.NewLimiter(logRate, logRate)}
	text, err := configJSON(o.Config)
	if err == nil {
		p.settings, err = readSettings(text)
	}
	if err == nil {
		err = m.Manifest.checkSettings(o.Config)
	}
	if err != nil {
		return nil, fmt.Errorf("config: %w", err)
	}
	compile := p.compile
	if kept := m.kept; kept != nil {
		compile = func(o *ProgramOptions) error { return kept.lend(p, o) }
	}
	err = compile(&o)
	if errors.Is(err, errElsewhere) && m.renew != nil {
		if err = m.renew(); err == nil {
			err = compile(&o)
		}
	}
	if err != nil {
		return nil, err
	}
	p.refills = m.Manifest.Kind == KindAdapter && imports(p.compiled, importFuel)
	return p, nil
}

// Stand makes guests get a fixed time, in Unix milliseconds, from now on. 0 is
// the time of the machine. This is for tests of plugins.
func (p *Program) Stand(ms int64) { p.stands.Store(ms) }

// Now returns the time that guests get, in Unix milliseconds.
func (p *Program) Now() int64 {
	if ms := p.stands.Load(); ms != 0 {
		return ms
	}
	return time.Now().UnixMilli()
}

// ErrOver is the error of calls to a program after another one has replaced it.
var ErrOver = errors.New("the generation is over")

// errElsewhere says that wazero cannot use the machine code in the cache.
// Another version wrote it, or it is for a processor with other features.
var errElsewhere = errors.New("what was compiled cannot be run here")

// compile makes the runtime of the program, with the compiled module and the
// functions that it imports. If it returns an error, it has freed everything.
func (p *Program) compile(o *ProgramOptions) (err error) {
	ctx, m := context.Background(), p.Module
	engine := runtimeConfig(o.Interpreted, m.Manifest.Limits.MemoryPages)
	var code codeFile
	if m.code != "" {
		if code, err = codeIn(m.code); err != nil {
			return err
		}
		if p.code, err = wazero.NewCompilationCacheWithDir(m.code); err != nil {
			return err
		}
		engine = engine.WithCompilationCache(p.code)
	}
	p.runtime = wazero.NewRuntimeWithConfig(ctx, engine)
	if p.compiled, err = p.runtime.CompileModule(ctx, m.binary); err == nil {
		err = link(ctx, p.runtime, m.Manifest.Kind, o.Calls)
	}
	if err == nil && m.code != "" {
		// If wazero has written to the cache, it found no usable code there. So
		// it has compiled the module without the code of its functions.
		if now, _ := codeIn(m.code); now != code || o.Interpreted {
			err = errElsewhere
		}
	}
	if err != nil {
		p.Free()
	}
	return err
}

// Exports reports whether the module exports a function with this name.
func (p *Program) Exports(name string) bool { return p.compiled.ExportedFunctions()[name] != nil }

func imports(m wazero.CompiledModule, what fuel.Import) bool {
	return slices.ContainsFunc(m.ImportedFunctions(), func(f api.FunctionDefinition) bool {
		from, name, _ := f.Import()
		return fuel.Import{Module: from, Name: name} == what
	})
}

// Free frees everything that wazero holds for the program, unless the module keeps
// it.
func (p *Program) Free() {
	if !p.kept {
		p.closeRuntime()
	}
}

// closeRuntime closes the compiled module too, because with a compilation cache the
// runtime would leave the machine code.
func (p *Program) closeRuntime() {
	ctx := context.Background()
	if p.compiled != nil {
		_ = p.compiled.Close(ctx)
	}
	_ = p.runtime.Close(ctx)
	if p.code != nil {
		_ = p.code.Close(ctx)
	}
}
