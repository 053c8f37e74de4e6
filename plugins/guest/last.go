package guest

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/edgecache/edgecache/plugins/artifact"
	"github.com/edgecache/edgecache/plugins/builtin"
)

// For each plugin, the last module that ran is kept in a directory beside the
// cache, with its manifest and signature. If the module that the configuration
// names does not run when the node starts, the plugin runs this one. It is
// loaded like any other module. So the present configuration decides who must
// vouch for it, and what it may do.
const (
	lastSuffix    = "-last" // added to the name of the cache's directory
	lastModule    = "module.wasm"
	lastManifest  = "module.yaml"
	lastSignature = lastModule + signatureSuffix
	lastFrom      = "from" // what Source.from returned
)

func (s *Source) entry() string { return s.Kind + "-" + s.Name }

// from identifies the source. If the path of a module changes, it counts as
// another plugin. Another tag or digest in an OCI registry does not.
func (s *Source) from() []byte {
	path, err := filepath.Abs(s.Plugin)
	if err != nil || builtin.Is(s.Plugin) || artifact.IsRemote(s.Plugin) {
		path = artifact.Unversioned(artifact.Shown(s.Plugin))
	}
	return []byte(path + "\n" + s.Manifest + "\n")
}

// KeepLast keeps a module that runs, so that a later start finds it.
func (c *Cache) KeepLast(s Source, m *Module) {
	files := m.files
	if files == nil || !c.keeps { // a node that only checks a module leaves the files to the one that runs it
		return
	}
	m.files = nil
	files[lastFrom] = s.from()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lasts[s.entry()] = true
	if c.held != nil {
		c.held[s.entry()] = files
		return
	}
	c.keepLast(s.entry(), files)
}

// keepLast writes the files of a plugin's module. mu must be held.
func (c *Cache) keepLast(entry string, files map[string][]byte) {
	if err := c.writeLast(filepath.Join(c.dir+lastSuffix, entry), files); err != nil {
		c.logger.Warn("plugins: a module is not kept, on which a later start could fall back", "plugin", entry, "err", err)
	}
}

// heldLasts are the files of modules that run but have not passed their trial, by [Source.entry].
type heldLasts map[string]map[string][]byte

// HoldLasts makes [Cache.KeepLast] leave the disk as it is until [Cache.ReleaseLasts]. A start runs its
// modules before their trial, and a later start must not fall back on one that has failed it.
func (c *Cache) HoldLasts() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.held = heldLasts{}
}

// ReleaseLasts keeps the modules that were held back, and from now on each module at once.
func (c *Cache) ReleaseLasts() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for entry, files := range c.held {
		c.keepLast(entry, files)
	}
	c.held = nil
}

// writeLast makes dir contain exactly these files.
func (c *Cache) writeLast(dir string, files map[string][]byte) error {
	if err := makeOurs(filepath.Dir(dir)); err != nil {
		return err
	}
	same := true
	for _, name := range [...]string{lastModule, lastManifest, lastSignature, lastFrom} {
		text, err := os.ReadFile(filepath.Join(dir, name))
		_, wanted := files[name]
		same = same && (err == nil) == wanted && bytes.Equal(text, files[name])
	}
	if same {
		return nil
	}
	work, err := os.MkdirTemp(filepath.Dir(dir), "new-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(work, name), text, 0o600); err != nil {
			return err
		}
	}
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	return os.Rename(work, dir)
}

// last loads the module that a plugin ran last. It returns [fs.ErrNotExist] if there is none or,
// without anyPath, if the configuration now names another path.
func (c *Cache) last(s Source, anyPath bool) (*Module, error) {
	c.mu.Lock()
	dir := filepath.Join(c.dir+lastSuffix, s.entry())
	from, err := os.ReadFile(filepath.Join(dir, lastFrom))
	if c.keeps && err == nil {
		c.lasts[s.entry()] = true
	}
	c.mu.Unlock()
	moved := err == nil && !anyPath && !bytes.Equal(from, s.from())
	if !c.keeps || errors.Is(err, fs.ErrNotExist) || moved {
		return nil, fs.ErrNotExist
	} else if err = errors.Join(err, makeOurs(filepath.Dir(dir))); err != nil {
		return nil, err
	}
	m, err := c.Load(filepath.Join(dir, lastModule), filepath.Join(dir, lastManifest), s.SHA256)
	if err == nil {
		m.files = nil // the files are kept already
	}
	return m, err
}

// pruneLast removes the modules of plugins that no longer run. mu must be held.
func (c *Cache) pruneLast() error {
	if !c.keeps {
		return nil
	}
	entries, err := os.ReadDir(c.dir + lastSuffix)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if !c.lasts[e.Name()] {
			err = errors.Join(err, os.RemoveAll(filepath.Join(c.dir+lastSuffix, e.Name())))
		}
	}
	return err
}

// Neither returns the error for a start if both the configured module and the
// last one failed. refused is the error of the first, and last that of the
// second. If the last module runs, Neither returns nil.
func Neither(refused, last error) error {
	switch {
	case last == nil:
		return nil
	case errors.Is(last, fs.ErrNotExist):
		return refused
	}
	return fmt.Errorf("%w\nnor does the module that ran last: %w", refused, last)
}

// filesOf returns the files that KeepLast must keep if the module runs.
func filesOf(b artifact.Bundle) map[string][]byte {
	files := map[string][]byte{lastModule: b.Module, lastManifest: b.Manifest}
	if b.Signature != nil {
		files[lastSignature] = b.Signature
	}
	return files
}
