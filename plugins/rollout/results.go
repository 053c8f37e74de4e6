package rollout

import "github.com/edgecache/edgecache/registry"

// A Result is the final state of a rollout of a plugin, or of [registry.ConfigRollout].
type Result struct{ Plugin, State string }

var countedStates = []string{registry.RolloutDone, registry.RolloutRefused, registry.RolloutUndone}

// Results returns how many rollouts this node has taken part in. Each member counts them, because
// a coordinator that stops takes its counts along. Those that have not happened are there
// with 0, so that Prometheus sees the first one as a rise.
func (m *Member) Results() map[Result]uint64 {
	names := []string{registry.ConfigRollout}
	for _, p := range m.host.Plugins() {
		if p.Managed {
			names = append(names, p.Name)
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	all := map[Result]uint64{}
	for _, name := range names {
		for _, state := range countedStates {
			all[Result{name, state}] = m.results[Result{name, state}]
		}
	}
	return all
}
