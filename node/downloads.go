package node

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/plugins/artifact"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// downloadPauses are between the attempts to download a plugin for a node's start.
var downloadPauses = retry.Backoff{Min: time.Second, Max: 30 * time.Second, Jitter: 0.25}

// startWithRetries is [Node.startDeployed]. It starts again while the server of a plugin may
// come back, for as long as one download may take.
func (n *Node) startWithRetries(cfg *config.Config, kind string, start func(*config.Config) error) error {
	end := time.Now().Add(cfg.Plugins.Download.Time())
	for failures := 1; ; failures++ {
		err := n.startDeployed(cfg, kind, start)
		if n.pause == nil || !errors.Is(err, artifact.ErrUnavailable) || time.Now().After(end) {
			return err
		}
		n.log.Warn("plugins: the start waits for a download", "err", err)
		if n.pause(min(downloadPauses.After(failures), time.Until(end))) != nil {
			return err
		}
	}
}

// followDownloads gets the modules that could not be downloaded at the start, while the last
// copies of their plugins run. Each takes over as after a reload.
func (n *Node) followDownloads(missing []guest.Source) {
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for _, s := range missing {
		running.Go(func() {
			for failures := 1; retry.Sleep(ctx, downloadPauses.After(failures)) == nil && n.hasSource(s); failures++ {
				if n.plugins.Download(ctx, s) != nil {
					continue
				}
				if err := n.reloadPlugin(s.Name, false); errors.Is(err, registry.ErrNotFound) { // The node has started without it.
					n.rollouts.Retry()
				} else if err != nil {
					n.log.Warn("plugins: a module was downloaded, but does not take over", s.Kind, s.Name, "err", err)
				}
				return
			}
		})
	}
	n.onClose(func() { stop(); running.Wait() })
}

// hasSource reports whether the node's configuration still has a source.
func (n *Node) hasSource(s guest.Source) bool {
	n.reloading.Lock()
	defer n.reloading.Unlock()
	return slices.Contains(n.withDeployed(n.config).PluginSources(), s)
}
