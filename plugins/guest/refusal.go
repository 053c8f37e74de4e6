package guest

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// A Candidate is a version of a plugin that the configuration names.
type Candidate struct {
	Source   Source
	Module   *Module
	Settings string // identifies what the configuration tells the module
}

// isHandler reports whether the candidate may be a guard. A start takes such a version even if
// a trial has refused it, because the one that ran last may admit whom this one keeps out.
func (v Candidate) isHandler() bool { return v.Module != nil && v.Module.Manifest.Kind == KindHandler }

// A refusal says that a trial has refused a candidate. A start has nothing to try a version
// on, so the refusal is kept beside the module that ran last, and goes when that is replaced.
type refusal struct {
	Why     string `json:"why"`
	Running string `json:"running"` // the hash of the module that went on
	path    string
}

func (r *refusal) Error() string { return "an earlier reload has refused this version: " + r.Why }

func (c *Cache) refusalPath(v Candidate) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %q %q", v.Module.SHA256, v.Module.files[lastManifest], v.Settings))
	return filepath.Join(c.dir+lastSuffix, v.Source.entry(), fmt.Sprintf("refused-%x", sum[:8]))
}

// KeepRefusal makes [Cache.Refusal] return why the new version of a comparison was refused.
// A refusal of settings alone is not kept, since the module that ran last would get them too.
func (c *Cache) KeepRefusal(of *Comparison, why error) {
	if !c.keeps || of.Candidate.isHandler() || of.running.Same(of.Candidate.Module) {
		return
	}
	text, _ := json.Marshal(refusal{Why: why.Error(), Running: of.running.SHA256}) // strings cannot fail
	c.mu.Lock()
	defer c.mu.Unlock()
	if entry := of.Candidate.Source.entry(); c.held[entry] != nil { // it has served as the standard, and the refusal names it
		c.keepLast(entry, c.held[entry])
	}
	if err := os.WriteFile(c.refusalPath(of.Candidate), text, 0o600); err != nil {
		c.logger.Warn("plugins: a refusal is not kept, so the refused version would run after a restart", of.Kind, of.Name, "err", err)
	}
}

// Refusal returns an error if a trial has refused a candidate since the plugin's module last changed.
// It returns nil for a handler, also if an older release has kept a refusal.
func (c *Cache) Refusal(v Candidate) error {
	if !c.keeps || v.isHandler() {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	r := &refusal{path: c.refusalPath(v)}
	if text, err := os.ReadFile(r.path); err == nil && json.Unmarshal(text, r) == nil {
		return r
	}
	return nil
}

// FallBack builds the module that a plugin ran last, because the one that its configuration
// names does not start. why says why not, and is part of the error.
func (c *Cache) FallBack(s Source, why error, build func(*Module) error) error {
	r, refused := errors.AsType[*refusal](why)
	if refused { // the node had not accepted the path and the hash that the configuration has
		s.SHA256 = r.Running
	}
	m, err := c.last(s, refused)
	if err == nil {
		err = build(m)
	}
	switch {
	case err == nil && errors.Is(why, errDownload):
		c.noteMissing(s)
	case err != nil && refused:
		return fmt.Errorf("%w\nnor does the module that ran last start: %w\nto run the refused version, delete %s", why, err, r.path)
	}
	return Neither(why, err)
}
