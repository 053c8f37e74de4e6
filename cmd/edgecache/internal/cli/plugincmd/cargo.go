package plugincmd

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

const cargoFile = "Cargo.toml"

// cargo builds plugins in Rust that use crates. If there is no Cargo.toml,
// rustc builds the plugin, which needs no network.
var cargo = toolchain{
	language: "Rust with a " + cargoFile, source: cargoFile, programs: []string{"cargo", "/usr/bin/cargo"},
	install: "Debian packages cargo, libstd-rust-dev-wasm32 and lld; or rustup and rustup target add " + rustWASI,
	command: func(program string, b *pluginBuild) (args, environ []string) {
		rustc := rustcOf(program)
		target := b.rustTarget(rustc)
		ofTarget := "CARGO_TARGET_" + strings.ToUpper(strings.ReplaceAll(target, "-", "_"))
		environ = []string{
			"RUSTC=" + rustc,
			"CARGO_PROFILE_RELEASE_PANIC=abort", "CARGO_PROFILE_RELEASE_LTO=true", "CARGO_PROFILE_RELEASE_STRIP=symbols", "CARGO_PROFILE_RELEASE_OPT_LEVEL=" + b.rustLevel(),
			ofTarget + "_RUSTFLAGS=-Ctarget-feature=+bulk-memory -Clink-arg=-zstack-size=65536",
		}
		if linker := rustLinker(); linker != "" {
			environ = append(environ, ofTarget+"_LINKER="+linker)
		}
		return []string{program, "build", "--release", "--lib", "--target", target, "--manifest-path", b.source, "--message-format", "json-render-diagnostics"}, environ
	},
	able: func(program string) bool { return hasTarget(rustcOf(program)) },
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

// rustcOf returns the compiler that belongs to a Cargo. Cargo itself would take the first on the
// PATH, which may be of another installation.
func rustcOf(cargo string) string {
	beside, _ := exec.LookPath(filepath.Join(filepath.Dir(cargo), "rustc"))
	return cmp.Or(os.Getenv("RUSTC"), beside, "rustc")
}
