package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/pflag"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/term"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/config"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/node"
)

// configFlags adds the flags that name the configuration to a command.
func configFlags(c *cobra.Command, s *config.Source) {
	c.Flags().StringVar(&s.File, "config", "", "configuration file (default: none, serve ./services.yaml)")
	c.Flags().StringArrayVar(&s.Sets, "set", nil, "key=value, over environment and file; repeatable")
	o, ofOrigin := &s.Origin, pflag.NewFlagSet("", pflag.ContinueOnError)
	c.Flags().StringVar(&o.Address, "origin", "", "base URL of an HTTP API to mirror, as the registry origin")
	ofOrigin.StringVar(&o.Profile, "profile", "", "settings for a kind of origin: "+strings.Join(config.Profiles(), ", "))
	ofOrigin.StringVar(&o.Listen, "listen", config.OriginListen, "address of the mirror of --origin")
	ofOrigin.StringVar(&o.TTL, "ttl", "", "how long the responses of --origin are fresh, like 10m (default: as the origin says)")
	ofOrigin.StringArrayVar(&o.Hosts, "hosts", nil, "base URL of a further host that has the origin's files or tokens; repeatable")
	ofOrigin.StringVar(&o.Credentials, "credentials", "", "private keeps copies for each client's own login (default: as the profile says, or pass)")
	ofOrigin.StringVar(&o.TokenFile, "origin-token-file", "", "file with the bearer token with which the node logs in to the origin, or '${env.NAME}'")
	ofOrigin.StringArrayVar(&o.Headers, "header", nil, "header for the origin, like 'X-Api-Key: ${env.API_KEY}'; repeatable")
	ofOrigin.StringVar(&o.ClientTokenFile, "client-token-file", "", "file with a token that clients need to read through the mirror, or '${env.NAME}'")
	c.Flags().AddFlagSet(ofOrigin)
	_ = c.RegisterFlagCompletionFunc("profile", cobra.FixedCompletions(config.Profiles(), cobra.ShellCompDirectiveNoFileComp)) // the flag exists
	c.PreRunE = func(cmd *cobra.Command, _ []string) (err error) {
		if cmd.Flags().Changed("origin") && o.Address == "" {
			return term.Usage(cmd, errors.New("--origin is empty; a base URL expected, like https://api.example"))
		}
		instead := map[string]string{"listen": "for the data port, give --set http.listen=" + o.Listen, "ttl": "for other registries, give --set cache.ttl=" + o.TTL}
		ofOrigin.VisitAll(func(f *pflag.Flag) {
			switch {
			case !f.Changed:
			case o.Address == "":
				err = term.Usage(cmd, fmt.Errorf("--%s needs --origin; %s", f.Name, cmp.Or(instead[f.Name], "in a configuration file, a mirror has keys for that")))
			case f.Value.String() == "" && f.Name != "listen" && f.Name != "ttl": // an unset variable must not leave a mirror open
				err = term.Usage(cmd, fmt.Errorf("--%s is empty; a value expected", f.Name))
			}
		})
		return err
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
