package guest

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"

	"github.com/edgecache/edgecache/plugins/artifact"
	"github.com/edgecache/edgecache/plugins/builtin"
	"github.com/edgecache/edgecache/plugins/script"
)

// Load reads the module or script at a path, and its manifest. If manifest is "", that is
// in the file beside the module, or in the module. pin is the SHA-256 hash that
// the module must have, in hex, or "". The path builtin:NAME names a plugin that
// is in the program, with its manifest. oci://…@sha256:… is downloaded, and so is
// https://… with a pin. Errors are written for the module's author.
func Load(path, manifest, pin string) (*Module, error) { return (&Cache{}).Load(path, manifest, pin) }

// Load is like the function [Load]. In addition, it checks who vouches for the
// module, as the cache's options require, and uses what was compiled before.
func (c *Cache) Load(path, manifest, pin string) (*Module, error) {
	if artifact.IsRemote(path) {
		return c.loadRemote(path, manifest, pin)
	}
	f := &found{name: path, signatureFrom: path + signatureSuffix, pinned: pin != "", reread: func() ([]byte, error) { return artifact.ReadModule(path) }}
	var err error
	if f.Module, err = f.reread(); err != nil {
		return nil, err
	}
	if err := artifact.CheckHash(f.Module, pin); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if err := refuseForeign(f.Module); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if f.Manifest, f.manifestFrom, err = manifestText(path, manifest, f.Module); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if f.Signature, err = artifact.ReadSignature(path); err != nil && len(c.options.Trust) > 0 {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if builtin.Is(path) {
		err = c.options.vouchBuiltin(manifest)
	} else {
		err = c.vouch(f)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return c.admit(f)
}

// LoadBundle is [Cache.Load] for files that are in memory. name stands for them in
// errors and in [Module.Path], and vouches for nothing. A pin counts for `require:
// digest`, so it must come from the node's own configuration.
func (c *Cache) LoadBundle(name string, b artifact.Bundle, pin string) (*Module, error) {
	f, err := c.vouchedBundle(name, b, pin, pin != "")
	if err != nil {
		return nil, err
	}
	return c.admit(f)
}

// KindOf returns the kind that the manifest of a local or built-in plugin names. The arguments are
// those of [Load]. It neither checks nor compiles the module.
func KindOf(path, manifest string) (string, error) {
	module, err := artifact.ReadModule(path)
	if err != nil {
		return "", err
	}
	text, _, err := manifestText(path, manifest, module)
	if err != nil {
		return "", err
	}
	said, err := parseManifestOf(module, text)
	if err != nil {
		return "", err
	}
	return said.Kind, nil
}

// A found is a plugin whose files were read. Its Manifest is set even if that is in the
// module.
type found struct {
	artifact.Bundle
	name, manifestFrom, signatureFrom string // for errors
	pinned                            bool   // the configuration has a hash that covers the module
	reread                            func() ([]byte, error)
}

// vouchedBundle checks the hash of a bundle and who vouches for it.
func (c *Cache) vouchedBundle(name string, b artifact.Bundle, pin string, pinned bool) (*found, error) {
	f := &found{Bundle: b, name: name, manifestFrom: "its manifest", signatureFrom: "its signature", pinned: pinned}
	f.reread = func() ([]byte, error) { return b.Module, nil }
	if f.Manifest == nil {
		f.Manifest, f.manifestFrom = manifestWithin(b.Module), inModule(b.Module)
	}
	err := cmp.Or(artifact.CheckHash(b.Module, pin), refuseForeign(b.Module))
	if err == nil && f.Manifest == nil {
		err = errors.New("no manifest: a module that has it inside expected, as edgecache plugin build makes it, or a manifest of your own")
	}
	if err == nil {
		err = c.vouch(f)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return f, nil
}

// admit checks the manifest and the module of a plugin for which somebody vouches.
func (c *Cache) admit(f *found) (*Module, error) {
	said, err := parseManifestOf(f.Module, f.Manifest)
	if err != nil {
		return nil, fmt.Errorf("%s: %s: %w", f.name, f.manifestFrom, err)
	}
	m := &Module{Path: f.name, SHA256: fmt.Sprintf("%x", sha256.Sum256(f.Module)), Manifest: *said, Size: len(f.Module), engines: &c.engines}
	binary, reread := f.Module, f.reread
	if script.Is(f.Module) {
		reread = func() ([]byte, error) { return script.Engine(said.Kind) }
		if binary, err = reread(); err != nil {
			return nil, err
		}
		m.script = newScriptFile(m, f.Module, binary)
	}
	if err := c.take(m, binary, reread); err != nil {
		return nil, fmt.Errorf("%s: %w", f.name, err)
	}
	if c.keeps {
		m.files = filesOf(f.Bundle)
	}
	return m, nil
}

// vouch returns an error if nobody vouches for a module although the options demand it.
func (c *Cache) vouch(f *found) error {
	signed, err := c.options.vouch(f)
	if err == nil && signed == moduleSigned && !isWithin(f.Manifest, f.Module) {
		c.logger.Warn("plugins: the signature covers the module but not its manifest, which anybody who can write the file may change: sign again with edgecache plugin sign",
			"module", f.name, "manifest", f.manifestFrom)
	}
	return err
}

// inModule says, for errors, where a plugin's file has its manifest.
func inModule(file []byte) string {
	if script.Is(file) {
		return "its manifest"
	}
	return "its custom section " + manifestSection
}

// manifestText returns the manifest of a module, and where it was found. If given is a
// path, the manifest is that file. Otherwise it is the file beside the module or, if
// there is none, the module's custom section. A built-in plugin brings its own.
func manifestText(path, given string, binary []byte) (text []byte, from string, err error) {
	if script.IsPath(path) && !script.Is(binary) {
		return nil, "", whyNoScript(binary)
	}
	from = cmp.Or(given, artifact.ManifestPath(path))
	if given == "" && builtin.Is(path) {
		from = "its built-in manifest"
	}
	if text, err = artifact.ReadManifest(path, given); err != nil || text != nil || given != "" {
		return text, from, err
	}
	if text = manifestWithin(binary); text == nil {
		return nil, "", fmt.Errorf("no manifest: %s, or a custom section %s of the module, expected", from, manifestSection)
	}
	return text, inModule(binary), nil
}
