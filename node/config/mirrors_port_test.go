package config

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

func TestALimitOfHeadersThatIsSetHoldsForMirrorsToo(t *testing.T) {
	for limits, want := range map[string]registry.Size{"": 40 << 10, "header: 8KiB": 8 << 10, "header: 64KiB": 64 << 10, "header: 2KiB, mirror_header: 16KiB": 16 << 10} {
		cfg, _, err := Source{File: "edgecache.yaml"}.Parse([]byte("http: {limits: {" + limits + "}}"))
		if err != nil {
			t.Fatal(err)
		}
		if got := cmp.Or(cfg.HTTP.Limits.MirrorHeader, cfg.HTTP.Limits.Header); got != want {
			t.Errorf("{%s}: %s, want %s", limits, got, want)
		}
	}
}

func TestAnErrorPageMustBeASmallFile(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"good.html": "<p>", "empty.html": "\n", "huge.html": strings.Repeat("a", 1<<20+1)} {
		testkit.WriteFile(t, filepath.Join(dir, name), text)
	}
	for name, want := range map[string]string{"good.html": "<nil>", "empty.html": "is empty", "huge.html": "has 1048577 bytes", "missing.html": "an HTML file of at most 1MiB", ".": "not a regular file"} {
		_, _, err := Source{File: filepath.Join(dir, "edgecache.yaml")}.Parse(fmt.Appendf(nil,
			`registries: [{name: m, type: http, address: "http://127.0.0.1:1", listen: "127.0.0.1:2", error_page: %q}]`, name))
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %s", name, err, want)
		}
	}
}
