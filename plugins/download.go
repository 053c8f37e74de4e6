package plugins

import (
	"context"
	"fmt"

	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/artifact"
	"github.com/edgecache/edgecache/plugins/guest"
)

// EndStart is called once, when all plugins of a node's start run. From then on, downloads are
// repeated whatever the options say. It returns the sources that could not be downloaded, and
// whose plugins run their last modules.
func (h *Host) EndStart() []guest.Source { return h.cache.EndStart() }

// Download makes one attempt to get a remote source, which a reload then finds on the disk.
func (h *Host) Download(ctx context.Context, s guest.Source) error { return h.cache.Download(ctx, s) }

// download gets the modules of adapters from their servers before a trial. The trial
// passes over a module that does not load. If a second download then worked, the module
// would take over untried.
func (h *Host) download(adapters []adapter.Options) error {
	for _, o := range adapters {
		if !artifact.IsRemote(o.Plugin) {
			continue
		}
		if _, err := h.cache.Load(o.Plugin, o.Manifest, o.SHA256); err != nil {
			h.adapters.Refuse(o.Name, err)
			return fmt.Errorf("registry %s: %w", o.Name, err)
		}
	}
	return nil
}
