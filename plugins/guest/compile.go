package guest

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"

	"github.com/edgecache/edgecache/plugins/fuel"
)

// runtimeConfig returns the configuration for all guests. Machine code in the
// cache only works if it was compiled with the same one.
func runtimeConfig(interpreted bool, pages uint32) wazero.RuntimeConfig {
	c := wazero.NewRuntimeConfig // the compiler, where it works
	if interpreted {
		c = wazero.NewRuntimeConfigInterpreter
	}
	return c().WithCoreFeatures(api.CoreFeaturesV2).WithMemoryLimitPages(pages)
}

// CompilerNeeds tells operators what a machine lacks on which [Interprets] is true.
const CompilerNeeds = "arm64, or x86-64 with SSE4.1, and a system that allows executable memory"

// Interprets reports whether wazero's compiler cannot be used here, so that guests run in its
// interpreter. wazero does not tell what it has chosen, but each engine has its own type of function.
var Interprets = sync.OnceValue(func() bool {
	const module = "\x00asm\x01\x00\x00\x00" + // (module (func (export "f")))
		"\x01\x04\x01\x60\x00\x00" + "\x03\x02\x01\x00" + "\x07\x05\x01\x01f\x00\x00" + "\x0a\x04\x01\x02\x00\x0b"
	typeOfFunction := func(interpreted bool) reflect.Type {
		ctx := context.Background()
		r := wazero.NewRuntimeWithConfig(ctx, runtimeConfig(interpreted, 1))
		defer r.Close(ctx)
		m, err := r.Instantiate(ctx, []byte(module))
		if err != nil {
			return nil // a real module will meet the same error, and report it
		}
		return reflect.TypeOf(m.ExportedFunction("f"))
	}
	return typeOfFunction(false) == typeOfFunction(true)
})

// Compile is a [Compiler] that works in this process. It may take minutes
// and gigabytes, which no check of the module can foresee. So it should run in
// a child process with limits.
func Compile(module []byte, cacheDir string, pages uint32) error {
	binary, err := validated(module, pages)
	if err != nil {
		return err
	}
	if cacheDir == "" {
		return compileWith(runtimeConfig(false, pages), binary)
	}
	hollow, err := fuel.Hollow(binary)
	if err != nil {
		return err
	}
	return blameDisk(compileAs(cacheDir, binary, hollow, pages))
}

// compileAs stores the machine code of a module under the key of its hollow form.
func compileAs(cacheDir string, binary, hollow []byte, pages uint32) error {
	aside := cacheDir + "-whole"
	defer os.RemoveAll(aside)
	if err := compileTo(aside, binary, pages); err != nil {
		return err
	}
	if err := compileTo(cacheDir, hollow, pages); err != nil {
		return err
	}
	whole, err := codeIn(aside)
	if err != nil {
		return err
	}
	hollowed, err := codeIn(cacheDir)
	if err != nil {
		return err
	}
	return os.Rename(whole.path, hollowed.path)
}

// validated validates a module, and returns it rewritten. Validation must not be left out,
// because rewriting could make an invalid module valid, so that it could change
// the counter of its fuel.
func validated(module []byte, pages uint32) ([]byte, error) {
	// The rewriter comes first, because it refuses modules whose validation
	// would be expensive.
	rewritten, err := fuel.RewriteRefilled(module, importFuel)
	if err != nil {
		return nil, err
	}
	for part := range rewritten.Plain() {
		if err := compileWith(runtimeConfig(true, pages), part); err != nil {
			return nil, explainInvalid(err, pages)
		}
	}
	return rewritten.Binary, nil
}

// explainInvalid returns wazero's error, in words for the module's author where
// the reason is known.
func explainInvalid(err error, pages uint32) error {
	if strings.Contains(err.Error(), "over limit") {
		return fmt.Errorf("it wants more memory than limits.memory_pages (%d) allows: %w", pages, err)
	}
	return fmt.Errorf("not a valid module: %w", err)
}

// compileTo makes wazero compile a module and keep the machine code in a
// directory.
func compileTo(dir string, binary []byte, pages uint32) error {
	cache, err := wazero.NewCompilationCacheWithDir(dir)
	if err != nil { // wazero does not wrap the error of the file system
		return fmt.Errorf("%w: %w", ErrDisk, err)
	}
	defer cache.Close(context.Background())
	return compileWith(runtimeConfig(false, pages).WithCompilationCache(cache), binary)
}

func compileWith(config wazero.RuntimeConfig, binary []byte) error {
	ctx := context.Background()
	r := wazero.NewRuntimeWithConfig(ctx, config)
	defer r.Close(ctx)
	_, err := r.CompileModule(ctx, binary)
	return err
}

// A codeFile is a file in wazero's compilation cache.
type codeFile struct {
	path    string
	size    int64
	written int64
}

// codeIn returns the file in a directory of wazero's cache. It is an error if
// there is not exactly one.
func codeIn(dir string) (f codeFile, err error) {
	n := 0
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err == nil {
			f, n = codeFile{path, info.Size(), info.ModTime().UnixNano()}, n+1
		}
		return err
	})
	if err == nil && n != 1 {
		return codeFile{}, fmt.Errorf("%s: %d files, one expected", dir, n)
	}
	return f, err
}
