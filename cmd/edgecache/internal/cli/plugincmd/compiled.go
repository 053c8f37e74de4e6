package plugincmd

import (
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/compiler"
	"github.com/edgecache/edgecache/plugins/guest"
)

const (
	// cacheVariable names the directory for compiled code, or is "off".
	cacheVariable = "EDGECACHE_PLUGIN_CACHE"

	mostCompiled = 512 << 20 // bytes; a large module in Go takes about 60 MB
)

// A compiledCode is the directory in which the commands of one user keep machine code. They
// compile as a node does, and so within the same limits.
type compiledCode struct {
	dir   string // "": nothing is to be kept, or the user has no directory for caches
	notes io.Writer

	temporary *guest.Cache   // used if dir is not
	cost      *compiler.Cost // nil: the last load has compiled nothing
	failure   error          // of the compilation that had this cost
}

// userCode returns the user's compiled code. Close it when its modules no longer run.
func userCode(std streams) *compiledCode {
	c := &compiledCode{notes: std.err}
	c.temporary = c.cacheIn("")
	dir := os.Getenv(cacheVariable)
	if caches, err := os.UserCacheDir(); dir == "" && err == nil {
		dir = caches
	}
	if dir != "" && dir != "off" {
		// The entries are in a directory of their own, because prune removes whatever is there.
		c.dir = filepath.Join(dir, "edgecache", "compiled")
	}
	return c
}

// close removes the code that is not kept. More may be loaded afterwards.
func (c *compiledCode) close() { c.temporary.Close() }

func (c *compiledCode) cacheIn(dir string) *guest.Cache {
	compile := func(module []byte, cacheDir string, pages uint32) error {
		cost, err := compiler.Measure(module, cacheDir, pages)
		c.cost, c.failure = &cost, err
		return err
	}
	return guest.NewCache(dir, compile, guest.Options{}, slog.New(slog.DiscardHandler))
}

// through loads a module with the user's compiled code, or else without any.
func (p *pluginFiles) through(load func(*guest.Cache) (*guest.Module, error)) (*guest.Module, error) {
	c := p.compiled
	if c == nil {
		return load(&guest.Cache{})
	}
	if c.cost = nil; c.dir == "" {
		return load(c.temporary)
	}
	var m *guest.Module
	unusable := os.MkdirAll(c.dir, 0o700) // the cache would do without it, and tell only its log
	if unusable == nil {
		m, unusable = load(c.cacheIn(c.dir))
	}
	if unusable == nil {
		now, entry := time.Now(), m.Key()
		if m.IsScript() { // its entry is that of the engine
			entry = strings.TrimPrefix(entry, m.SHA256+"-")
		}
		_ = os.Chtimes(filepath.Join(c.dir, entry), now, now) // at worst, the entry is pruned early
		c.prune(mostCompiled)
		return m, nil
	}
	if c.cost != nil { // the directory is not to blame, and a second compilation could take as long
		return nil, unusable
	}
	m, err := load(c.temporary)
	if err == nil {
		fmt.Fprintf(c.notes, "warning: compiled code is not cached: %v\n", unusable)
	}
	return m, err
}

// costOf compiles the module at a path as a node would, and returns what that takes.
func costOf(std streams, path string, module []byte) (compiler.Cost, error) {
	files := pluginFiles{compiled: userCode(std)}
	defer files.compiled.close()
	// This keeps the code for the next command, which reports what else is wrong. It compiles
	// nothing if the code is there already, or if the plugin has no manifest yet.
	_, _ = files.load(path)
	if c := files.compiled; c.cost != nil {
		return *c.cost, c.failure
	}
	const allPages = 1 << 16
	return compiler.Measure(module, "", allPages)
}

// prune removes the entries that were used longest ago, until the rest has at most this many
// bytes. It spares those that another command may be writing or about to read.
func (c *compiledCode) prune(most int64) {
	entries, _ := os.ReadDir(c.dir) // what cannot be read or removed stays
	var infos []fs.FileInfo
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			infos = append(infos, info)
		}
	}
	slices.SortFunc(infos, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	for _, info := range infos {
		path, inUse := filepath.Join(c.dir, info.Name()), time.Minute
		if strings.HasPrefix(info.Name(), "new-") {
			inUse = time.Hour
		}
		if most -= bytesIn(path); most < 0 && time.Since(info.ModTime()) > inUse {
			_ = os.RemoveAll(path)
		}
	}
}

func bytesIn(dir string) (n int64) {
	_ = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			n += info.Size()
		}
		return nil
	})
	return n
}
