// Package plugincmd has the commands below `edgecache plugin`, with which authors
// begin, build, test, measure, sign and ship WebAssembly plugins, or copy a built-in one.
// None needs a node.
package plugincmd

import (
	"fmt"
	"io"
	"log/slog"
	"strings"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/internal/cli/term"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
)

// streams are where the commands write.
type streams struct{ out, err io.Writer }

// Command returns the command `plugin` with the subcommands that need no node.
func Command(stdout, stderr io.Writer) *cobra.Command {
	std := streams{stdout, stderr}
	cmd := &cobra.Command{
		Use:   "plugin",
		Short: "List, begin, build, test, measure, inspect, sign and ship WebAssembly plugins",
		Example: "  edgecache plugin list --builtin\n" +
			"  edgecache plugin new mine --from tenant\n" +
			"  edgecache plugin build mine\n" +
			"  edgecache plugin test mine",
		Args: noPluginCommand,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(pluginNewCommand(std), pluginBuildCommand(std), pluginTestCommand(std), pluginRecordCommand(std), pluginBenchCommand(std), pluginInspectCommand(std),
		pluginSignCommand(std), pluginKeygenCommand(std), pluginPushCommand(std), pluginPullCommand(std))
	return cmd
}

func noPluginCommand(_ *cobra.Command, args []string) error {
	if len(args) > 0 {
		return fmt.Errorf("%q: list, logs, failures, new, build, test, record, bench, inspect, push, pull, sign or keygen expected", args[0])
	}
	return nil
}

func pluginTestCommand(std streams) *cobra.Command {
	var files pluginFiles
	verbose := false
	c := &cobra.Command{
		Use:   "test [MODULE.wasm]",
		Short: "Run a plugin's fixtures, on both of wazero's engines",
		Long:  "Run a plugin's fixtures, on both of wazero's engines. " + defaultModule + orBuiltin,
		Example: "  edgecache plugin test mine\n" +
			"  edgecache plugin test builtin:tenant --fixtures my-cases.yaml",
		Args: term.Args(cobra.MaximumNArgs(1)),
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
	files.remoteFlags(c)
	c.Flags().BoolVarP(&verbose, "verbose", "v", false, "show what the plugin logs and prints")
	return c
}

func pluginLogger(std streams, verbose bool) *slog.Logger {
	if !verbose {
		return slog.New(slog.DiscardHandler)
	}
	redact := func(_ []string, a slog.Attr) slog.Attr {
		if a.Value.Kind() == slog.KindString {
			a.Value = slog.StringValue(outbound.Redact(a.Value.String()))
		}
		return a
	}
	return slog.New(slog.NewTextHandler(std.err, &slog.HandlerOptions{Level: slog.LevelDebug, ReplaceAttr: redact}))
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
