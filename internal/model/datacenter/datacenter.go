// Package datacenter decides what the name of a datacenter means to a node, for
// clients of Consul's API and of DNS alike.
package datacenter

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
)

// Default is the name of a node's datacenter if neither its configuration nor a
// Consul names one.
const Default = "dc1"

// names are the names that Consul allows, and some that only edgecache has always
// allowed.
var names = regexp.MustCompile(`^[a-z0-9._-]{1,63}$`)

// Check returns an error if a datacenter cannot have this name.
func Check(name string) error {
	if !names.MatchString(name) {
		return fmt.Errorf("%.80q: 1 to 63 characters of a-z, 0-9, '-' and '_' expected", name)
	}
	return nil
}

// A Registry is a registry that reads from a Consul.
type Registry struct {
	Name       string
	Datacenter string // "": its Consul has not said it yet
}

// A Map has the datacenters that a node answers for. It is immutable, and so are
// the lists that it returns.
type Map struct {
	local    string
	covered  map[string][]string
	consuls  []Registry
	complete bool
}

// everywhere stands for a lookup through all registries.
var everywhere = []string{""}

// New returns the map of a node. Its own datacenter is the configured one or, if
// that is empty, the one of the registry home. In that case [Default] stays
// another name for it, unless a registry is in a datacenter of that name.
func New(configured, home string, registries ...Registry) *Map {
	m := &Map{local: configured, covered: map[string][]string{}, consuls: slices.Clone(registries), complete: true}
	for _, r := range registries {
		if Check(r.Datacenter) != nil {
			m.complete = m.complete && r.Datacenter != ""
			continue
		}
		m.covered[r.Datacenter] = append(m.covered[r.Datacenter], r.Name)
		if r.Name == home {
			m.local = cmp.Or(configured, r.Datacenter)
		}
	}
	m.local = cmp.Or(m.local, Default)
	m.covered[m.local] = everywhere
	if configured == "" && m.covered[Default] == nil {
		m.covered[Default] = everywhere
	}
	return m
}

// Local returns the name of the node's own datacenter.
func (m *Map) Local() string { return m.local }

// Registries returns the registries to ask about a datacenter, in their order, or
// nil if the node does not answer for it. For the node's own datacenter, which ""
// means too, that is the one name "": a lookup through all registries.
func (m *Map) Registries(datacenter string) []string {
	if datacenter == "" {
		return everywhere
	}
	return m.covered[datacenter]
}

// Complete reports whether the datacenter of each registry is known. Until then,
// the node may yet turn out to answer for any name.
func (m *Map) Complete() bool { return m.complete }

// HasConsul reports whether any registry reads from a Consul, which may know of
// more datacenters and machines than the node does.
func (m *Map) HasConsul() bool { return len(m.consuls) > 0 }

// Consuls returns the registries that read from a Consul.
func (m *Map) Consuls() []Registry { return m.consuls }

// IsConsul reports whether this registry reads from a Consul.
func (m *Map) IsConsul(registry string) bool {
	return slices.ContainsFunc(m.consuls, func(r Registry) bool { return r.Name == registry })
}

// Of returns the datacenter of a registry, or "" if that is not known.
func (m *Map) Of(registry string) string {
	if i := slices.IndexFunc(m.consuls, func(r Registry) bool { return r.Name == registry }); i >= 0 {
		return m.consuls[i].Datacenter
	}
	return ""
}

// Names returns the node's own datacenter, and then the others in the order of the
// alphabet.
func (m *Map) Names() []string {
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(m.covered)), func(name string) bool { return m.covered[name][0] == "" })
	return append([]string{m.local}, others...)
}
