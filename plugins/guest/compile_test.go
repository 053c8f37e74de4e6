package guest_test

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// The test runs itself again, on the same cache, with a processor that seems to lack SSE4.1.
func TestAProcessorThatTheCompilerCannotUseGetsTheInterpreter(t *testing.T) {
	const variable = "EDGECACHE_TEST_CACHE_OF_ANOTHER_PROCESSOR"
	zone, dir := zoneFilter(map[string]any{"strict": true}), os.Getenv(variable)
	if dir == "" {
		if runtime.GOARCH != "amd64" || guest.Interprets() {
			t.Skip("it needs a processor with SSE4.1")
		}
		dir = filepath.Join(t.TempDir(), "plugins")
		newHost(t, dir, &compiling{}, zone).Close()
		again := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		again.Env = append(os.Environ(), variable+"="+dir, "GODEBUG=cpu.sse41=off")
		if said, err := again.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, said)
		}
		return
	}
	var log bytes.Buffer
	c := &compiling{}
	h, err := plugins.NewHost([]filter.Options{zone}, plugins.HostOptions{Dir: dir, Compile: c.compile, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	if err := h.Reload("zone"); err != nil {
		t.Fatal(err)
	}
	zoneWorks(t, h)
	if n := strings.Count(log.String(), "SSE4.1"); n != 1 || c.n != 1 {
		t.Errorf("the compiler ran %d times, and the log has %q; want one run and one warning", c.n, &log)
	}
	if testing.Short() {
		return
	}
	script := filter.Defaults()
	script.Name, script.Plugin = "floor", testkit.Files(t, "floor.js", "/* edgecache {name: floor, kind: filter} */\nexport const filter = (all) => all.slice(0, Math.floor(all.length / 2.5));")
	rec, sel := inZones(6), &registry.Selection{All: true}
	if err := newHost(t, dir, c, script).Filters()[0].Filter.Filter(&filter.Case{}, rec, sel); err != nil || sel.Len(rec) != 2 {
		t.Errorf("a script: %v, %d instances left", err, sel.Len(rec))
	}
}

func TestWithoutAnyDirectoryTheCompilerStillComesFirst(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "missing")
	t.Setenv("TMPDIR", missing)
	t.Setenv("TMP", missing) // for Windows
	zone, c := zoneFilter(map[string]any{"strict": true}), &compiling{}
	if zoneWorks(t, newHost(t, "", c, zone)); c.n != 1 {
		t.Errorf("the compiler ran %d times", c.n)
	}
	tooLarge := errors.New("it needs more memory")
	_, err := plugins.NewHost([]filter.Options{zone}, plugins.HostOptions{Compile: func([]byte, string, uint32) error { return tooLarge }})
	if !errors.Is(err, tooLarge) {
		t.Errorf("%v, want the compiler's error", err)
	}
}
