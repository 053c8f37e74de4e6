package plugins

import (
	"github.com/edgecache/edgecache/internal/model/loss"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// Questions is [filter.Chain.Questions]. It waits for a change that is under way.
func (h *Host) Questions(name string, held guest.Held, withRequests bool) []loss.Answer {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.filters.Questions(name, held, withRequests)
}

// Replay is [filter.Chain.Replay]. It waits likewise.
func (h *Host) Replay(name string, questions []loss.Answer, records []*registry.Record, visit func(i int, got *registry.Record, failure string)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.filters.Replay(name, questions, records, visit)
}
