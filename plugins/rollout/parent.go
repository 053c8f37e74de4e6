package rollout

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
)

// A heritage is what a parent tells its leaves. Nobody changes one that others may see.
type heritage struct {
	// Filters has the sequence 0 for a managed filter that was never deployed.
	Filters map[string]wanted `json:"filters"`
}

// heritageLocked returns nil while the node is not sure of the versions. A leaf has no adapters,
// so its token gets it neither their names nor their modules.
func (m *Member) heritageLocked(plugins []Plugin) *heritage {
	if m.unsure {
		return nil
	}
	h := &heritage{Filters: map[string]wanted{}}
	for name, k := range m.kept {
		if k.Follows && m.followsLocked(name) {
			h.add(name, k.Wanted)
		}
	}
	if m.options.Parent != nil { // Its own rollouts concern only itself.
		return h
	}
	for _, p := range plugins {
		if w := m.kept[p.Name].Wanted; p.Filter && (p.Managed || w.Sequence > 0) {
			h.add(p.Name, w)
		}
	}
	for _, p := range plugins {
		if p.Managed && !p.Filter {
			delete(h.Filters, p.Name)
		}
	}
	return h
}

func (h *heritage) add(name string, w wanted) {
	if w.Earlier = nil; w.Sequence == 0 {
		w = wanted{}
	}
	h.Filters[name] = w
}

func (h *heritage) has(v version) bool {
	return h != nil && v != fileVersion && slices.ContainsFunc(slices.Collect(maps.Values(h.Filters)), func(w wanted) bool { return w.Version == v })
}

// ForLeaves returns the confirmed versions of filters, or nil while the node is not sure of them.
func (m *Member) ForLeaves() []byte {
	h := m.standing.Load().heritage
	if h == nil {
		return nil
	}
	text, _ := json.Marshal(h) // its types cannot fail
	return text
}

// OpenForLeaf opens a file of a version that [Member.ForLeaves] names. A node that does not run
// the version itself fetches it first, once for all its leaves.
func (m *Member) OpenForLeaf(ctx context.Context, file string) (io.ReadCloser, error) {
	hash, name, _ := strings.Cut(file, "/")
	v := version(hash)
	if !m.standing.Load().heritage.has(v) || !slices.Contains(fileNames[:], name) {
		return nil, errors.New("no such file")
	}
	if m.store == "" { // Only a leaf can be a parent without a disk.
		return m.options.Parent.Open(ctx, file)
	}
	if name == fileNames[0] { // Leaves ask for it first.
		if err := m.fetch(ctx, v, self); err != nil {
			return nil, err
		}
	}
	return m.store.open(v, name)
}
