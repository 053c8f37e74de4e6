package plugincmd

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

const (
	cargoFile  = "Cargo.toml"
	rustTarget = "wasm32-unknown-unknown"
)

// cargo builds plugins in Rust that use crates. If there is no Cargo.toml,
// rustc builds the plugin, which needs no network.
var cargo = toolchain{
	language: "Rust with a " + cargoFile, source: cargoFile, programs: []string{"cargo", "/usr/bin/cargo"},
	install: "Debian packages cargo, libstd-rust-dev-wasm32 and lld; or rustup and rustup target add " + rustTarget,
	command: func(program string, b *pluginBuild) (args, environ []string) {
		environ = []string{
			"CARGO_PROFILE_RELEASE_PANIC=abort", "CARGO_PROFILE_RELEASE_LTO=true", "CARGO_PROFILE_RELEASE_STRIP=symbols", "CARGO_PROFILE_RELEASE_OPT_LEVEL=" + b.rustLevel(),
			"CARGO_TARGET_WASM32_UNKNOWN_UNKNOWN_RUSTFLAGS=-Ctarget-feature=+bulk-memory -Clink-arg=-zstack-size=65536",
		}
		if linker := rustLinker(); linker != "" {
			environ = append(environ, "CARGO_TARGET_WASM32_UNKNOWN_UNKNOWN_LINKER="+linker)
		}
		return []string{program, "build", "--release", "--lib", "--target", rustTarget, "--manifest-path", b.source, "--message-format", "json-render-diagnostics"}, environ
	},
	take: takeCrate,
}

// crate returns the path of the module for a directory with a Cargo.toml,
// without its suffix. The module is named after the only source file or, if
// there are several, after the directory.
func (b *pluginBuild) crate() string {
	sources, _ := filepath.Glob(filepath.Join(b.dir, "*.rs"))
	if len(sources) == 1 {
		return strings.TrimSuffix(sources[0], ".rs")
	}
	dir, err := filepath.Abs(b.dir)
	if err != nil {
		dir = b.dir
	}
	return filepath.Join(dir, filepath.Base(dir))
}

// takeCrate copies the module that Cargo has built. Cargo's output names the
// file.
func takeCrate(b *pluginBuild, said []byte) error {
	made := ""
	for line := range bytes.Lines(said) {
		var message struct {
			Filenames []string `json:"filenames"`
		}
		if json.Unmarshal(line, &message) != nil {
			continue
		}
		for _, name := range message.Filenames {
			if filepath.Ext(name) == ".wasm" {
				made = name // Cargo builds the plugin last, after the crates that it needs
			}
		}
	}
	if made == "" {
		return errors.New(b.source + ": Cargo made no module: [lib] with crate-type = [\"cdylib\"] expected")
	}
	module, err := os.ReadFile(made)
	if err != nil {
		return err
	}
	return os.WriteFile(b.module, module, 0o644)
}

// rustLevel returns the optimization level. Filters run in each request and are
// optimized for speed, and adapters for size.
func (b *pluginBuild) rustLevel() string {
	if b.filters() {
		return "3"
	}
	return "s"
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

// hasTarget reports whether a Rust compiler can build for WebAssembly, because
// the library for it is installed.
func hasTarget(rustc string) bool {
	dir, err := exec.Command(rustc, "--print", "target-libdir", "--target", rustTarget).Output()
	if err != nil {
		return false
	}
	_, err = os.Stat(strings.TrimSpace(string(dir)))
	return err == nil
}
