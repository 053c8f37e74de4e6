package main

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/internal/cli/term"
	"github.com/edgecache/edgecache/internal/config"
	"github.com/edgecache/edgecache/internal/node"
)

// configFlags adds the flags that name the configuration to a command.
func configFlags(c *cobra.Command, s *config.Source) {
	c.Flags().StringVar(&s.File, "config", "", "configuration file (default: none, serve ./services.yaml)")
	c.Flags().StringArrayVar(&s.Sets, "set", nil, "key=value, over environment and file; repeatable")
	c.Flags().StringVar(&s.Origin, "origin", "", "base URL of an HTTP API to mirror, as the registry origin")
	c.Flags().StringVar(&s.Listen, "listen", config.OriginListen, "address of the mirror of --origin")
	c.Flags().StringVar(&s.TTL, "ttl", "", "how long the responses of --origin are fresh, like 10m (default: as the origin says)")
	c.PreRunE = func(cmd *cobra.Command, _ []string) error {
		switch {
		case s.Origin != "":
		case cmd.Flags().Changed("origin"):
			return term.Usage(cmd, errors.New("--origin is empty; a base URL expected, like https://api.example"))
		case cmd.Flags().Changed("listen"):
			return term.Usage(cmd, errors.New("--listen needs --origin; for the data port, give --set http.listen="+s.Listen))
		case cmd.Flags().Changed("ttl"):
			return term.Usage(cmd, errors.New("--ttl needs --origin; for other registries, give --set cache.ttl="+s.TTL))
		}
		return nil
	}
}

func checkCommand(g *globals) *cobra.Command {
	var source config.Source
	c := &cobra.Command{
		Use:        "check",
		SuggestFor: []string{"validate", "verify", "lint", "test"},
		Short:      "Validate the configuration and print it as it takes effect, secrets masked",
		Example:    "  edgecache check --config edgecache.yaml",
		Args:       term.Args(noArguments),
		RunE: func(*cobra.Command, []string) error {
			source.Environ = os.Environ()
			return check(g, source)
		},
	}
	configFlags(c, &source)
	return c
}

func check(g *globals, source config.Source) error {
	cfg, warnings, err := source.Load()
	if file := source.Overlooked(); file != "" {
		warnings = append(warnings, "this checks the defaults, and not "+file+"; to check that file, give --config "+file)
	}
	for _, w := range warnings {
		fmt.Fprintln(g.stderr, "warning:", w)
	}
	if err != nil {
		return err
	}
	for _, w := range append(cfg.UnwritableDirs(), cfg.Unchecked()...) {
		fmt.Fprintln(g.stderr, "warning:", w)
	}
	for _, note := range append(cfg.SaferValues(), cfg.MissingWriter()...) {
		fmt.Fprintln(g.stderr, "note:", note)
	}
	if err := node.Check(cfg, g.nodeOptions(source)); err != nil {
		return err
	}
	for _, w := range node.UnreadableFiles(cfg) {
		fmt.Fprintln(g.stderr, "warning:", w)
	}
	text, err := cfg.Effective()
	if err != nil {
		return err
	}
	_, err = fmt.Fprint(g.stdout, text)
	return err
}
