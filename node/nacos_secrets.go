package node

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/durable"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/nacos"
)

const (
	// sharingFile names the registries that have share_secrets, for the next start.
	sharingFile = "share_secrets"

	withdrawTimeout = 10 * time.Second // for the disk
)

// sharingSecrets returns the names of the registries that have share_secrets.
func sharingSecrets(cfg *config.Config) (names []string) {
	for _, r := range cfg.Registries {
		if o, ok := r.Options.(*nacos.Options); ok && o.ShareSecrets {
			names = append(names, r.Name)
		}
	}
	return names
}

// withdrawSecrets invalidates the registries that had share_secrets under the old
// configuration, or before the start. Other entries of an earlier configuration are served
// until the registry answers, but these have what the operator has taken back.
func (n *Node) withdrawSecrets(old, cfg *config.Config) {
	if err := n.invalidateSecrets(old, cfg); err != nil {
		n.log.Warn("a restart may serve secrets after share_secrets is turned off; invalidate the registry with --mode hard then", "err", err)
	}
}

func (n *Node) invalidateSecrets(old, cfg *config.Config) error {
	path, sharing := cfg.InDataDir(sharingFile), sharingSecrets(cfg)
	noted, unread := os.ReadFile(path)
	if errors.Is(unread, fs.ErrNotExist) {
		unread = nil
	}
	shared := append(strings.Fields(string(noted)), sharingSecrets(old)...)
	inv := &registry.Invalidation{Mode: registry.ModeHard, By: "share_secrets is off"}
	for _, r := range cfg.Registries {
		if slices.Contains(shared, r.Name) && !slices.Contains(sharing, r.Name) {
			inv.Selectors = append(inv.Selectors, registry.Selector{Key: registry.Key{Registry: r.Name}})
		}
	}
	if inv.Selectors != nil {
		ctx, cancel := context.WithTimeout(context.Background(), withdrawTimeout)
		defer cancel()
		if err := n.cache.Invalidate(ctx, inv); err != nil {
			return err // the file stays, so that the next start tries again
		}
	}
	if text := strings.Join(sharing, "\n"); path != "" && unread == nil && text != string(noted) {
		return durable.WriteFile(path, []byte(text))
	}
	return unread
}
