package plugins

import (
	"cmp"
	"errors"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

func (h *Host) stats(name string) *guest.Stats {
	return cmp.Or(h.filters.Stats(name), h.adapters.Stats(name))
}

// Log returns the last lines of a plugin that came after the one with this number. If
// there is no such plugin, it returns [registry.ErrNotFound].
func (h *Host) Log(name string, after uint64) (registry.PluginLog, error) {
	if s := h.stats(name); s != nil {
		return s.Log(after), nil
	}
	return registry.PluginLog{}, registry.ErrNotFound
}

// Fixture returns the newest failure of a plugin as a fixture, for one service or for any
// if that is "". If there is no such plugin, it returns [registry.ErrNotFound].
func (h *Host) Fixture(name, service string) (registry.PluginFixture, error) {
	if web.Find(h.Handlers(), name) != nil {
		return registry.PluginFixture{}, errors.New("a node saves no call of a handler; write the request as a case of a fixture")
	}
	if s := h.stats(name); s != nil {
		return s.Fixture(service)
	}
	return registry.PluginFixture{}, registry.ErrNotFound
}
