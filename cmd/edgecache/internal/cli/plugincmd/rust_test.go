package plugincmd

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// noRustTarget is a part of rustc's error if it cannot build for WebAssembly.
const noRustTarget = "target may not be installed"

func TestRustIsBuiltForWASIIfItCanBe(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the compiler is a shell script")
	}
	const either, bare = `#![cfg_attr(target_os = "unknown", no_std)]`, `#![cfg_attr(target_arch = "wasm32", no_std)]`
	for _, c := range []struct {
		installed    []string
		source, want string
		noted        bool
	}{
		{[]string{rustBare, rustOldWASI, rustWASI}, "", rustWASI, false},
		{[]string{rustBare, rustOldWASI}, either, rustOldWASI, false},
		{[]string{rustBare}, either, rustBare, true},
		{[]string{rustBare, rustWASI}, bare, rustBare, false},
		{nil, "", rustWASI, false},
	} {
		b := pluginBuild{dir: t.TempDir()}
		rustc := filepath.Join(b.dir, "rustc")
		save(t, rustc, "#!/bin/sh\necho \""+b.dir+"/$4\"\n")
		save(t, filepath.Join(b.dir, "x.rs"), c.source)
		for _, target := range c.installed {
			if err := os.Mkdir(filepath.Join(b.dir, target), 0o755); err != nil {
				t.Fatal(err)
			}
		}
		if got := b.rustTarget(rustc); got != c.want || strings.Contains(b.note, "rustup target add wasm32-wasip1") != c.noted {
			t.Errorf("%q with %q: %s and the note %q, want %s", c.source, c.installed, got, b.note, c.want)
		}
	}
}
