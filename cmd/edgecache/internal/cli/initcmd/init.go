// Package initcmd has the commands `init` and `token`. Package setup makes their keys, tokens and certificates.
package initcmd

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli/setup"
	"github.com/edgecache/edgecache/internal/base/term"
)

const day = 24 * time.Hour

// initFlags are the flags of `init`.
type initFlags struct {
	plan            setup.Plan
	dir, file, role string
	like            string
	days            uint16
	renew           bool

	filtersNote string // says which filters new leaves have got
}

func Command(g *cli.Globals) *cobra.Command {
	f := &initFlags{}
	c := &cobra.Command{
		Use:   "init HOST…",
		Short: "Write the configuration, key, certificates and tokens of a secure cluster",
		Long: "Write a folder for each host, with its configuration, the cluster key, certificates and tokens.\n" +
			"HOST is the name or IP address by which others reach the machine. The folder " + setup.OperatorFolder + " has the CA's key,\n" +
			"so keep it private, except for " + setup.PrometheusFolder + " in it, which has a token, a scrape job and alerts.\n" +
			"Run init again to add hosts. It asks the members for their tokens and addresses, and overwrites no folder.",
		Example: "  edgecache init edge-1.example.com edge-2.example.com edge-3.example.com --shared registries.yaml\n" +
			"  edgecache init 127.0.0.2 127.0.0.3 127.0.0.4     # try it on this machine\n" +
			"  edgecache init edge-4.example.com                # add a member\n" +
			"  edgecache init --role leaf branches              # one folder for any number of leaves\n" +
			"  edgecache init --role parent site-1.example.com  # a leaf that takes leaves\n" +
			"  edgecache init --renew                           # new certificates for all hosts",
		Args:              term.Args(f.checkUsage),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, hosts []string) error {
			f.plan.Hosts, f.plan.Role, f.plan.Validity = hosts, setup.Role(f.role), time.Duration(f.days)*day
			if f.renew {
				if !cmd.Flags().Changed("dir") {
					f.dir = setup.DirToRenew(f.dir)
				}
				return renew(g, f)
			}
			if err := f.plan.Check(); err != nil {
				return term.Usage(cmd, err)
			}
			return initHosts(g, cmd.Context(), f)
		},
	}
	flags := c.Flags()
	flags.StringVar(&f.dir, "dir", cli.DefaultDir, "directory for the folders")
	flags.StringVar(&f.file, "shared", "", "file with sections for all these nodes, such as registries (default: those of the first members)")
	flags.StringVar(&f.role, "role", string(setup.Member), "member, leaf, or parent: a leaf that takes leaves")
	flags.StringSliceVar(&f.plan.Parents, "parent", nil, "HOST or HOST:PORT that these leaves dial; repeatable (default: the members)")
	flags.StringVar(&f.plan.Site, "site", "", "a parent of the site that is behind --parent, if that is a load balancer")
	flags.StringSliceVar(&f.plan.TrustedProxies, "trusted-proxy", nil, "address or network of a load balancer, or of leaves that send requests to the mirrors; repeatable (default: those of the first members)")
	flags.StringVar(&f.like, "like", "", "take the tokens from this present configuration of a member, and ask no member")
	flags.IntVar(&f.plan.Port, "port", setup.DefaultPort, "data port; a node also uses the next three")
	flags.Uint16Var(&f.days, "days", uint16(setup.DefaultValidity/day), "how long the certificates are valid")
	flags.BoolVar(&f.renew, "renew", false, "only write new certificates, for these hosts or for all")
	return c
}

func (f *initFlags) checkUsage(cmd *cobra.Command, hosts []string) error {
	if f.days == 0 {
		return errors.New("--days 0: at least 1 expected")
	}
	if !f.renew && len(hosts) == 0 {
		return errors.New("a HOST expected for each node, or with --role leaf a name for the folder")
	}
	for _, flag := range []string{"role", "parent", "site", "port", "like", "trusted-proxy"} {
		if f.renew && cmd.Flags().Changed(flag) {
			return fmt.Errorf("--renew keeps the keys and hosts of certificates, so it takes no --%s", flag)
		}
	}
	return nil
}

func initHosts(g *cli.Globals, ctx context.Context, f *initFlags) (err error) {
	f.plan.Tokens = func(c setup.Cluster) (setup.Tokens, error) { return f.presentTokens(ctx, c, g.Version) }
	f.plan.Verify = func(dir string, folders []setup.Folder) ([]string, error) { return checkFolders(g, dir, folders) }
	f.plan.Quote = cli.ForShell
	if f.plan.Shared, err = f.shared(); err != nil {
		return err
	}
	notes, err := f.groupFeeds()
	if err != nil {
		return err
	}
	if err := describeShared(&f.plan); err != nil {
		return err
	}
	r, err := f.plan.Write(f.dir)
	if err != nil {
		return err
	}
	printNextSteps(g.Stdout, f, r)
	for _, warning := range r.Warnings {
		fmt.Fprintln(g.Stderr, "warning:", warning)
	}
	cfg, err := decodeFile(filepath.Join(f.dir, r.Folders[0].Name, setup.ConfigFile))
	if err != nil {
		return err
	}
	for _, note := range append(notes, cfg.MissingWriter()...) {
		fmt.Fprintln(g.Stderr, "note:", note)
	}
	return nil
}

func renew(g *cli.Globals, f *initFlags) error {
	folder, r, err := setup.Renew(f.dir, f.plan.Hosts, f.plan.Validity)
	if err != nil {
		return err
	}
	fmt.Fprintf(g.Stdout, "Wrote %s, valid until %s:\n", term.Plural(len(r.Folders), "certificate"), r.End.Format(time.DateOnly))
	for _, node := range r.Folders {
		fmt.Fprintln(g.Stdout, "  "+filepath.Join(f.dir, folder, node.Name, setup.CertFile))
	}
	fmt.Fprintf(g.Stdout, "\nCopy each over %s on its host, and in the host's folder in %s.\n", setup.CertFile, f.dir)
	if r.NewAuthorities {
		fmt.Fprintf(g.Stdout, "The CA would have ended first, so it is renewed too, with the same keys. Copy the other files in %s likewise,\n"+
			"also those of the leaves and of %s. The order does not matter.\n", filepath.Join(f.dir, folder), setup.OperatorFolder)
	}
	fmt.Fprintln(g.Stdout, "A running node uses it within 10 seconds, without a restart.")
	return nil
}
