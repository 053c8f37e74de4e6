package plugincmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/plugins/artifact"
	"github.com/edgecache/edgecache/plugins/builtin"
	"github.com/edgecache/edgecache/plugins/project"
	"github.com/edgecache/edgecache/plugins/script"
)

// A toolchain builds plugins in one language.
type toolchain struct {
	language string
	source   string   // the suffix of source files
	programs []string // one of these programs is needed
	install  string   // how to install one
	command  func(program string, b *pluginBuild) (args, environ []string)
	able     func(program string) bool // whether the program can build for WebAssembly; nil: all can

	inputs func(context.Context, *compilation) ([]string, error) // the files that a build has read, and those that would change it if they existed
	take   func(b *pluginBuild, said []byte) error               // moves the module to its place, with the help of the program's output; nil: it is there already
}

// A pluginBuild says what to build, and from which files.
type pluginBuild struct {
	dir, source, module string
	kit                 string           // the directory of the plugin kits; "": not found
	project             *project.Project // of a script that is bundled
	stack               int              // bytes, for Rust and C
	sources             *sources         // of the module, once it is written
	note                string           // what the author should know about the toolchain's command
}

// toolchains keep the names of functions, so that a trap can name its place. They keep the folder out of
// the module, so that each checkout builds the same bytes.
var toolchains = []toolchain{
	cargo,
	{"Go", ".go", []string{"go"}, "https://go.dev/dl, 1.24 or later", func(program string, b *pluginBuild) ([]string, []string) {
		return []string{program, "build", "-C", b.dir, "-buildmode=c-shared", "-trimpath", "-buildvcs=false", "-ldflags=-w", "-o", b.module, "."}, []string{"GOOS=wasip1", "GOARCH=wasm"}
	}, nil, inputsOfGo, nil},
	{"Rust", ".rs", []string{"rustc", "/usr/bin/rustc"}, "Debian packages rustc, libstd-rust-dev-wasm32 and lld; or rustup target add " + rustWASI, func(program string, b *pluginBuild) ([]string, []string) {
		args := append([]string{program, "--edition", "2021", "--crate-type", "cdylib", "--target", b.rustTarget(program), "-C", "panic=abort",
			"-C", "lto", "-C", "strip=debuginfo", "-o", b.module, b.source, "-C", "opt-level=" + b.rustLevel()}, b.rustFlags()...)
		if dir, _ := filepath.Split(b.source); dir != "" {
			args = append(args, "--remap-path-prefix", dir+"=")
		}
		if linker := rustLinker(); linker != "" {
			args = append(args, "-C", "linker="+linker)
		}
		return args, nil
	}, hasTarget, inputsOfRust, nil},
	{"C", ".c", []string{"clang", "clang-14"}, "Debian packages clang and lld", func(program string, b *pluginBuild) ([]string, []string) {
		// With -O2 alone, clang runs wasm-opt if it is installed, and that
		// would change the module. The stack lies lowest, as rustc puts it by itself,
		// so that an overflow traps and does not overwrite the static data. If ec_decide were inlined, a trap would name only the kit.
		return []string{program, "--target=wasm32", "-Xclang", "-O2", "-ffreestanding", "-nostdlib", "-mbulk-memory", "-Wall", "-I", filepath.Join(b.kit, "c"),
			"-mllvm", "-force-attribute=ec_decide:noinline", "-fmacro-prefix-map=" + filepath.Dir(b.source) + string(filepath.Separator) + "=",
			"-Wl,--no-entry", "-Wl,--stack-first", fmt.Sprint("-Wl,-z,stack-size=", b.stack), "-Wl,--strip-debug", "-o", b.module, b.source}, nil
	}, nil, inputsOfC, nil},
	{"AssemblyScript", ".ts", []string{asc}, "npm install assemblyscript, in the plugin's folder or --global", func(program string, b *pluginBuild) ([]string, []string) {
		return []string{program, "--baseDir", b.dir, filepath.Base(b.source), "-o", b.module, "-Ospeed", "--debug", "--noAssert", "--runtime", "stub", "--exportStart", "_initialize", "--use", "abort=" + b.abort()}, nil
	}, nil, inputsOfAssemblyScript, nil},
}

// asc is the AssemblyScript compiler. npm installs it in a project.
const asc = "asc"

func pluginBuildCommand(std streams, version string) *cobra.Command {
	var b pluginBuild
	watching := false
	c := &cobra.Command{
		Use:   "build [DIR]",
		Short: "Build the plugin in a directory with its language's toolchain",
		Long: "Build the plugin in a directory, by default the current one. A source file of Rust, C or AssemblyScript, a Cargo project\n" +
			"or a Go package becomes a module, named like the source file (in Go, the one with a manifest).\n" +
			"A Worker's project, or a script with TypeScript or imports, is bundled to NAME.bundle.js.\n" +
			"The module contains its manifest, and hashes of its sources, by which other commands see that it is outdated.",
		Example: "  edgecache plugin build mine\n" +
			"  edgecache plugin build mine -o /tmp/mine.wasm",
		Args: term.Args(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			b.dir = hereOr(args)
			if note := kitNote(b.dir, version); note != "" {
				fmt.Fprintln(std.err, "note:", note)
			}
			if watching {
				return newPluginTest(std).watch(cmd, b)
			}
			return buildPlugin(cmd, std, &b)
		},
	}
	c.Flags().StringVarP(&b.module, "output", "o", "", "the module (default: beside its source)")
	c.Flags().StringVar(&b.kit, "pdk", "", "directory of the plugin kits (default: pdk in a directory above)")
	c.Flags().BoolVar(&watching, "watch", false, "build and test again after each save, as plugin test --watch does")
	return c
}

func buildPlugin(cmd *cobra.Command, std streams, b *pluginBuild) error {
	err := b.run(cmd.Context(), std)
	if errors.Is(err, errNoSource) && len(scriptsIn(b.dir)) > 0 {
		_, err = fmt.Fprintf(std.out, "a script needs no build; next: edgecache plugin test %s\n", b.dir)
		return err
	}
	if err != nil {
		return err
	}
	info, err := os.Stat(b.module)
	if err != nil {
		return err
	}
	return b.conclude(std, int(info.Size()))
}

// conclude fails if no node would load the module, because of its size or of what compiling it takes.
func (b *pluginBuild) conclude(std streams, size int) error {
	if size > artifact.MaxModule {
		return fmt.Errorf("%s has %d bytes, and a node loads at most %d; leave out a large library", b.module, size, artifact.MaxModule)
	}
	module, err := os.ReadFile(b.module)
	if err != nil {
		return err
	}
	if !script.Is(module) {
		cost, err := costOf(std, b.module, module)
		if err != nil {
			return fmt.Errorf("no node would load %s: %w", b.module, err)
		}
		fmt.Fprintln(std.out, "compiling it takes", cost)
	}
	_, err = fmt.Fprintf(std.out, "%s, %d bytes; next: edgecache plugin test %s\n", b.module, size, b.module)
	return err
}

// usualModule returns where the module goes unless a flag says otherwise.
func (b *pluginBuild) usualModule(t *toolchain) string {
	if t.source == cargoFile {
		return b.crate() + ".wasm"
	}
	if t == &bundler {
		return project.BundleOf(b.source)
	}
	return strings.TrimSuffix(b.source, t.source) + ".wasm"
}

// program returns the first of the toolchain's programs that can build for
// WebAssembly. If there is none, it returns one that is installed, whose error
// will say what is missing, or "". Of the programs that npm has installed, only
// asc is run, and only from the plugin's own folder: anybody might have written
// to a folder above it.
func (t *toolchain) program(dir string) string {
	programs, found := t.programs, ""
	if t.programs[0] == asc {
		programs = append([]string{filepath.Join(dir, "node_modules", ".bin", programs[0])}, programs...)
	}
	for _, name := range programs {
		path, err := exec.LookPath(name)
		switch {
		case err != nil:
		case t.able == nil || t.able(path):
			return path
		default:
			found = cmp.Or(found, path)
		}
	}
	return found
}

var kindOfEachRequest = regexp.MustCompile(`(?m)^kind: (filter|handler)`)

// inEachRequest reports whether the plugin is a filter or a handler, by the manifest
// in its directory or the one above.
func (b *pluginBuild) inEachRequest() bool {
	for _, pattern := range [...]string{"*.yaml", filepath.Join("..", "*.yaml")} {
		paths, _ := filepath.Glob(filepath.Join(b.dir, pattern))
		for _, path := range paths {
			if text, err := os.ReadFile(path); err == nil && kindOfEachRequest.Match(text) {
				return true
			}
		}
	}
	return false
}

// abort returns the function in AssemblyScript's kit that reports why a plugin
// aborts, in the form that asc expects. Without a kit it returns "".
func (b *pluginBuild) abort() string {
	if b.kit == "" {
		return ""
	}
	kit, err := filepath.Abs(filepath.Join(b.kit, "as", "edgecache"))
	if err != nil {
		return ""
	}
	here, err := filepath.Abs(b.dir)
	if err != nil {
		return ""
	}
	if kit, err = filepath.Rel(here, kit); err != nil {
		return ""
	}
	return filepath.ToSlash(kit) + "/abort"
}

// notCompiled matches the names of native tests, of the type declarations beside a script,
// and of the hidden files of editors.
var notCompiled = regexp.MustCompile(`[_.]test\.|\.d\.ts$|^\.`)

var errNoSource = errors.New("no source of a plugin: a file .go, .rs, .c or .ts expected")

// find returns the toolchain for the source files in the directory.
func (b *pluginBuild) find() (*toolchain, error) {
	if builtin.Is(b.dir) {
		return nil, fmt.Errorf("%s is built already; edgecache plugin new --from %s makes a copy to change and build", b.dir, strings.TrimPrefix(b.dir, builtin.Prefix))
	}
	entries, err := os.ReadDir(b.dir)
	if err != nil {
		return nil, err
	}
	if found, err := b.findScript(entries); found || err != nil {
		return &bundler, err
	}
	for i := range toolchains {
		t := &toolchains[i]
		var found []string
		for _, e := range entries {
			if strings.HasSuffix(e.Name(), t.source) && !notCompiled.MatchString(e.Name()) {
				found = append(found, filepath.Join(b.dir, e.Name()))
			}
		}
		switch {
		case len(found) == 0:
			continue
		case len(found) > 1 && t.language != "Go":
			return nil, fmt.Errorf("%s has %d files of %s, one expected: %s", b.dir, len(found), t.language, strings.Join(found, ", "))
		}
		b.source = found[max(0, slices.IndexFunc(found, hasManifest))]
		return t, nil
	}
	return nil, fmt.Errorf("%s: %w", b.dir, errNoSource)
}

// hasManifest reports whether a manifest is named after a source file. Of the files of
// a Go package, that one names the module.
func hasManifest(source string) bool {
	_, err := os.Stat(manifestPath(strings.TrimSuffix(source, filepath.Ext(source)) + ".wasm"))
	return err == nil
}

// manifestPath returns where the manifest of a module is, or would be.
func manifestPath(module string) string {
	return cmp.Or((&pluginFiles{}).manifestOf(module), strings.TrimSuffix(module, ".wasm")+".yaml")
}

// above returns the nearest directory with this name, in dir or in the
// directories above it, or "".
func above(dir, name string) string {
	at, err := filepath.Abs(dir)
	if err != nil {
		return ""
	}
	for ; ; at = filepath.Dir(at) {
		if _, err := os.Stat(filepath.Join(at, name)); err == nil {
			return filepath.Join(at, name)
		}
		if at == filepath.Dir(at) {
			return ""
		}
	}
}
