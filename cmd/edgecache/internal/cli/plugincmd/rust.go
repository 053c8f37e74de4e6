package plugincmd

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// These are the targets of rustc for WebAssembly.
const (
	rustWASI    = "wasm32-wasip1"
	rustOldWASI = "wasm32-wasi"            // its name before Rust 1.78
	rustBare    = "wasm32-unknown-unknown" // std has no clock there, and prints nothing
)

// rustTarget chooses the best target that a compiler has for the plugin. If it has none, its
// error will name the one to install.
func (b *pluginBuild) rustTarget(rustc string) string {
	if b.withoutStd() {
		return cmp.Or(firstTarget(rustc, rustBare, rustWASI, rustOldWASI), rustBare)
	}
	target := cmp.Or(firstTarget(rustc, rustWASI, rustOldWASI, rustBare), rustWASI)
	if target == rustBare {
		b.note = "building for " + rustBare + ", where SystemTime::now panics, println! prints nothing and a filter has no std; they work after: rustup target add " + rustWASI
	}
	return target
}

// noStd matches the attribute of a crate that has no std on any target for WebAssembly.
var noStd = regexp.MustCompile(`(?m)^#!\[(no_std|cfg_attr\(target_(arch|family) = "wasm(32)?", no_std\))\]`)

// withoutStd reports whether the plugin is no_std. It gains nothing from WASI, where it would lack
// functions such as memcmp, which come with std there.
func (b *pluginBuild) withoutStd() bool {
	sources, _ := filepath.Glob(filepath.Join(b.dir, "*.rs"))
	return slices.ContainsFunc(append(sources, filepath.Join(b.dir, "src", "lib.rs")), func(path string) bool {
		text, _ := os.ReadFile(path) // the compiler reports what it cannot read
		return noStd.Match(text)
	})
}

// firstTarget returns the first of these targets whose library is installed, or "".
func firstTarget(rustc string, targets ...string) string {
	for _, target := range targets {
		dir, err := exec.Command(rustc, "--print", "target-libdir", "--target", target).Output()
		if err != nil {
			continue
		}
		if _, err := os.Stat(strings.TrimSpace(string(dir))); err == nil {
			return target
		}
	}
	return ""
}

// hasTarget reports whether a Rust compiler can build for WebAssembly.
func hasTarget(rustc string) bool { return firstTarget(rustc, rustWASI, rustOldWASI, rustBare) != "" }

// rustLevel returns the optimization level. Filters and handlers are
// optimized for speed, and adapters for size.
func (b *pluginBuild) rustLevel() string {
	if b.inEachRequest() {
		return "3"
	}
	return "s"
}

// rustFlags returns the flags that rustc gets with and without Cargo. The linker can demangle only names of the form v0.
func (b *pluginBuild) rustFlags() []string {
	return []string{"-Ctarget-feature=+bulk-memory", fmt.Sprint("-Clink-arg=-zstack-size=", b.stack), "-Csymbol-mangling-version=v0", "-Clink-arg=--demangle"}
}

// rustLinker returns a linker that is installed; "": use the one of the
// compiler.
func rustLinker() string {
	for _, linker := range [...]string{"rust-lld", "wasm-ld", "wasm-ld-14"} {
		if _, err := exec.LookPath(linker); err == nil {
			return linker
		}
	}
	return ""
}
