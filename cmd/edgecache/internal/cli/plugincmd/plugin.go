// Package plugincmd has the commands below `edgecache plugin`, with which authors
// begin, build, test, measure, sign and ship WebAssembly plugins, or copy a built-in one.
// None needs a node.
package plugincmd

import (
	"fmt"
	"io"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/internal/model/releases"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// streams are where the commands write.
type streams struct{ out, err io.Writer }

// Command returns the command `plugin` with the subcommands that need no node. version is
// that of the program.
func Command(stdout, stderr io.Writer, version string) *cobra.Command {
	if !releases.IsOrdered(version) { // whoever builds the program may call it anything
		version = releases.OfBuild(nil)
	}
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
	cmd.AddCommand(pluginNewCommand(std, version), pluginUpdateCommand(std, version), pluginBuildCommand(std, version),
		pluginTestCommand(std), pluginRecordCommand(std), pluginBenchCommand(std), pluginInspectCommand(std),
		pluginSignCommand(std), pluginKeygenCommand(std), pluginPushCommand(std), pluginPullCommand(std))
	return cmd
}

func noPluginCommand(_ *cobra.Command, args []string) error {
	if len(args) > 0 {
		return fmt.Errorf("%q: list, logs, failures, new, update, build, test, record, bench, inspect, push, pull, sign or keygen expected", args[0])
	}
	return nil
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
