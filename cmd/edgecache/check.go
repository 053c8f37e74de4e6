package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/node"
	"github.com/edgecache/edgecache/node/config"
)

func checkCommand(g *cli.Globals) *cobra.Command {
	var source config.Source
	c := &cobra.Command{
		Use:        "check",
		SuggestFor: []string{"validate", "verify", "lint", "test"},
		Short:      "Validate the configuration and print it as it takes effect, secrets masked",
		Example:    "  edgecache check --config edgecache.yaml",
		Args:       term.Args(cli.NoArguments),
		RunE: func(*cobra.Command, []string) error {
			source.Environ = os.Environ()
			return check(g, source)
		},
	}
	cli.ConfigFlags(c, &source)
	return c
}

func check(g *cli.Globals, source config.Source) error {
	cfg, warnings, err := source.Load()
	if file := source.Overlooked(); file != "" {
		warnings = append(warnings, "this checks the defaults, and not "+file+"; to check that file, give --config "+file)
	}
	for _, w := range warnings {
		fmt.Fprintln(g.Stderr, "warning:", w)
	}
	if err != nil {
		return err
	}
	for _, w := range append(cfg.UnwritableDirs(), cfg.Unchecked()...) {
		fmt.Fprintln(g.Stderr, "warning:", w)
	}
	for _, note := range cfg.MissingWriter() {
		fmt.Fprintln(g.Stderr, "note:", note)
	}
	if err := node.Check(cfg, g.TrialOptions(source)); err != nil {
		return err
	}
	for _, w := range node.UnreadableFiles(cfg) {
		fmt.Fprintln(g.Stderr, "warning:", w)
	}
	text, err := cfg.Effective()
	if err != nil {
		return err
	}
	_, err = fmt.Fprint(g.Stdout, text)
	return err
}
