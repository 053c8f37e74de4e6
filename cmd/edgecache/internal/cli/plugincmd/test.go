package plugincmd

import (
	"fmt"
	"io"
	"log/slog"
	"strings"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A pluginTest has the flags of `plugin test`.
type pluginTest struct {
	std     streams
	files   pluginFiles
	verbose bool
	large   int
	strict  bool // --large is given, so a failure with that size fails the test
}

func newPluginTest(std streams) *pluginTest {
	return &pluginTest{std: std, files: pluginFiles{compiled: userCode(std)}, large: 5000}
}

func pluginTestCommand(std streams) *cobra.Command {
	t, watching := newPluginTest(std), false
	c := &cobra.Command{
		Use:   "test [MODULE.wasm]",
		Short: "Run a plugin's fixtures, also with a large service",
		Long:  "Run a plugin's fixtures, also with a large service. " + defaultModule + builtFirst + orBuiltin,
		Example: "  edgecache plugin test mine\n" +
			"  edgecache plugin test --watch mine\n" +
			"  edgecache plugin test builtin:tenant --fixtures my-cases.yaml",
		Args: term.Args(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if t.large < 0 || t.large > registry.MaxInstances {
				return term.Usage(cmd, fmt.Errorf("--large %d: 0 to %d expected", t.large, registry.MaxInstances))
			}
			t.strict = cmd.Flags().Changed("large")
			if watching {
				return t.watch(cmd, pluginBuild{dir: hereOr(args)})
			}
			path, err := upToDate(cmd.Context(), std.err, hereOr(args))
			if err != nil {
				return err
			}
			run, err := t.run(std.out, path)
			if err == nil {
				fmt.Fprintf(std.out, "%s; next: edgecache plugin bench %s\n", run.summary, run.module)
			}
			return err
		},
	}
	t.files.flags(c, true)
	t.files.remoteFlags(c)
	c.Flags().BoolVarP(&t.verbose, "verbose", "v", false, "show what the plugin logs and prints")
	c.Flags().BoolVar(&watching, "watch", false, "build and test again after each save, and show how the answers have changed")
	c.Flags().IntVar(&t.large, "large", t.large, "also run each fixture with this many instances, and if given, fail instead of warning; 0: do not")
	return c
}

// A testRun is the result of all fixtures.
type testRun struct {
	module, summary string
	fixtures        []fixtureRun
}

type fixtureRun struct {
	place   string
	results []guest.Result
}

// run tests the plugin at a path. If fixtures fail, it returns their results with the error.
func (t *pluginTest) run(w io.Writer, path string) (testRun, error) {
	defer t.files.compiled.close()
	m, tests, err := t.files.read(path)
	if err != nil {
		return testRun{}, err
	}
	defer m.Keep()()
	run, failed, cases := testRun{module: m.Path}, 0, 0
	for _, test := range tests {
		results, passed := t.runFixture(w, m, test)
		run.fixtures = append(run.fixtures, fixtureRun{test.Place(), results})
		cases += test.Len()
		if !passed {
			failed++
		}
	}
	if failed > 0 {
		return run, fmt.Errorf("%d of %d fixtures failed", failed, len(tests))
	}
	run.summary = term.Plural(len(tests), "fixture") + ", " + term.Plural(cases, "case")
	return run, nil
}

func (t *pluginTest) runFixture(w io.Writer, m *guest.Module, f plugins.Test) (results []guest.Result, passed bool) {
	results = f.Results(m, pluginLogger(t.std, t.verbose))
	defer printNotices(w, results[0].Notices)
	if errs := guest.Wrongs(results); len(errs) > 0 {
		printErrors(w, "FAILED", f.Place(), errs...)
		noteUnseen(w, m, f, true)
		return results, false
	}
	size, err := f.RunLarge(m, t.large, slog.New(slog.DiscardHandler))
	switch {
	case err != nil && t.strict:
		printErrors(w, "FAILED", f.Place()+"  with "+size, err)
		fmt.Fprintf(w, "note    the cases pass as they are written, but a node would fail for a service of this size; if none grows so large, lower --large\n")
		return results, false
	case err != nil:
		printErrors(w, "warning", f.Place()+"  with "+size, err)
		fmt.Fprintf(w, "note    a node would fail for a service of this size; give --large with the size that the plugin must handle\n")
		size = ""
	case size != "":
		size = ", also with " + size
	}
	fmt.Fprintf(w, "ok      %s  %s%s\n", f.Place(), term.Plural(f.Len(), "case"), size)
	if f, ok := f.(*filter.Fixture); ok && f.Note() != "" {
		fmt.Fprintf(w, "note    %s\n", term.Clean(f.Note()))
	}
	noteUnseen(w, m, f, false)
	return results, true
}

func printErrors(w io.Writer, label, what string, errs ...error) {
	fmt.Fprintf(w, "%-7s %s\n", label, what)
	for _, err := range errs {
		for line := range strings.Lines(err.Error()) {
			fmt.Fprintf(w, "        %s\n", term.Clean(strings.TrimSuffix(line, "\n")))
		}
	}
}

// printNotices prints what the plugin's log in a node would say of its output.
func printNotices(w io.Writer, notices []registry.PluginLine) {
	for _, n := range notices {
		if n.Service != "" {
			n.Text += "  (" + n.Service + ")"
		}
		fmt.Fprintf(w, "note    %s\n", term.Clean(n.Text))
	}
}

// noteUnseen tells what a fixture has that its filter does not see.
func noteUnseen(w io.Writer, m *guest.Module, test plugins.Test, failed bool) {
	if f, ok := test.(*filter.Fixture); ok {
		for _, text := range f.Unseen(&m.Manifest.Needs, failed) {
			fmt.Fprintf(w, "note    %s\n", term.Clean(text))
		}
	}
}
