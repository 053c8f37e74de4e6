// Package plugincmd has the commands below `edgecache plugin`, with which authors
// begin, build, test, measure and sign WebAssembly plugins. None needs a node.
package plugincmd

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/internal/term"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
)

// streams are where the commands write.
type streams struct{ out, err io.Writer }

// Command returns the command `plugin` with its subcommands.
func Command(stdout, stderr io.Writer) *cobra.Command {
	std := streams{stdout, stderr}
	cmd := &cobra.Command{
		Use:   "plugin",
		Short: "Begin, build, test, measure, inspect and sign WebAssembly plugins",
		Args:  noPluginCommand,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(pluginNewCommand(std), pluginBuildCommand(std), pluginTestCommand(std), pluginRecordCommand(std), pluginBenchCommand(std), pluginInspectCommand(std),
		pluginSignCommand(std), pluginKeygenCommand(std))
	return cmd
}

func noPluginCommand(_ *cobra.Command, args []string) error {
	if len(args) > 0 {
		return fmt.Errorf("%q: new, build, test, record, bench, inspect, sign or keygen expected", args[0])
	}
	return nil
}

// A pluginFiles says where a plugin's manifest and fixtures are.
type pluginFiles struct {
	manifest string
	fixtures []string // files or directories; nil: the directory tests beside the module, or the one above
}

func (p *pluginFiles) flags(c *cobra.Command, tests bool) {
	c.Flags().StringVar(&p.manifest, "manifest", "", "its manifest (default: beside it, in it, or in the directory above)")
	if tests {
		c.Flags().StringSliceVar(&p.fixtures, "fixtures", nil, "files or directories of fixtures (default: tests/ beside it or in the directory above)")
	}
}

// defaultModule is part of the help of commands that take a module.
const defaultModule = "The module may be a directory with one in it; that is the current one if none is named."

// hereOr returns the argument of a command, or the current directory.
func hereOr(args []string) string {
	if len(args) == 0 {
		return "."
	}
	return args[0]
}

// moduleAt returns path or, if that is a directory, the only module in it.
func moduleAt(path string) (string, error) {
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		return path, nil // the caller will find out what is wrong
	}
	modules, _ := filepath.Glob(filepath.Join(path, "*.wasm")) // if path contains special characters of a pattern, nothing is found
	switch len(modules) {
	case 1:
		return modules[0], nil
	case 0:
		return "", fmt.Errorf("no module in %s: edgecache plugin build %[1]s makes one", path)
	default:
		return "", fmt.Errorf("%d modules in %s, one expected: name it, %s for example", len(modules), path, modules[0])
	}
}

// aboveIt returns the directory above the one in which a file is.
func aboveIt(path string) string { return filepath.Join(filepath.Dir(path), "..") }

// load reads a module.
func (p *pluginFiles) load(path string) (*guest.Module, error) {
	path, err := moduleAt(path)
	if err != nil {
		return nil, err
	}
	return guest.Load(path, p.manifestOf(path), "")
}

// manifestOf returns the manifest's path for [guest.Load]. An example's languages share
// the manifest above them.
func (p *pluginFiles) manifestOf(module string) string {
	if p.manifest != "" {
		return p.manifest
	}
	beside := strings.TrimSuffix(module, ".wasm") + ".yaml"
	above := filepath.Join(aboveIt(module), filepath.Base(beside))
	if _, err := os.Stat(beside); errors.Is(err, os.ErrNotExist) {
		if _, err := os.Stat(above); err == nil {
			return above
		}
	}
	return ""
}

// read reads a module and its fixtures.
func (p *pluginFiles) read(path string) (*guest.Module, []plugins.Test, error) {
	m, err := p.load(path)
	if err != nil {
		return nil, nil, err
	}
	tests, err := p.tests(m)
	return m, tests, err
}

func (p *pluginFiles) tests(m *guest.Module) ([]plugins.Test, error) {
	places := p.fixtures
	if len(places) == 0 {
		for _, dir := range [...]string{filepath.Dir(m.Path), aboveIt(m.Path)} {
			if info, err := os.Stat(filepath.Join(dir, "tests")); err == nil && info.IsDir() {
				places = []string{filepath.Join(dir, "tests")}
				break
			}
		}
	}
	var list []plugins.Test
	for _, place := range places {
		files := []string{place}
		if info, err := os.Stat(place); err == nil && info.IsDir() {
			files, _ = filepath.Glob(filepath.Join(place, "*.yaml")) // the pattern is correct, so there is no error
		}
		for _, file := range files {
			f, err := plugins.ReadTest(m, file)
			if err != nil {
				return nil, err
			}
			list = append(list, f)
		}
	}
	if len(list) == 0 {
		return nil, fmt.Errorf("no fixtures: tests/*.yaml beside %s or in the directory above, or --fixtures, expected", m.Path)
	}
	return list, nil
}

func pluginTestCommand(std streams) *cobra.Command {
	var files pluginFiles
	verbose := false
	c := &cobra.Command{
		Use:   "test [MODULE.wasm]",
		Short: "Run a plugin's fixtures, on both of wazero's engines",
		Long:  "Run a plugin's fixtures, on both of wazero's engines. " + defaultModule,
		Args:  term.Args(cobra.MaximumNArgs(1)),
		RunE: func(_ *cobra.Command, args []string) error {
			m, fixtures, err := files.read(hereOr(args))
			if err != nil {
				return err
			}
			defer m.Keep()()
			return testPlugin(std, m, fixtures, pluginLogger(std, verbose))
		},
	}
	files.flags(c, true)
	c.Flags().BoolVarP(&verbose, "verbose", "v", false, "show what the plugin logs and prints")
	return c
}

func pluginLogger(std streams, verbose bool) *slog.Logger {
	if !verbose {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(slog.NewTextHandler(std.err, &slog.HandlerOptions{Level: slog.LevelDebug}))
}

func testPlugin(std streams, m *guest.Module, fixtures []plugins.Test, log *slog.Logger) error {
	failed, cases := 0, 0
	for _, f := range fixtures {
		errs := f.Run(m, log)
		cases += f.Len()
		if len(errs) == 0 {
			fmt.Fprintf(std.out, "ok      %s  %s\n", f.Place(), term.Plural(f.Len(), "case"))
			if f, ok := f.(*filter.Fixture); ok && f.Note() != "" {
				fmt.Fprintf(std.out, "note    %s\n", term.Clean(f.Note()))
			}
			noteUnseen(std, m, f, false)
			continue
		}
		failed++
		fmt.Fprintf(std.out, "FAILED  %s\n", f.Place())
		for _, text := range faults(errs) {
			for line := range strings.Lines(text) {
				fmt.Fprintf(std.out, "        %s\n", term.Clean(strings.TrimSuffix(line, "\n")))
			}
		}
		noteUnseen(std, m, f, true)
	}
	if failed > 0 {
		return fmt.Errorf("%d of %d fixtures failed", failed, len(fixtures))
	}
	fmt.Fprintf(std.out, "%s, %s, on compiler and interpreter; next: edgecache plugin bench %s\n", term.Plural(len(fixtures), "fixture"), term.Plural(cases, "case"), m.Path)
	return nil
}

// noteUnseen tells what a fixture has that its filter does not see.
func noteUnseen(std streams, m *guest.Module, test plugins.Test, failed bool) {
	if f, ok := test.(*filter.Fixture); ok {
		for _, text := range f.Unseen(&m.Manifest.Needs, failed) {
			fmt.Fprintf(std.out, "note    %s\n", term.Clean(text))
		}
	}
}

// faults returns the texts of errors. If both engines have the same error, it
// appears once.
func faults(errs []error) []string {
	const compiled, interpreted = "compiler: ", "interpreter: "
	var list []string
	seen := map[string]int{}
	for _, err := range errs {
		text := err.Error()
		what, other := strings.CutPrefix(text, interpreted)
		if i, there := seen[what]; other && there {
			list[i] = what
			continue
		}
		seen[strings.TrimPrefix(text, compiled)] = len(list)
		list = append(list, text)
	}
	return list
}

func pluginInspectCommand(std streams) *cobra.Command {
	var files pluginFiles
	c := &cobra.Command{
		Use:   "inspect [MODULE.wasm]",
		Short: "Tell what a plugin is: its hash, imports, exports, manifest and limits",
		Long:  "Tell what a plugin is: its hash, imports, exports, manifest and limits. " + defaultModule,
		Args:  term.Args(cobra.MaximumNArgs(1)),
		RunE: func(_ *cobra.Command, args []string) error {
			m, err := files.load(hereOr(args))
			if err != nil {
				return err
			}
			inspectPlugin(std.out, m)
			return nil
		},
	}
	files.flags(c, false)
	return c
}

func inspectPlugin(w io.Writer, m *guest.Module) {
	n, l := &m.Manifest.Needs, &m.Manifest.Limits
	may := make([]string, len(m.Manifest.May))
	for i, what := range m.Manifest.May {
		may[i] = string(what)
	}
	if m.Manifest.KV {
		may = append(may, "keep values on the node's disk")
	}
	limits := fmt.Sprintf("%d KiB of memory, fuel %d", l.MemoryPages*64, l.Fuel)
	if l.FuelPerInstance > 0 {
		limits += fmt.Sprintf(" and %d for each instance", l.FuelPerInstance)
	}
	for _, line := range [...]struct {
		key    string
		values []string
	}{
		{"plugin", []string{strings.TrimSpace(m.Manifest.Name + " " + m.Manifest.Version)}},
		{"kind", []string{m.Manifest.Kind + ", ABI " + m.Manifest.ABI}},
		{"file", []string{fmt.Sprintf("%s, %d bytes", m.Path, m.Size)}},
		{"sha256", []string{m.SHA256}},
		{"may", may},
		{"needs", slices.Concat(prefixed("header ", n.Headers), prefixed("parameter ", n.Query), n.Attrs, prefixed("metadata ", n.Meta), prefixed("instance ", n.Instance), prefixed("HTTP ", m.Manifest.HTTP))},
		{"limits", []string{limits}},
		{"imports", m.Imports},
		{"exports", m.Exports},
	} {
		text := strings.Join(line.values, ", ")
		if text == "" {
			text = "nothing"
		}
		fmt.Fprintf(w, "%-8s %s\n", line.key, term.Clean(text))
	}
	fmt.Fprintf(w, "next, in the configuration of a node:\n%s", configurationOf(m))
}

// configurationOf returns the lines with which a node's configuration names the
// plugin.
func configurationOf(m *guest.Module) string {
	path, err := filepath.Abs(m.Path)
	if err != nil {
		path = m.Path
	}
	if m.Manifest.Kind == "filter" {
		return fmt.Sprintf("filters:\n  - {name: %s, plugin: %s}\n", m.Manifest.Name, path)
	}
	allow := ""
	if len(m.Manifest.HTTP) > 0 {
		allow = `, allow: ["` + strings.Join(m.Manifest.HTTP, `", "`) + `"]`
		allow = strings.ReplaceAll(allow, `"*"`, `"http://…"`)
	}
	return fmt.Sprintf("registries:\n  - {name: %s, type: wasm, plugin: %s, config: {…}%s}\n", m.Manifest.Name, path, allow)
}

func prefixed(prefix string, list []string) []string {
	out := make([]string, len(list))
	for i, s := range list {
		out[i] = prefix + s
	}
	return out
}
