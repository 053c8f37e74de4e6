package deploycmd

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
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
		Use:   "logs NAME",
		Short: "Show a plugin's last lines, requests and failures, and what the node leaves out of its output",
		Long: "Show a plugin's last lines, requests and failures, and what the node leaves out of its output.\n" +
			"It shows up to 1000 lines of each member, whatever the log level, and needs the scope admin.",
		Example: "  edgecache plugin logs shop -f",
		Args:    term.Args(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			return g.Ask(func(c *client.Client) error {
				r := logReader{Globals: g, client: c, plugin: args[0], nodes: map[string]*nodeLog{}}
				return r.print(cmd.Context(), follow)
			})
		},
	}
	c.Flags().BoolVarP(&follow, "follow", "f", false, "go on, and show new lines as they come")
	return c
}

// A logReader merges the logs that a plugin has on all members.
type logReader struct {
	*cli.Globals
	client *client.Client
	plugin string
	nodes  map[string]*nodeLog // by name; "": the node that is asked
	width  int                 // of the column of nodes; 0: there is only one
}

// A nodeLog says how far the log of one node has been read.
type nodeLog struct {
	registry.PluginLog        // the last answer
	err                error  // in place of that
	failing            bool   // the user has been told so
	module             string // of the last line that was printed
}

type nodeLine struct {
	registry.PluginLine
	Node string `json:"node,omitempty"`
	of   *nodeLog
}

func (r *logReader) print(ctx context.Context, follow bool) error {
	for {
		lines, err := r.read(ctx)
		switch {
		case follow && ctx.Err() != nil:
			return nil
		case err != nil:
			return err
		case len(lines) == 0 && !follow:
			fmt.Fprintln(r.Stderr, "the plugin's log is empty")
		}
		for _, line := range lines {
			if err := r.printLine(line); err != nil {
				return err
			}
		}
		if !follow || retry.Sleep(ctx, followEvery) != nil {
			return nil
		}
	}
}

// read returns the new lines of all nodes, by time. Only the node that is asked must answer.
func (r *logReader) read(ctx context.Context) (lines []nodeLine, _ error) {
	own := r.node("")
	if r.ask(ctx, "", own); own.err != nil {
		return nil, own.err
	}
	all := []*nodeLog{own}
	var asking sync.WaitGroup
	for _, name := range own.Peers {
		peer := r.node(name)
		all, r.width = append(all, peer), max(r.width, len(name), len(own.Node))
		asking.Go(func() { r.ask(ctx, name, peer) })
	}
	asking.Wait()
	for _, n := range all {
		if n.err != nil && !n.failing && ctx.Err() == nil {
			fmt.Fprintf(r.Stderr, "a log is missing: %s\n", term.Clean(n.err.Error()))
		}
		if n.failing = n.err != nil; n.failing {
			continue
		}
		if n.Lost > 0 {
			fmt.Fprintf(r.Stderr, "%s came before these, and the node no longer has them\n", term.Plural(int(n.Lost), "line"))
		}
		for _, line := range n.Lines {
			lines = append(lines, nodeLine{line, n.Node, n})
		}
	}
	slices.SortStableFunc(lines, func(a, b nodeLine) int { return a.At.Compare(b.At) })
	return lines, nil
}

func (r *logReader) node(name string) *nodeLog {
	if r.nodes[name] == nil {
		r.nodes[name] = &nodeLog{}
	}
	return r.nodes[name]
}

func (r *logReader) ask(ctx context.Context, member string, n *nodeLog) {
	log, err := r.client.MemberPluginLog(ctx, r.plugin, member, n.Last)
	if n.err = err; err == nil {
		n.PluginLog = log
	}
}

// printLine prints a line, and its module if the node's line before was of another one.
func (r *logReader) printLine(l nodeLine) error {
	if r.Output == "json" {
		return json.NewEncoder(r.Stdout).Encode(l)
	}
	head, text := l.At.Local().Format("15:04:05.000"), l.Text
	if r.width > 0 {
		head += fmt.Sprintf("  %-*s", r.width, term.Clean(l.Node))
	}
	if l.of.module != "" && l.SHA256 != l.of.module {
		fmt.Fprintf(r.Stdout, "%s  %-7s  sha256 %.12s\n", head, "module", term.Clean(l.SHA256))
	}
	if l.of.module = l.SHA256; l.Outcome != "" {
		text += fmt.Sprintf("  %s  %s", l.Outcome, term.Milliseconds(l.TookMS))
	}
	if l.Service != "" {
		text += "  (" + l.Service + ")"
	}
	_, err := fmt.Fprintf(r.Stdout, "%s  %-7s  %s\n", head, term.Clean(l.Kind), term.Clean(text))
	return err
}
