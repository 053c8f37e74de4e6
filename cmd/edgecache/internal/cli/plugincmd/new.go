package plugincmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/pdk"
	"github.com/edgecache/edgecache/plugins/builtin"
)

// A pluginPlan describes the plugin to create.
type pluginPlan struct {
	name, lang, kind string
	dir              string
	version          string          // of this program
	original         *builtin.Plugin // what it is a copy of; nil: it begins as a template
}

// A language has the texts about a language that go into the templates.
type language struct {
	name   string // its usual name
	tests  string // the command that runs its native tests
	builds string // what the build command runs
}

var languages = map[string]language{
	"js":   {name: "JavaScript"},
	"go":   {"Go", "go test ./...", "go build, for wasip1"},
	"rust": {"Rust", "rustc --edition 2021 --test -o unit-tests {{name}}.rs && ./unit-tests", "rustc, for wasm32-wasip1"},
	"c":    {"C", "cc -std=c11 -I pdk/c -o unit-tests {{name}}_test.c && ./unit-tests", "clang, for wasm32"},
	"as": {"AssemblyScript", "asc {{name}}.test.ts -o test.wasm --runtime stub --exportStart _initialize --use abort=pdk/as/edgecache/abort && node pdk/as/test.mjs test.wasm",
		"asc"},
}

// newPluginName matches the names that can also be those of a Go module and a
// Rust file.
var newPluginName = regexp.MustCompile(`^[a-z][a-z0-9-]{0,62}$`)

func pluginNewCommand(std streams, version string) *cobra.Command {
	p := pluginPlan{version: version}
	from := ""
	c := &cobra.Command{
		Use:   "new [NAME]",
		Short: "Begin a plugin: a folder with its source, manifest, tests and kit",
		Long: "Begin a plugin: a folder with its source, manifest, tests and kit.\n" +
			"With --from, the name and the language default to the original's.",
		Example: "  edgecache plugin new mine --lang js\n" +
			"  edgecache plugin new join --kind handler --lang js\n" +
			"  edgecache plugin new shop --kind adapter --lang rust\n" +
			"  edgecache plugin new mine --from tenant",
		Args: term.Args(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			var err error
			if len(args) > 0 {
				p.name = args[0]
			}
			if cmd.Flags().Changed("from") {
				err = p.follow(from, cmd.Flags().Changed)
			}
			if err := cmp.Or(err, p.validate()); err != nil {
				return term.Usage(cmd, err)
			}
			return newPlugin(std, &p)
		},
	}
	c.Flags().StringVar(&p.lang, "lang", "go", "js (JavaScript, which needs no compiler), go, rust, as (AssemblyScript) or c")
	c.Flags().StringVar(&p.kind, "kind", "filter", "filter, handler or adapter")
	c.Flags().StringVar(&from, "from", "", "the built-in plugin to copy; see plugin list --builtin")
	c.Flags().StringVar(&p.dir, "dir", "", "the folder (default: NAME)")
	return c
}

func (p *pluginPlan) validate() error {
	_, known := languages[p.lang]
	switch {
	case p.name == "":
		return errors.New("the plugin's name expected, or --from with that of a built-in plugin")
	case !newPluginName.MatchString(p.name):
		return fmt.Errorf("%q: a letter of a-z, then up to 62 of a-z 0-9 - expected", p.name)
	case !known:
		return fmt.Errorf("--lang %s: js, go, rust, as or c expected", p.lang)
	case article(p.kind) == "":
		return fmt.Errorf("--kind %s: filter, handler or adapter expected", p.kind)
	case p.kind == "handler" && p.lang != "js" && handlerKit[p.lang] == nil:
		return fmt.Errorf("--lang %s: a handler in js, go or rust expected", p.lang)
	}
	return nil
}

func newPlugin(std streams, p *pluginPlan) error {
	lang := languages[p.lang]
	p.dir = cmp.Or(p.dir, p.name)
	if err := os.MkdirAll(filepath.Dir(filepath.Clean(p.dir)), 0o755); err != nil {
		return err
	}
	if err := os.Mkdir(p.dir, 0o755); errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s is there already; another name, or --dir, expected", p.dir)
	} else if err != nil {
		return err
	}
	if err := p.write(); err != nil {
		return errors.Join(err, os.RemoveAll(p.dir)) // leave nothing behind
	}
	fmt.Fprintf(std.out, "%s: %s in %s. Edit %s, then:\n", p.dir, article(p.kind), lang.name, filepath.Join(p.dir, p.source()))
	if p.lang == "js" {
		fmt.Fprintf(std.out, "  edgecache plugin test --watch %s\n  edgecache plugin inspect %[1]s\n", p.dir)
		return nil
	}
	for _, step := range [...]string{"build " + p.dir, "test " + p.module(), "bench " + p.module(), "inspect " + p.module()} {
		fmt.Fprintf(std.out, "  edgecache plugin %s\n", step)
	}
	fmt.Fprintf(std.out, "%s says how it is used.\n", filepath.Join(p.dir, "README.md"))
	return nil
}

func article(kind string) string {
	return map[string]string{"filter": "a filter", "handler": "a handler", "adapter": "an adapter"}[kind]
}

func (p *pluginPlan) source() string {
	return p.name + map[string]string{"js": ".js", "go": ".go", "rust": ".rs", "as": ".ts", "c": ".c"}[p.lang]
}

func (p *pluginPlan) module() string { return filepath.Join(p.dir, p.name+".wasm") }

// write writes all files of the new plugin.
func (p *pluginPlan) write() error {
	if p.lang == "js" {
		return p.writeScript()
	}
	write := p.writeTemplate
	if p.original != nil {
		write = p.writeCopy
	}
	if err := write(); err != nil {
		return err
	}
	if p.lang == "go" {
		if err := p.create("go.mod", "module "+p.name+"\n\ngo 1.24\n"); err != nil {
			return err
		}
	}
	return p.writeKit()
}

// writeKit writes the files of the kit that the plugin needs, with their licence and their mark.
func (p *pluginPlan) writeKit() error {
	files, err := kitOf(p.lang, p.kind, p.name, func(string) bool { return false })
	if err != nil {
		return err
	}
	for name, text := range files {
		if err := p.create(name, string(text)); err != nil {
			return err
		}
	}
	return p.create(markFile, string(markOf(files, p.lang, p.kind, p.version)))
}

// writeScript writes a script, which has its manifest in it, with its test and the types for editors.
func (p *pluginPlan) writeScript() error {
	kind := path.Join("new", p.kind)
	test := path.Join(kind, "first.yaml")
	if p.kind == "adapter" {
		test = path.Join(kind, "js", "first.yaml")
	}
	return errors.Join(p.copy(path.Join(kind, "js", "NAME.js"), p.source()), p.copy(test, "tests/first.yaml"), p.copy("js/jsconfig.json", "jsconfig.json"), p.writeKit())
}

func (p *pluginPlan) writeTemplate() error {
	kind := path.Join("new", p.kind)
	for from, to := range map[string]string{"manifest.yaml": p.name + ".yaml", "first.yaml": "tests/first.yaml", "README.md": "README.md"} {
		if err := p.copy(path.Join(kind, from), to); err != nil {
			return err
		}
	}
	return p.copyTree(path.Join(kind, p.lang))
}

// copyTree copies a directory of templates.
func (p *pluginPlan) copyTree(from string) error {
	return fs.WalkDir(pdk.Files, from, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		return p.copy(name, strings.ReplaceAll(strings.TrimPrefix(name, from+"/"), "NAME", p.name))
	})
}

// handlerKit has the files that a handler needs from each kit.
var handlerKit = map[string][]string{"go": {"handler/*.go"}, "rust": {"handler.rs", "handler/*.rs", "adapter/memory.rs"}}

// filterKit has the files that a filter needs from each kit. An adapter needs
// all files but those for handlers.
var filterKit = map[string][]string{
	"go": {"*.go"}, "rust": {"document.rs", "edgecache.rs", "instance.rs", "testing.rs", "verdict.rs"},
	"as": {"edgecache.ts", "test.mjs", "testing.ts"}, "c": {"edgecache.h", "edgecache_test.h"},
}

// needs reports whether the plugin needs a file of its kit.
func (p *pluginPlan) needs(file string) bool {
	if p.kind == "adapter" {
		return !strings.HasPrefix(file, "handler")
	}
	kit := filterKit
	if p.kind == "handler" {
		kit = handlerKit
	}
	return slices.ContainsFunc(kit[p.lang], func(pattern string) bool {
		match, _ := path.Match(pattern, file)
		return match
	})
}

// kitTest reports whether a file is a test of the kit itself.
func (p *pluginPlan) kitTest(base string) bool {
	return slices.Contains([]string{"edgecache_test.rs", "adapter_test.rs", "stream_test.rs", "kit_test.rs"}, base) || strings.HasSuffix(base, "_test.c") || strings.HasSuffix(base, "_test.go") || strings.HasSuffix(base, ".test.ts")
}

// copy fills in a template.
func (p *pluginPlan) copy(from, to string) error {
	text, err := fs.ReadFile(pdk.Files, from)
	if err != nil {
		return err
	}
	return p.create(strings.TrimSuffix(to, ".tmpl"), p.fill(string(text)))
}

func (p *pluginPlan) fill(template string) string {
	lang := languages[p.lang]
	if p.kind == "handler" && p.lang == "rust" { // it needs the crate http
		lang.tests, lang.builds = "cargo test", "cargo, for wasm32-wasip1"
	}
	return strings.NewReplacer("{{name}}", p.name, "{{language}}", lang.name, "{{build}}", lang.builds,
		"{{native}}", strings.ReplaceAll(lang.tests, "{{name}}", p.name)).Replace(template)
}

// create writes a new file below the plugin's folder.
func (p *pluginPlan) create(name, text string) error {
	to := filepath.Join(p.dir, filepath.FromSlash(name))
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	if _, err := os.Stat(to); err == nil {
		return fmt.Errorf("%q: the plugin has another file %s; another name expected", p.name, name)
	}
	return os.WriteFile(to, []byte(text), 0o644)
}
