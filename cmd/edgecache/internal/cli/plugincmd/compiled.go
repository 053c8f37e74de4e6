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

	"github.com/edgecache/edgecache/plugins/guest"
)

const (
	// cacheVariable names the directory for compiled code, or is "off".
	cacheVariable = "EDGECACHE_PLUGIN_CACHE"

	mostCompiled = 512 << 20 // bytes; a large module in Go takes about 60 MB
)

// A compiledCode is the directory in which the commands of one user keep machine code.
type compiledCode struct {
	dir   string
	notes io.Writer
}

// userCode returns nil if nothing is to be kept, or the user has no directory for caches.
func userCode(std streams) *compiledCode {
	dir := os.Getenv(cacheVariable)
	if caches, err := os.UserCacheDir(); dir == "" && err == nil {
		dir = caches
	}
	if dir == "" || dir == "off" {
		return nil
	}
	// The entries are in a directory of their own, because prune removes whatever is there.
	return &compiledCode{filepath.Join(dir, "edgecache", "compiled"), std.err}
}

// through loads a module with the user's compiled code, or else without any.
func (p *pluginFiles) through(load func(*guest.Cache) (*guest.Module, error)) (*guest.Module, error) {
	c := p.compiled
	if c == nil {
		return load(&guest.Cache{})
	}
	m, unusable := load(guest.NewCache(c.dir, guest.Compile, guest.Options{}, slog.New(slog.DiscardHandler)))
	if unusable == nil {
		now, entry := time.Now(), m.Key()
		if m.IsScript() { // its entry is that of the engine
			entry = strings.TrimPrefix(entry, m.SHA256+"-")
		}
		_ = os.Chtimes(filepath.Join(c.dir, entry), now, now) // at worst, the entry is pruned early
		c.prune(mostCompiled)
		return m, nil
	}
	m, err := load(&guest.Cache{})
	if err == nil {
		fmt.Fprintf(c.notes, "warning: compiled code is not cached: %v\n", unusable)
	}
	return m, err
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
