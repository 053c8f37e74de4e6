package guest

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/edgecache/edgecache/plugins/artifact"
)

// Options are the section `plugins` of the configuration. They say which
// modules may run.
type Options struct {
	Trust   []string `yaml:"trust"`   // ed25519 public keys in base64; a signature must come from one of them
	Require string   `yaml:"require"` // none; digest: the configuration has the module's sha256, or there is a signature; signature

	Download artifact.Options `yaml:"download"` // for modules at oci:// and https://

	Borrowed string `yaml:"-"` // the directory of the [Cache] of a node that may be running, which is only read; "": none
}

// Defaults returns the options of a node without any configuration.
func Defaults() Options {
	return Options{Require: "none", Download: artifact.Options{Timeout: artifact.DefaultTimeout}}
}

// Validate returns all mistakes at once. Each begins with its key.
func (o *Options) Validate() error {
	var errs []error
	if !slices.Contains([]string{"none", "digest", "signature"}, o.Require) {
		errs = append(errs, fmt.Errorf("require: %q: none, digest or signature expected", o.Require))
	}
	for i, text := range o.Trust {
		if _, err := publicKey(text); err != nil {
			errs = append(errs, fmt.Errorf("trust[%d]: %w", i, err))
		}
	}
	if o.Require == "signature" && len(o.Trust) == 0 {
		errs = append(errs, errors.New("require: signature needs keys to trust"))
	}
	for _, err := range o.Download.Mistakes() {
		errs = append(errs, fmt.Errorf("download.%w", err))
	}
	return errors.Join(errs...)
}

// MaxPool is the greatest number of instances that an operator may allow a
// plugin.
const MaxPool = 1024

var hexSHA256 = regexp.MustCompile(`^[0-9a-fA-F]{64}$`)

// CheckModule returns an error if options name a module in a wrong way.
func CheckModule(path, pin string) error {
	var errs []error
	if path == "" {
		errs = append(errs, errors.New("plugin: the path of a .wasm or .js file expected, or builtin:NAME, oci://… or https://…"))
	} else if artifact.IsRemote(path) {
		if err := artifact.CheckPinned(path, pin); err != nil {
			errs = append(errs, fmt.Errorf("plugin: %w", err))
		}
	}
	if pin != "" && !hexSHA256.MatchString(pin) {
		errs = append(errs, fmt.Errorf("sha256: %q: 64 hexadecimal digits expected", pin))
	}
	return errors.Join(errs...)
}

// maxConfig is the greatest size of a plugin's configuration, in bytes of JSON.
const maxConfig = 64 << 10

// CheckConfig returns an error if a plugin cannot have this configuration.
func CheckConfig(config map[string]any) error {
	text, err := configJSON(config)
	switch {
	case err != nil:
		return fmt.Errorf("config: %w", err)
	case len(text) > maxConfig:
		return fmt.Errorf("config: %d bytes of JSON, at most %d expected", len(text), maxConfig)
	}
	return nil
}

func configJSON(config map[string]any) ([]byte, error) {
	if config == nil {
		return []byte("{}"), nil
	}
	return json.Marshal(config)
}
