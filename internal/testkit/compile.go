package testkit

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"testing/fstest"
)

// A Compiler is a guest.Compiler. The tests of that package import this one.
type Compiler = func(module []byte, cacheDir string, pages uint32) error

// CompileOnce remembers the files that a compiler of plugins writes for each module. The engine of
// scripts takes seconds to compile, and each node of a test has a cache of its own.
func CompileOnce(compile Compiler) Compiler {
	var compiled sync.Map
	return func(module []byte, cacheDir string, pages uint32) error {
		if cacheDir == "" {
			return compile(module, cacheDir, pages)
		}
		once, known := compiled.LoadOrStore(fmt.Sprint(sha256.Sum256(module), pages), sync.OnceValues(func() (fs.FS, error) {
			if err := compile(module, cacheDir, pages); err != nil {
				return nil, err
			}
			return readAll(os.DirFS(cacheDir))
		}))
		files, err := once.(func() (fs.FS, error))()
		if err != nil || !known {
			return err
		}
		return os.CopyFS(cacheDir, files)
	}
}

func readAll(folder fs.FS) (fs.FS, error) {
	files := fstest.MapFS{}
	return files, fs.WalkDir(folder, ".", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			files[path] = new(fstest.MapFile)
			files[path].Data, err = fs.ReadFile(folder, path)
		}
		return err
	})
}
