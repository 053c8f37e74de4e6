package deploycmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/registry"
)

// followEvery is the time between two questions for new lines.
const followEvery = 250 * time.Millisecond

func LogsCommand(g *cli.Globals) *cobra.Command {
	follow := false
	c := &cobra.Command{
		Use:     "logs NAME",
		Short:   "Show the last lines, requests and failures of a plugin in a node",
		Long:    "Show the last 1000 lines, requests and failures of a plugin in a node, whatever its log level. It needs the scope admin.",
		Example: "  edgecache plugin logs shop -f",
		Args:    term.Args(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			return g.Ask(func(c *client.Client) error { return pluginLogs(g, cmd.Context(), c, args[0], follow) })
		},
	}
	c.Flags().BoolVarP(&follow, "follow", "f", false, "go on, and show new lines as they come")
	return c
}

func pluginLogs(g *cli.Globals, ctx context.Context, c *client.Client, name string, follow bool) error {
	module := ""
	for after := uint64(0); ; {
		log, err := c.PluginLog(ctx, name, after)
		switch {
		case follow && ctx.Err() != nil:
			return nil
		case err != nil:
			return err
		case log.Lost > 0:
			fmt.Fprintf(g.Stderr, "%s came before these, and the node no longer has them\n", term.Plural(int(log.Lost), "line"))
		case len(log.Lines) == 0 && !follow:
			fmt.Fprintln(g.Stderr, "the plugin's log is empty")
		}
		for _, line := range log.Lines {
			if err := printPluginLine(g, line, module); err != nil {
				return err
			}
			module = line.SHA256
		}
		if after = log.Last; !follow || retry.Sleep(ctx, followEvery) != nil {
			return nil
		}
	}
}

// printPluginLine prints a line, and its module if the line before was of another one.
func printPluginLine(g *cli.Globals, l registry.PluginLine, before string) error {
	if g.Output == "json" {
		return json.NewEncoder(g.Stdout).Encode(l)
	}
	at, text := l.At.Local().Format("15:04:05.000"), l.Text
	if before != "" && l.SHA256 != before {
		fmt.Fprintf(g.Stdout, "%s  %-7s  sha256 %.12s\n", at, "module", term.Clean(l.SHA256))
	}
	if l.Outcome != "" {
		text += fmt.Sprintf("  %s  %s", l.Outcome, term.Milliseconds(l.TookMS))
	}
	if l.Service != "" {
		text += "  (" + l.Service + ")"
	}
	_, err := fmt.Fprintf(g.Stdout, "%s  %-7s  %s\n", at, term.Clean(l.Kind), term.Clean(text))
	return err
}

// saveFixture writes the newest failure of a plugin to a new file.
func saveFixture(g *cli.Globals, ctx context.Context, c *client.Client, name, service, path string) error {
	fixture, err := c.PluginFixture(ctx, name, service)
	if err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600) // it has data of clients and registries
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s exists; name another file after --fixture", path)
	}
	if err != nil {
		return err
	}
	_, err = file.WriteString(fixture.YAML)
	if err = errors.Join(err, file.Close()); err != nil {
		return err
	}
	f := fixture.Failure
	if g.Output == "json" {
		return g.PrintJSON(f)
	}
	_, err = fmt.Fprintf(g.Stdout, "%s: %s\nnext: edgecache plugin test MODULE --fixtures %[1]s\n", path,
		term.Clean(fmt.Sprintf("%s for %s: %s", f.Kind, cmp.Or(f.Service, "all services"), f.Error)))
	return err
}
