package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/internal/node"
	"github.com/edgecache/edgecache/internal/term"
	"github.com/edgecache/edgecache/registry/consul/consultest"
)

// demoConfig is the configuration of the demo's nodes. Its times are short, so
// that the tour can show that they end.
const demoConfig = `node:  {name: %s, region: eu, data_dir: "%s"}
http:  {listen: "%s"}
admin: {listen: "%s"}
dns:   {listen: "%s"}
gossip: {peer_listen: "127.0.0.1:0", join: [%s]}
cache: {ttl: 2s, negative_ttl: 1s, verify: 50ms, recheck: {min: 250ms, max: 1s}}
log:   {level: error}
registries:
  - {name: consul, type: consul, address: ["%s"], timeout: 1s, retries: 0}
`

type demoOptions struct {
	exit          bool
	listen, admin string
	fixed         struct{ listen, admin bool } // the user has set these, so the demo must not choose other ports
}

func demoCommand(g *globals) *cobra.Command {
	var o demoOptions
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Run three nodes in front of a small made-up registry, and show what they do",
		Long: "Run a cluster of three nodes in front of a small registry that speaks Consul's API, whose services change each second.\n" +
			"A short tour shows what the nodes do; then all stay up until Ctrl-C. Nothing is left behind.",
		Args: term.Args(noArguments),
		RunE: func(cmd *cobra.Command, _ []string) error {
			o.fixed.listen, o.fixed.admin = cmd.Flags().Changed("listen"), cmd.Flags().Changed("admin")
			return runDemo(cmd.Context(), g, o)
		},
	}
	cmd.Flags().BoolVar(&o.exit, "exit", false, "exit after the tour; exit code 1 if a step did not show what it claims")
	cmd.Flags().StringVar(&o.listen, "listen", "127.0.0.1:7400", "where the node answers lookups")
	cmd.Flags().StringVar(&o.admin, "admin", "127.0.0.1:7401", "the node's admin port")
	return cmd
}

// runDemo runs the registry, the nodes and the tour, and closes them at the
// end.
func runDemo(ctx context.Context, g *globals, o demoOptions) (err error) {
	bold := term.IsTerminal(g.unquoted)
	ctx, unread := context.WithCancel(ctx)
	defer unread()
	pipe := make(chan os.Signal, 1) // with this, writing to a closed pipe returns an error, and does not kill the process
	signal.Notify(pipe, syscall.SIGPIPE)
	defer signal.Stop(pipe)
	g.unquoted = &lockedWriter{w: g.unquoted, failed: unread}
	g.stdout = &term.QuotingWriter{W: g.unquoted}
	dir, err := os.MkdirTemp("", "edgecache-demo-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	upstream := consultest.New("127.0.0.1:0")
	fleet := newFleet(upstream)
	if err := upstream.Start(); err != nil {
		return err
	}
	defer upstream.Stop()
	nodes, err := startDemoNodes(g, o, dir, upstream)
	defer func() {
		for _, n := range nodes {
			err = errors.Join(err, n.Close())
		}
	}()
	if err != nil {
		return err
	}

	changes, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { fleet.churn(changes, tourService, invalidatedService) })
	defer running.Wait()
	defer stop()

	t := newTour(g, nodes, upstream, fleet, bold)
	err = t.run(ctx)
	switch {
	case ctx.Err() != nil:
		return nil // the user has pressed Ctrl-C, or nobody reads the output
	case o.exit:
		return err
	case err != nil: // the nodes may still be useful, so go on
		fmt.Fprintln(g.stderr, "edgecache:", err)
	}
	t.farewell()
	<-ctx.Done()
	return nil
}

const anyPort = "127.0.0.1:0"

// demoNodes are the names of the nodes.
var demoNodes = []string{"demo-1", "demo-2", "demo-3"}

// startDemoNodes starts the nodes and prints their configuration. If it returns
// an error, it also returns the nodes that run already.
func startDemoNodes(g *globals, o demoOptions, dir string, upstream *consultest.Server) ([]*node.Node, error) {
	listen, err := freeAddress(g, o.listen, o.fixed.listen)
	if err != nil {
		return nil, err
	}
	admin, err := freeAddress(g, o.admin, o.fixed.admin)
	if err != nil {
		return nil, err
	}
	resolver := anyPort // who chooses a port for lookups does not expect the demo on another well-known one
	if !o.fixed.listen {
		if resolver, err = freeAddress(g, "127.0.0.1:7453", false); err != nil {
			return nil, err
		}
	}
	var nodes []*node.Node
	var join, shown string
	for _, name := range demoNodes {
		text := fmt.Sprintf(demoConfig, name, filepath.Join(dir, name), listen, admin, resolver, join, upstream.URL())
		n, err := startDemoNode(g, filepath.Join(dir, name+".yaml"), text)
		if err != nil {
			return nodes, err
		}
		nodes = append(nodes, n)
		if join == "" {
			shown, join = text, fmt.Sprintf("%q", n.Addrs().Peer)
		}
		listen, admin, resolver = anyPort, anyPort, anyPort
	}
	fmt.Fprintf(g.stdout, "A registry with %s, which speaks Consul's API: %s\n", term.Plural(len(fleetServices), "service"), upstream.URL())
	fmt.Fprintf(g.stdout, "Three nodes in front of it, each with ports and a directory of its own; the others join the first,\nwhich is run by this configuration (short windows, for the tour):\n\n%s\n", indent(shown))
	return nodes, nil
}

// startDemoNode writes a configuration to a file and runs a node with it, like
// the command serve.
func startDemoNode(g *globals, path, text string) (*node.Node, error) {
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		return nil, err
	}
	source := node.Source{File: path}
	cfg, _, err := source.Load()
	if err != nil {
		return nil, err
	}
	n, err := node.New(cfg, g.nodeOptions(source))
	if err != nil {
		return nil, err
	}
	if err := n.Open(); err != nil {
		err = fmt.Errorf("%w (here by --listen or --admin)", err)
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// freeAddress returns the address if its port is free, or if fixed is set.
// Otherwise it returns another address of this machine, with a free port.
func freeAddress(g *globals, address string, fixed bool) (string, error) {
	if fixed {
		return address, nil
	}
	l, err := net.Listen("tcp", address)
	if err == nil {
		return address, l.Close()
	}
	l, other := net.Listen("tcp", anyPort)
	if other != nil {
		return "", err
	}
	free := l.Addr().String()
	fmt.Fprintf(g.stdout, "%s is taken: the demo uses %s\n", address, free)
	return free, l.Close()
}

const indentation = "  "

// indent moves each line of text to the right.
func indent(text string) string {
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	for i := range lines {
		lines[i] = strings.TrimRight(indentation+lines[i], " ")
	}
	return strings.Join(lines, "\n") + "\n"
}
