package mcp_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/store"
)

// nodeOnDisk returns a cache that keeps its data in dir, in front of a registry,
// and the function that stops it.
func nodeOnDisk(t *testing.T, url, dir string) (c *cache.Cache, stop func()) {
	t.Helper()
	so := store.Defaults()
	so.Dir, so.MinFree = filepath.Join(dir, "store"), 0
	disk, err := store.Open(so)
	if err != nil {
		t.Fatal(err)
	}
	o := cache.Defaults()
	o.Store, o.Journal, o.Clock = disk, disk, disk.Clock()
	o.Registries = []cache.Registry{{Name: "mcp", Kind: registry.KindMCP, Source: open(t, url, dir, nil), Watch: true}}
	if c, err = cache.New(o); err == nil {
		err = c.Open()
	}
	if err != nil {
		t.Fatal(err)
	}
	stop = sync.OnceFunc(func() {
		if err := errors.Join(c.Close(), disk.Close()); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	return c, stop
}

// confirmed waits until the registry has confirmed the copy since this call, and
// the cache has heard of that.
func confirmed(t *testing.T, c *cache.Cache) {
	t.Helper()
	since := time.Now()
	testkit.Eventually(t, "the watch confirms the copy", func() error {
		most := time.Since(since) / 2
		if a, err := look(t, c, "a.b/used"); err != nil || !a.Hit || a.Stale || a.Age > most {
			return fmt.Errorf("%+v, %v", a, err)
		}
		return nil
	})
}

// setClockBack makes the copy on disk look as if the wall clock had been ahead
// when it was written.
func setClockBack(t *testing.T, dir string, by time.Duration) {
	t.Helper()
	file := filepath.Join(dir, "registry")
	data, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(file, regexp.MustCompile(`"sent":[1-9]\d+`).ReplaceAllFunc(data, func(field []byte) []byte {
			ms, _ := strconv.ParseInt(string(field[len(`"sent":`):]), 10, 64)
			return fmt.Appendf(nil, `"sent":%d`, ms+by.Milliseconds())
		}), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestARestartNeitherUndoesNorRepeatsAnInvalidation(t *testing.T) {
	t.Parallel()
	for _, back := range []time.Duration{0, time.Hour} {
		s, dir := start(t, "a.b/used", "a.b/kept", "a.b/hard", "a.b/soft", "a.b/peer", "c.d/prefix"), t.TempDir()
		c, stop := nodeOnDisk(t, s.URL(), dir)
		invalidate := func(mode registry.Mode, sel registry.Selector) {
			if err := c.Invalidate(t.Context(), &registry.Invalidation{Mode: mode, Selectors: []registry.Selector{sel}}); err != nil {
				t.Fatal(err)
			}
		}
		named := func(name string) registry.Selector { return registry.Selector{Key: registry.Key{Name: name}} }
		confirmed(t, c)
		invalidate(registry.ModeHard, registry.Selector{All: true})
		invalidate(registry.ModeHard, named("a.b/kept"))
		confirmed(t, c)
		s.Stop()
		invalidate(registry.ModeHard, named("a.b/hard"))
		invalidate(registry.ModeSoft, named("a.b/soft"))
		invalidate(registry.ModeHard, registry.Selector{Prefix: "c.d/"})
		stop()
		setClockBack(t, dir, back)
		for range 2 {
			c, stop = nodeOnDisk(t, s.URL(), dir)
			c.Hint(&registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{named("a.b/peer")}})
			for name, served := range map[string]bool{"a.b/kept": true, "a.b/soft": true, "a.b/hard": false, "a.b/peer": false, "c.d/prefix": false} {
				if a, err := look(t, c, name); (err == nil) != served || served && !a.Stale {
					t.Errorf("%s, with the clock %s back: stale %t, %v; want it served as stale: %t", name, back, a.Stale, err, served)
				}
			}
			stop()
		}
	}
}
