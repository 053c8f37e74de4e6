package node

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/http/nacos"
	"github.com/edgecache/edgecache/internal/base/durable"
	"github.com/edgecache/edgecache/internal/model/datacenter"
	"github.com/edgecache/edgecache/node/config"
)

// An importer is what a leaf needs to apply an inherited configuration. It does not use Node.config, because a
// reload holds that for as long as plugins take to compile.
type importer struct {
	file       string // "": the leaf has no disk
	datacenter string
	nacos      nacos.Options
	cold       bool                      // the leaf keeps nothing warm
	uplink     atomic.Pointer[link.Leaf] // the cache is older
	learned    atomic.Bool               // the cache and all ports have an inherited configuration

	mu      sync.Mutex       // protects the fields below, and lets one inherited configuration at a time be applied
	text    []byte           // of the inherited configuration in use
	saved   bool             // the file has it
	memory  cache.Options    // only the sizes count
	running []cache.Registry // those that the cache has, in the order of that inherited configuration
}

// readInherited returns the registries and the inherited configuration that a leaf had before its restart, if any.
func (n *Node) readInherited(cfg *config.Config) ([]cache.Registry, *inheritedConfig) {
	n.importer = &importer{file: cfg.InDataDir("registries.json"), datacenter: cfg.Consul.Datacenter, nacos: cfg.Nacos, memory: cfg.Cache,
		cold: cfg.Parent.Warm == link.WarmNone}
	if n.importer.file == "" {
		return nil, nil
	}
	var h *inheritedConfig
	text, err := os.ReadFile(n.importer.file)
	if err == nil {
		h, err = n.importer.parse(text)
	}
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			n.log.Warn("the registries of the last parent cannot be read, so lookups fail until a parent answers", "err", err)
		}
		return nil, nil
	}
	n.importer.text, n.importer.saved = text, true
	n.importer.learned.Store(true)
	n.importer.running = h.registries()
	return n.importer.running, h
}

// parse returns an inherited configuration that the cache will take.
func (im *importer) parse(text []byte) (*inheritedConfig, error) {
	h := &inheritedConfig{Policy: cache.Defaults().Policy}
	// The disk has some mirrors in lists of their own if the last parent was of 0.5 to 0.8.
	type apart struct {
		Registries []cache.Inherited
		Mirrors    []inheritedMirror
	}
	whole := struct {
		*inheritedConfig
		Handled, Profiled apart
	}{inheritedConfig: h}
	if err := json.Unmarshal(text, &whole); err != nil {
		return nil, err
	}
	h.Registries = slices.Concat(h.Registries, whole.Handled.Registries, whole.Profiled.Registries)
	h.Mirrors = slices.Concat(h.Mirrors, whole.Handled.Mirrors, whole.Profiled.Mirrors)
	for i, in := range h.Registries {
		if im.cold {
			h.Registries[i] = in.Cold()
		}
	}
	o := im.options(h)
	o.Registries = h.registries()
	return h, o.Check()
}

func (im *importer) roundTrip() time.Duration { return im.uplink.Load().RoundTrip() }

func (im *importer) options(h *inheritedConfig) cache.Options {
	o := im.memory
	o.Policy = h.Policy
	return o
}

// inherit applies what the parent has said of its registries, and keeps it for a start without one.
func (n *Node) inherit(text []byte) error {
	if err := n.applyInherited(text); err != nil {
		return err
	}
	n.moveMirrors()
	n.server.FiltersChanged()
	n.importer.learned.Store(true)
	return nil
}

// applyInherited does all of that but for the mirrors, see [Node.moveMirrors].
func (n *Node) applyInherited(text []byte) error {
	im := n.importer
	im.mu.Lock()
	defer im.mu.Unlock()
	text = withFormerNeeds(text, n.inherited.Load())
	same := bytes.Equal(text, im.text)
	h, err := im.parse(text)
	if err != nil {
		return err
	}
	if im.file != "" && !(same && im.saved) { // first, so that no entry on disk is newer than the file
		err := durable.WriteFile(im.file, text)
		if im.saved = err == nil; err != nil {
			n.log.Warn("the parent's registries will not survive a restart", "err", errors.Join(err, os.Remove(im.file)))
		}
	}
	if same {
		return nil
	}
	reshaped := h.reshapedSince(n.inherited.Load())
	if err := n.useInheritedLocked(h); err != nil {
		return err
	}
	if im.text = text; len(reshaped) > 0 {
		n.follower.Reshaped(reshaped)
	}
	n.log.Info("registries learned from the parent", "registries", len(h.Registries))
	return nil
}

// reshapedSince returns the names that stood for other registries in old, which may be nil.
func (h *inheritedConfig) reshapedSince(old *inheritedConfig) (names []string) {
	if old == nil {
		return nil
	}
	for _, in := range h.Registries {
		other := func(was cache.Inherited) bool { return was.Name == in.Name && was.Shape != in.Shape }
		if len(in.Of) == 0 && slices.ContainsFunc(old.Registries, other) {
			names = append(names, in.Name)
		}
	}
	return names
}

// useInheritedLocked gives the cache the registries of h, and keeps those that have not changed.
func (n *Node) useInheritedLocked(h *inheritedConfig) error {
	regs := h.registries()
	if old := n.inherited.Load(); old != nil {
		for i, in := range h.Registries {
			if at := slices.IndexFunc(old.Registries, func(was cache.Inherited) bool { return reflect.DeepEqual(was, in) }); at >= 0 && old.loginsOf(in.Name) == h.loginsOf(in.Name) {
				regs[i] = n.importer.running[at]
				regs[i].KeepSource = true
			}
		}
	}
	if err := n.useRegistries(regs, n.importer.options(h), h); err != nil {
		return err
	}
	n.importer.running = regs
	n.freezes.Refresh()
	return nil
}

// serveInherited gives the faces of a leaf the datacenters and the namespaces of its parent. h may be nil.
func (n *Node) serveInherited(h *inheritedConfig) {
	if h == nil {
		h = &inheritedConfig{Consuls: []datacenter.Registry{{Name: hiddenConsul.Name}}} // the parent may have any datacenter, and any key
	}
	n.datacenters.inherit(h, n.importer.datacenter)
	if n.nacos != nil {
		n.nacos.Move(h.places(n.importer.nacos))
	}
}

// reloadCache applies the node's own registries, its section `cache`, and what its leaves need for those registries.
func (n *Node) reloadCache(cfg *config.Config, opened sources) error {
	if err := n.reloadRegistries(cfg, opened); err != nil {
		return err
	}
	n.needs.waived.Store(&cfg.Leaves.OptionalFilters)
	return nil
}

// reloadRegistries applies the registries and the section `cache`. Of these, a leaf has only the sizes.
func (n *Node) reloadRegistries(cfg *config.Config, opened sources) error {
	im, o := n.importer, cfg.Cache
	if im == nil {
		return n.useSources(cfg, opened)
	}
	im.mu.Lock()
	defer im.mu.Unlock()
	same := o.Memory == im.memory.Memory && o.NegativeShare == im.memory.NegativeShare
	im.memory = o
	n.setSources(opened)
	if h := n.inherited.Load(); h != nil && !same {
		return n.useInheritedLocked(h)
	}
	return nil
}
