package guest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tetratelabs/wazero"

	"github.com/edgecache/edgecache/plugins/fuel"
)

// Each test here names one thing that this package expects of wazero, and that wazero
// does not promise. If one about the cache fails after an upgrade, give up hollow
// modules: let Compile and the Cache keep the whole module.

// answering returns a module with a memory of one page, whose function f returns 42.
func answering() []byte {
	module := []byte("\x00asm\x01\x00\x00\x00")
	module = append(module, section(1, []byte{1, 0x60, 0, 1, 0x7f})...)
	module = append(module, section(3, []byte{1, 0})...)
	module = append(module, section(5, []byte{1, 0, 1})...)
	module = append(module, section(7, []byte{1, 1, 'f', 0, 0})...)
	return append(module, section(10, []byte{1, 4, 0, 0x41, 42, 0x0b})...)
}

func mustCompileTo(t *testing.T, dir string, binary []byte) codeFile {
	t.Helper()
	if err := compileTo(dir, binary, 1); err != nil {
		t.Fatal(err)
	}
	code, err := codeIn(dir)
	if err != nil {
		t.Fatal(err)
	}
	return code
}

// Compile finds the machine code by that, and Program.compile notices code that wazero
// did not accept.
func TestWazeroCachesAModuleInOneFileAndWritesItOnlyOnAMiss(t *testing.T) {
	dir := t.TempDir()
	first := mustCompileTo(t, dir, answering())
	if again := mustCompileTo(t, dir, answering()); again != first {
		t.Errorf("after a hit the file is %+v, before it was %+v", again, first)
	}
	if err := os.Rename(first.path, first.path+"-of-another-processor"); err != nil {
		t.Fatal(err)
	}
	if err := compileTo(dir, answering(), 1); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(first.path); err != nil {
		t.Errorf("after a miss: %v, want a new file", err)
	}
}

func TestWazeroRunsCachedCodeWithoutComparingItWithTheModule(t *testing.T) {
	ctx, code := t.Context(), filepath.Join(t.TempDir(), "code")
	if err := Compile(answering(), code, 1); err != nil {
		t.Fatal(err)
	}
	rewritten, err := validated(answering(), 1)
	if err != nil {
		t.Fatal(err)
	}
	hollow, err := fuel.Hollow(rewritten)
	if err != nil {
		t.Fatal(err)
	}
	call := func(cacheDir string) ([]uint64, error) {
		cache, err := wazero.NewCompilationCacheWithDir(cacheDir)
		if err != nil {
			t.Fatal(err)
		}
		defer cache.Close(ctx)
		r := wazero.NewRuntimeWithConfig(ctx, runtimeConfig(false, 1).WithCompilationCache(cache))
		defer r.Close(ctx)
		host := r.NewHostModuleBuilder(importFuel.Module).NewFunctionBuilder().WithFunc(func() int32 { return 0 }).Export(importFuel.Name)
		if _, err := host.Instantiate(ctx); err != nil {
			t.Fatal(err)
		}
		m, err := r.Instantiate(ctx, hollow)
		if err != nil {
			t.Fatal(err)
		}
		return m.ExportedFunction("f").Call(ctx)
	}
	if got, err := call(t.TempDir()); err == nil {
		t.Fatalf("the hollow module alone returns %v, so this test says nothing", got)
	}
	if got, err := call(code); err != nil || got[0] != 42 {
		t.Errorf("the hollow module with the code of the whole one: %v, %v; want 42", got, err)
	}
}

// explainInvalid has nothing but the text to go by.
func TestWazeroSaysOverLimitOfAMemoryThatIsTooLarge(t *testing.T) {
	if err := compileTo(t.TempDir(), answering(), 0); err == nil || !strings.Contains(explainInvalid(err, 0).Error(), "limits.memory_pages") {
		t.Errorf("%v is not recognised", err)
	}
}
