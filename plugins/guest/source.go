package guest

import (
	"errors"
	"fmt"
	"os"

	"github.com/edgecache/edgecache/internal/builtin"
)

// A Source says where the configuration finds a plugin's module.
type Source struct {
	Kind, Name string // the plugin's
	Plugin     string // path of the module, or builtin:NAME
	Manifest   string // path of its manifest; "": the file beside the module, or a section in it
	SHA256     string // the hash that the module must have; "": any
}

// Validate returns an error if the source names its module in a wrong way. Each
// mistake begins with its key.
func (s Source) Validate() error {
	err := CheckModule(s.Plugin, s.SHA256)
	if builtin.Is(s.Plugin) {
		if _, unknown := builtin.Find(s.Plugin, s.Kind); unknown != nil {
			return errors.Join(fmt.Errorf("plugin: %w", unknown), err)
		}
	}
	return err
}

// readModule returns the binary at a path, or that of the built-in plugin which
// the path names.
func readModule(path string) ([]byte, error) {
	if builtin.Is(path) {
		p, err := builtin.Find(path, "")
		if err != nil {
			return nil, err
		}
		return p.Module()
	}
	info, err := os.Stat(path)
	if err != nil {
		if _, unknown := builtin.Find(path, ""); unknown == nil {
			return nil, fmt.Errorf("%w (did you mean %s%s?)", err, builtin.Prefix, path)
		}
		return nil, err
	}
	if info.IsDir() {
		return nil, fmt.Errorf("%s is a folder: a module in it expected, a .wasm", path)
	}
	if info.Size() > maxBinary {
		return nil, fmt.Errorf("%s: %d bytes, at most %d expected: strip its symbols, as edgecache plugin build does, or leave out a large library", path, info.Size(), maxBinary)
	}
	return os.ReadFile(path)
}
