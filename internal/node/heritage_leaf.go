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

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/base/durable"
	"github.com/edgecache/edgecache/internal/model/datacenter"
	"github.com/edgecache/edgecache/internal/nacos/nacosface"
)

// An heir is what a leaf needs to apply a heritage. It does not use Node.config, because a
// reload holds that for as long as plugins take to compile.
type heir struct {
	file       string // "": the leaf has no disk
	datacenter string
	nacos      nacosface.Options
	learned    atomic.Bool // the cache and all ports have a heritage

	mu      sync.Mutex       // protects the fields below, and lets one heritage at a time be applied
	text    []byte           // of the heritage in use
	saved   bool             // the file has it
	memory  cache.Options    // only the sizes count
	running []cache.Registry // those that the cache has, in the order of that heritage
}

// readHeritage returns the registries and the heritage that a leaf had before its restart, if any.
func (n *Node) readHeritage(cfg *Config) ([]cache.Registry, *heritage) {
	n.heir = &heir{file: cfg.inDataDir("registries.json"), datacenter: cfg.Consul.Datacenter, nacos: cfg.Nacos, memory: cfg.Cache}
	if n.heir.file == "" {
		return nil, nil
	}
	var h *heritage
	text, err := os.ReadFile(n.heir.file)
	if err == nil {
		h, err = n.heir.parse(text)
	}
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			n.log.Warn("the registries of the last parent cannot be read, so lookups fail until a parent answers", "err", err)
		}
		return nil, nil
	}
	n.heir.text, n.heir.saved = text, true
	n.heir.learned.Store(true)
	n.heir.running = h.registries()
	return n.heir.running, h
}

// parse returns a heritage that the cache will take.
func (hr *heir) parse(text []byte) (*heritage, error) {
	h := &heritage{Policy: cache.Defaults().Policy}
	if err := json.Unmarshal(text, h); err != nil {
		return nil, err
	}
	o := hr.options(h)
	o.Registries = h.registries()
	return h, o.Check()
}

func (hr *heir) options(h *heritage) cache.Options {
	o := hr.memory
	o.Policy = h.Policy
	return o
}

// inherit applies what the parent has said of its registries, and keeps it for a start without one.
func (n *Node) inherit(text []byte) error {
	if err := n.applyHeritage(text); err != nil {
		return err
	}
	n.moveMirrors()
	n.heir.learned.Store(true)
	return nil
}

// applyHeritage does all of that but for the mirrors, see [Node.moveMirrors].
func (n *Node) applyHeritage(text []byte) error {
	hr := n.heir
	hr.mu.Lock()
	defer hr.mu.Unlock()
	same := bytes.Equal(text, hr.text)
	h, err := hr.parse(text)
	if err != nil {
		return err
	}
	if hr.file != "" && !(same && hr.saved) { // first, so that no entry on disk is newer than the file
		err := durable.WriteFile(hr.file, text)
		if hr.saved = err == nil; err != nil {
			n.log.Warn("the parent's registries will not survive a restart", "err", errors.Join(err, os.Remove(hr.file)))
		}
	}
	if same {
		return nil
	}
	if err := n.useInheritedLocked(h); err != nil {
		return err
	}
	hr.text = text
	n.log.Info("registries learned from the parent", "registries", len(h.Registries))
	return nil
}

// useInheritedLocked gives the cache the registries of h, and keeps those that have not changed.
func (n *Node) useInheritedLocked(h *heritage) error {
	regs := h.registries()
	if old := n.heritage.Load(); old != nil {
		for i, in := range h.Registries {
			if at := slices.IndexFunc(old.Registries, func(was cache.Inherited) bool { return reflect.DeepEqual(was, in) }); at >= 0 {
				regs[i] = n.heir.running[at]
				regs[i].KeepSource = true
			}
		}
	}
	if err := n.useRegistries(regs, n.heir.options(h), h); err != nil {
		return err
	}
	n.heir.running = regs
	return nil
}

// serveHeritage gives the faces of a leaf the datacenters and the namespaces of its parent. h may be nil.
func (n *Node) serveHeritage(h *heritage) {
	if h == nil {
		h = &heritage{Consuls: []datacenter.Registry{{Name: hiddenConsul.Name}}} // the parent may have any datacenter, and any key
	}
	n.datacenters.inherit(h, n.heir.datacenter)
	if n.nacos != nil {
		n.nacos.Move(h.places(n.heir.nacos))
	}
}

// reloadCache applies the node's own registries and section `cache`. Of these, a leaf has only the sizes.
func (n *Node) reloadCache(cfg *Config, opened sources) error {
	hr, o := n.heir, cfg.Cache
	if hr == nil {
		return n.useSources(cfg, opened)
	}
	hr.mu.Lock()
	defer hr.mu.Unlock()
	same := o.Memory == hr.memory.Memory && o.NegativeShare == hr.memory.NegativeShare
	hr.memory, n.sources = o, opened
	if h := n.heritage.Load(); h != nil && !same {
		return n.useInheritedLocked(h)
	}
	return nil
}
