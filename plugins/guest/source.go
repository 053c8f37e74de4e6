package guest

import (
	"errors"
	"fmt"

	"github.com/edgecache/edgecache/plugins/builtin"
)

// A Source says where the configuration finds a plugin's module.
type Source struct {
	Kind, Name string // the plugin's
	Plugin     string // path of the module, builtin:NAME, oci://… or https://…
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
