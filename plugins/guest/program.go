package guest

import (
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/tetratelabs/wazero"
	"golang.org/x/time/rate"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/plugins/fuel"
	"github.com/edgecache/edgecache/plugins/script"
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
	lines    *rate.Limiter  // limits how much the plugin may log
	failures *rate.Limiter  // limits how many failures are among its last lines
	runtime  wazero.Runtime // of the engine
	compiled wazero.CompiledModule
	leave    *func()      // leaves the engine; a pointer, so that a Program stays comparable
	stack    uint32       // bytes at the beginning of an instance's memory; see stack.go
	memories memories     // of its instances
	stands   atomic.Int64 // the time that guests get, in Unix ms; 0: that of the machine

	about      string // of a script
	signatures *script.Signatures
}

// ProgramOptions say how to run a module.
type ProgramOptions struct {
	Name        string // the plugin's name in the configuration
	Config      map[string]any
	Bindings    []string            // of a handler: their names
	Interpreted bool                // run on wazero's interpreter, and not on its compiler
	Calls       map[string]HostCall // host functions that only this kind of plugin may import; the same for all programs of a module
	Logger      *slog.Logger
	Stats       *Stats
	Secrets     *outbound.Redactor // hides secrets in what the guest says; may be nil
}

// NewProgram compiles a module, or takes its machine code from the cache.
func NewProgram(m *Module, o ProgramOptions) (p *Program, err error) {
	p = &Program{signatures: new(script.Signatures), Name: o.Name, Module: m, Logger: o.Logger.With(m.Manifest.Kind, o.Name), Stats: o.Stats, secrets: o.Secrets, lines: rate.NewLimiter(logRate, logRate)}
	p.failures, p.about = rate.NewLimiter(failureRate, failureRate), m.script.aboutWith(o.Bindings)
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
	e, leave := m.engine(o.Interpreted)
	if err := e.prepare(m, &o); err != nil {
		leave()
		return nil, err
	}
	p.runtime, p.compiled, p.leave, p.stack = e.runtime, e.compiled, &leave, fuel.Stack(m.binary)
	return p, nil
}

// Stand makes guests get a fixed time, in Unix milliseconds, from now on. 0 is
// the time of the machine. A sleep moves a fixed time on, and does not wait. This
// is for tests of plugins.
func (p *Program) Stand(ms int64) { p.stands.Store(ms) }

// Skip moves a fixed time on, and reports whether the time is fixed.
func (p *Program) Skip(d time.Duration) bool {
	fixed := p.stands.Load() != 0
	if fixed {
		p.stands.Add(d.Milliseconds())
	}
	return fixed
}

// Now returns the time that guests get, in Unix milliseconds.
func (p *Program) Now() int64 {
	if ms := p.stands.Load(); ms != 0 {
		return ms
	}
	return time.Now().UnixMilli()
}

// ErrOver is the error of calls to a program after another one has replaced it.
var ErrOver = errors.New("the generation is over")

// Exports reports whether the module exports a function with this name.
func (p *Program) Exports(name string) bool { return p.compiled.ExportedFunctions()[name] != nil }

// Imports reports whether the module imports a function with this name.
func (p *Program) Imports(name string) bool {
	for _, f := range p.compiled.ImportedFunctions() {
		if _, its, _ := f.Import(); its == name {
			return true
		}
	}
	return false
}

// Free frees the machine code, unless another program runs the same module. Close
// the program's instances before.
func (p *Program) Free() { (*p.leave)() }
