package guest

import (
	"context"
	"errors"
	"sync"

	"github.com/tetratelabs/wazero"
)

// An engine is a runtime of wazero with one compiled module and the functions that
// it imports. All programs of a module share it, so that they have one copy of the
// machine code. Their instances share nothing else: a host function finds the
// program through the instance that calls it.
type engine struct {
	users int // the mu of the engines protects it

	compiling sync.Mutex // held while the fields below are set; they do not change afterwards
	runtime   wazero.Runtime
	code      wazero.CompilationCache // wazero's cache in the directory Module.code; nil: none
	compiled  wazero.CompiledModule   // nil: the module is not compiled yet
}

// engines are the engines in use for the modules of one cache.
type engines struct {
	mu    sync.Mutex // protects the field below; it is not held during a compilation
	byKey map[engineKey]*engine
}

type engineKey struct {
	module      string // see Module.entry
	interpreted bool
}

// engine returns the module's engine, which may not be compiled yet. The caller
// must call leave. The engine is closed when its last user has left.
func (m *Module) engine(interpreted bool) (e *engine, leave func()) {
	es, key := m.engines, engineKey{m.entry(), interpreted}
	es.mu.Lock()
	defer es.mu.Unlock()
	if es.byKey == nil {
		es.byKey = map[engineKey]*engine{}
	}
	if es.byKey[key] == nil {
		es.byKey[key] = &engine{}
	}
	e = es.byKey[key]
	e.users++
	return e, sync.OnceFunc(func() {
		if es.leave(key) {
			e.close()
		}
	})
}

// leave counts one user less, and reports whether that was the last one.
func (es *engines) leave(key engineKey) bool {
	es.mu.Lock()
	defer es.mu.Unlock()
	e := es.byKey[key]
	if e.users--; e.users > 0 {
		return false
	}
	delete(es.byKey, key)
	return true
}

// Keep keeps what wazero has decoded and compiled for the module until done is
// called, also while no program runs. That saves time if there are many trials of
// one module.
func (m *Module) Keep() (done func()) {
	_, leaveCompiler := m.engine(false)
	_, leaveInterpreter := m.engine(true)
	return func() {
		leaveCompiler()
		leaveInterpreter()
	}
}

// errElsewhere says that wazero cannot use the machine code in the cache.
// Another version wrote it, or it is for a processor with other features.
var errElsewhere = errors.New("what was compiled cannot be run here")

// prepare compiles the module, unless an earlier user has.
func (e *engine) prepare(m *Module, o *ProgramOptions) error {
	e.compiling.Lock()
	defer e.compiling.Unlock()
	if e.compiled != nil {
		return nil
	}
	err := e.compile(m, o)
	if errors.Is(err, errElsewhere) && m.renew != nil {
		if err = m.renew(); err == nil {
			err = e.compile(m, o)
		}
	}
	return err
}

// compile makes the runtime. If it returns an error, it has freed everything.
func (e *engine) compile(m *Module, o *ProgramOptions) (err error) {
	ctx := context.Background()
	config := runtimeConfig(o.Interpreted, m.Manifest.Limits.MemoryPages)
	var code codeFile
	if m.code != "" {
		if code, err = codeIn(m.code); err != nil {
			return err
		}
		if e.code, err = wazero.NewCompilationCacheWithDir(m.code); err != nil {
			return err
		}
		config = config.WithCompilationCache(e.code)
	}
	e.runtime = wazero.NewRuntimeWithConfig(ctx, config)
	if e.compiled, err = e.runtime.CompileModule(ctx, m.binary); err == nil {
		err = link(ctx, e.runtime, m.Manifest.Kind, o.Calls)
	} else if errors.Is(blameDisk(err), ErrDisk) { // wazero writes only if it has found no usable code
		err = errElsewhere
	}
	if err == nil && m.code != "" {
		// If wazero has written to the cache, it found no usable code there. So
		// it has compiled the module without the code of its functions.
		if now, _ := codeIn(m.code); now != code || o.Interpreted {
			err = errElsewhere
		}
	}
	if err != nil {
		e.close()
	}
	return err
}

// close closes the compiled module too, because with a compilation cache the
// runtime would leave the machine code.
func (e *engine) close() {
	ctx := context.Background()
	if e.compiled != nil {
		_ = e.compiled.Close(ctx)
	}
	if e.runtime != nil {
		_ = e.runtime.Close(ctx)
	}
	if e.code != nil {
		_ = e.code.Close(ctx)
	}
	e.runtime, e.code, e.compiled = nil, nil, nil
}
