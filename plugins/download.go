package plugins

import (
	"fmt"

	"github.com/edgecache/edgecache/internal/plugin/artifact"
	"github.com/edgecache/edgecache/plugins/adapter"
)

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
