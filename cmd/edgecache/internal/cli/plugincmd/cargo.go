package plugincmd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

const (
	cargoFile = "Cargo.toml"
	cargoLock = "Cargo.lock"
)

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
			"CARGO_PROFILE_RELEASE_PANIC=abort", "CARGO_PROFILE_RELEASE_LTO=true", "CARGO_PROFILE_RELEASE_STRIP=debuginfo", "CARGO_PROFILE_RELEASE_OPT_LEVEL=" + b.rustLevel(),
			ofTarget + "_RUSTFLAGS=" + strings.Join(b.rustFlags(), " "),
		}
		if theirs, ok := os.LookupEnv("RUSTFLAGS"); ok { // Cargo would take them in place of ours
			environ = append(environ, "RUSTFLAGS="+strings.Join(append(b.rustFlags(), theirs), " "))
		}
		if linker := rustLinker(); linker != "" {
			environ = append(environ, ofTarget+"_LINKER="+linker)
		}
		return []string{program, "build", "--release", "--lib", "--target", target, "--manifest-path", b.source, "--message-format", "json-render-diagnostics"}, environ
	},
	able:   func(program string) bool { return hasTarget(rustcOf(program)) },
	inputs: inputsOfCrate,
	take:   takeCrate,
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

// madeByCargo returns the module that Cargo's output names, or "".
func madeByCargo(said []byte) (made string) {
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
	return made
}

// takeCrate copies the module that Cargo has built.
func takeCrate(b *pluginBuild, said []byte) error {
	made := madeByCargo(said)
	if made == "" {
		return errors.New(b.source + ": Cargo made no module: [lib] with crate-type = [\"cdylib\"] expected")
	}
	module, err := os.ReadFile(made)
	if err != nil {
		return err
	}
	return os.WriteFile(b.module, module, 0o644)
}

// inputsOfCrate reads the rule that Cargo leaves beside the module. It has the files of all local crates,
// and the lock file stands for those that were downloaded.
func inputsOfCrate(_ context.Context, c *compilation) (paths []string, err error) {
	made := madeByCargo(c.said)
	rule, err := os.ReadFile(strings.TrimSuffix(made, ".wasm") + ".d")
	generated := filepath.Join(made, "..", "..", "..") + string(filepath.Separator) // above the profile and the target
	for _, path := range prerequisites(rule) {
		if !strings.HasPrefix(path, generated) {
			paths = append(paths, path)
		}
	}
	for line := range bytes.Lines(c.said) {
		var crate struct {
			ID       string `json:"package_id"`
			Manifest string `json:"manifest_path"`
		}
		if json.Unmarshal(line, &crate) == nil && crate.Manifest != "" && strings.Contains(crate.ID, "path+file:") {
			paths = append(paths, crate.Manifest)
		}
	}
	if lock := above(c.dir, cargoLock); lock != "" { // it lies in the root of a workspace
		paths = append(paths, lock, filepath.Join(filepath.Dir(lock), cargoFile))
	}
	return paths, err
}

// showChangesToCargo gives the present time to each source that has changed since the last build, but looks older, as after
// cp -p or a backup. Cargo goes by these times, and would hand out its former module.
func (b *pluginBuild) showChangesToCargo() {
	module, _ := os.ReadFile(b.module) // there may be none yet
	built, err := os.Stat(b.module)
	s := sourcesIn(module, b.dir)
	if err != nil || s == nil {
		return
	}
	for _, name := range s.changed() {
		if info, err := os.Stat(s.path(name)); err == nil && !info.ModTime().After(built.ModTime()) {
			_ = os.Chtimes(s.path(name), time.Time{}, time.Now()) // a file that is read-only stays as it is
		}
	}
}

// rustcOf returns the compiler that belongs to a Cargo. Cargo itself would take the first on the
// PATH, which may be of another installation.
func rustcOf(cargo string) string {
	beside, _ := exec.LookPath(filepath.Join(filepath.Dir(cargo), "rustc"))
	return cmp.Or(os.Getenv("RUSTC"), beside, "rustc")
}
