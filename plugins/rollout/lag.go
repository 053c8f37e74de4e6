package rollout

import (
	"maps"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/model/fault"
)

// A Lag says that a node must not be ready because of a managed plugin. That is a filter of
// which a newer version is confirmed or may be, or a plugin that has no module at all.
type Lag struct {
	Plugin string
	Reason string
	Failed bool // the node has tried in vain to run a newer version
}

// A standing is what follows from a member's state for its clients and its leaves.
type standing struct {
	lags     []Lag
	heritage *heritage
}

// Lags takes no lock. The caller must not change the list.
func (m *Member) Lags() []Lag { return m.standing.Load().lags }

func (m *Member) lagging(name string) bool {
	return slices.ContainsFunc(m.Lags(), func(l Lag) bool { return l.Plugin == name })
}

// review must be called after each change of what runs or is wanted.
func (m *Member) review() {
	m.reviewing.Lock()
	defer m.reviewing.Unlock()
	plugins := m.host.Plugins()
	m.mu.Lock()
	next := &standing{heritage: m.heritageLocked(plugins)}
	for _, p := range plugins {
		if reason := m.lagLocked(p); reason != "" {
			next.lags = append(next.lags, Lag{p.Name, reason, m.behind[p.Name] != nil})
		}
	}
	m.standing.Store(next)
	m.mu.Unlock()
	m.options.Changed()
}

// lagLocked returns the reason of a plugin's lag, or "" if it has none.
func (m *Member) lagLocked(p Plugin) string {
	tried, inRollout := m.unconfirmed[p.Name]
	switch {
	case p.Module == NoModule:
		return "this node has no module for it yet"
	case !p.Managed || !p.Filter:
		return ""
	case m.unsure || m.rejoins:
		return "this node has not learned yet which version is deployed"
	case p.Module == m.store.module(m.kept[p.Name].Wanted.Version):
		delete(m.turns, p.Name)
		return ""
	case inRollout && p.Module == m.store.module(tried), time.Now().Before(m.turns[p.Name]):
		return ""
	}
	return "this node does not run the deployed version yet"
}

// Faults returns one for each managed plugin that lags, or cannot run the wanted version.
func (m *Member) Faults() (list []fault.Fault) {
	why := map[string]string{}
	for _, l := range m.Lags() {
		why[l.Plugin] = l.Reason
	}
	m.mu.Lock()
	behind := maps.Clone(m.behind)
	m.mu.Unlock()
	for name, s := range behind {
		if _, ok := m.managed(name); ok {
			why[name] = s.String()
		}
	}
	for _, name := range slices.Sorted(maps.Keys(why)) {
		list = append(list, fault.New(fault.PluginLagging, name, "plugin %s: %s", name, why[name]))
	}
	return list
}
