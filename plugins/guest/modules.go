package guest

import (
	"os"
	"path/filepath"

	"github.com/edgecache/edgecache/plugins/artifact"
)

// Modules are the loaded modules of a configuration. They can run whatever their files have by now.
type Modules map[Source]*Module

// Of returns the module of a plugin, or nil.
func (ms Modules) Of(kind, name string) *Module {
	for s, m := range ms {
		if s.Kind == kind && s.Name == name {
			return m
		}
	}
	return nil
}

// Retain returns a copy of a running module that has its files again. If the copy runs after
// another version, [Cache.KeepLast] can then make it the one on which a start falls back.
func (c *Cache) Retain(s Source, running *Module) *Module {
	m := *running
	if !c.keeps {
		return &m
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	read := func(name string) []byte {
		if files, isHeld := c.held[s.entry()]; isHeld {
			return files[name]
		}
		if text, err := os.ReadFile(filepath.Join(c.dir+lastSuffix, s.entry(), name)); err == nil {
			return text
		}
		return nil
	}
	b := artifact.Bundle{Module: read(lastModule), Manifest: read(lastManifest), Signature: read(lastSignature)}
	if artifact.CheckHash(b.Module, m.SHA256) == nil {
		m.files = filesOf(b)
	}
	return &m
}
