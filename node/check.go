package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/gossip"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
)

// Check returns the mistakes in a configuration that only show when a node
// starts. It leaves out the plugins that [config.Config.Unchecked] names.
func Check(cfg *config.Config, o Options) error {
	offline, _, err := cfg.WithoutDownloads()
	if err != nil {
		return err
	}
	n, err := Try(offline, o)
	if err != nil {
		return err
	}
	if err := n.Close(); err != nil || !cfg.Clustered() {
		return err
	}
	return cfg.Gossip.Check()
}

// checkTimeout bounds the reading of a registry's files.
const checkTimeout = 30 * time.Second

// UnreadableFiles returns a warning for each registry of files that cannot read them all. The node
// would start, because somebody may write or mend a file later.
func UnreadableFiles(cfg *config.Config) (warnings []string) {
	if _, err := os.Stat(config.ServicesFile); err != nil && cfg.UsesServicesFile() {
		return nil // the node writes a sample
	}
	ctx, cancel := context.WithTimeout(context.Background(), checkTimeout)
	defer cancel()
	for i := range cfg.Registries {
		if r := &cfg.Registries[i]; r.Type == "file" {
			if err := readAll(ctx, r); err != nil {
				warnings = append(warnings, fmt.Sprintf("%v; lookups that need this fail until it is fixed", err))
			}
		}
	}
	return warnings
}

func readAll(ctx context.Context, r *config.Registry) error {
	a, err := openAdapter(r, parts{log: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	defer a.Close()
	names, err := a.(registry.Lister).List(ctx)
	for i := 0; err == nil && i < len(names); i++ { // a wrong entry fails only its own name
		_, err = a.Lookup(ctx, names[i], nil)
	}
	return err
}

// Try makes a node that the caller closes and never opens. Another one may be
// running with the same data directory and listeners, so this one has no disk and
// no cluster. It logs nothing.
func Try(cfg *config.Config, o Options) (*Node, error) {
	tried := *cfg
	tried.Node.DataDir, tried.Gossip = "", gossip.Defaults()
	if cfg.Node.DataDir != "" {
		tried.Plugins.Download.Borrowed, tried.Plugins.Borrowed = cfg.Downloads(), cfg.PluginDir()
	}
	o.Log = nil
	return New(&tried, o)
}

// OpenAdapter opens another adapter for a registry, which the node itself does
// not use. The caller closes it.
func (n *Node) OpenAdapter(r *config.Registry) (Adapter, error) {
	opened, err := n.openSource(n.config, r)
	return opened.Adapter, err
}

// An uncheckedSource takes the place of an adapter in a node that is never opened, since
// merges and feeds may refer to its registry.
type uncheckedSource struct{}

func (uncheckedSource) Can() registry.Capabilities { return registry.Capabilities{} }

func (uncheckedSource) Identity() string { return "" }

func (uncheckedSource) Close() error { return nil }

func (uncheckedSource) Lookup(context.Context, string, *registry.Record) (*registry.Record, error) {
	return nil, errors.New("its plugin is not downloaded")
}

// ProbeParents asks each address of parent.address whether it would take this leaf. It also
// reports whether the leaf keeps a newer token than the configured one.
func ProbeParents(ctx context.Context, c *config.Config) (probes []link.Probe, newerToken bool, err error) {
	l, err := link.NewLeaf(link.LeafSetup{
		Self: link.Self{Name: c.Node.Name}, Options: c.Parent, File: c.InDataDir(parentFile),
		Tokens: c.InDataDir(successorsFile), Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return nil, false, err
	}
	defer l.Close()
	return l.Probe(ctx), l.KeepsNewerToken(), nil
}
