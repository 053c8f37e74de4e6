package cli

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/edgecache/edgecache/internal/base/term"
	"github.com/edgecache/edgecache/node"
	"github.com/edgecache/edgecache/node/config"
)

// ConfigFlags adds the flags that name the configuration to a command.
func ConfigFlags(c *cobra.Command, s *config.Source) {
	c.Flags().StringVar(&s.File, "config", "", "configuration file (default: none, serve ./services.yaml)")
	c.Flags().StringArrayVar(&s.Sets, "set", nil, "key=value, over environment and file; repeatable")
	o, ofOrigin := &s.Origin, pflag.NewFlagSet("", pflag.ContinueOnError)
	c.Flags().StringVar(&o.Address, "origin", "", "base URL or host:port of an HTTP API or a site to mirror, or service://NAME; the mirror is the registry origin")
	ofOrigin.StringVar(&o.Profile, "profile", "", "settings for a kind of origin: "+strings.Join(config.Profiles(), ", "))
	ofOrigin.StringVar(&o.Listen, "listen", "", "address of the mirror of --origin (default: "+config.OriginListen+", or :443 with --domain)")
	ofOrigin.StringArrayVar(&o.Domains, "domain", nil, "name to serve with HTTPS, with a certificate from Let's Encrypt, whose terms you accept; repeatable")
	ofOrigin.StringVar(&o.TTL, "ttl", "", "how long the responses of --origin are fresh, like 10m (default: as the origin says)")
	ofOrigin.BoolVar(&o.Balance, "balance", false, "spread requests over the URLs in --origin, which commas separate (default: stay with one that answers)")
	ofOrigin.StringArrayVar(&o.Hosts, "hosts", nil, "base URL of a further host that has the origin's files or tokens; repeatable")
	ofOrigin.StringVar(&o.Credentials, "credentials", "", "private caches responses for each client's own login (default: as the profile says, or pass)")
	ofOrigin.StringVar(&o.TokenFile, "origin-token-file", "", "file with the bearer token with which the node logs in to the origin, or '${env.NAME}'")
	ofOrigin.StringArrayVar(&o.Headers, "header", nil, "header for the origin, like 'X-Api-Key: ${env.API_KEY}'; repeatable")
	ofOrigin.StringArrayVar(&o.Handlers, "handler", nil, "script, module or folder of a Cloudflare Worker that answers the mirror's requests; repeatable")
	ofOrigin.StringVar(&o.ClientTokenFile, "client-token-file", "", "file with a token that clients need to read through the mirror, or '${env.NAME}'")
	ofOrigin.StringArrayVar(&o.PurgeFrom, "purge-from", nil, "address or network of an application whose PURGE requests need no token; repeatable")
	ofOrigin.StringSliceVar(&o.TrustedProxies, "trusted-proxy", nil, "address or network of a load balancer that sets X-Forwarded-For itself; repeatable")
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

// NodeOptions returns the options of a node that runs in this program.
func (g *Globals) NodeOptions(source config.Source) node.Options {
	return node.Options{Source: source, Version: g.Version, Log: g.Stderr, Compile: g.Compile}
}
