package config

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/plugins/adapter"
)

// secretsIn returns the keys that may also be given as a file, including those in
// sections, whose keys then have dots.
func secretsIn(fields []strictyaml.Field) (found []strictyaml.Field) {
	for _, f := range fields {
		if slices.ContainsFunc(fields, func(other strictyaml.Field) bool { return other.Key == f.Key+"_file" }) {
			found = append(found, f)
		} else if f.Value.Kind() == reflect.Struct {
			for _, inner := range secretsIn(strictyaml.Fields(f.Value)) {
				inner.Key = f.Key + "." + inner.Key
				found = append(found, inner)
			}
		}
	}
	return found
}

// secretWarnings names the passwords that end in a line break. That is probably a
// mistake, but no error, because the server may have been given the same text. It
// also names the secrets of adapters that cannot be read.
func (c *Config) secretWarnings() (warnings []string) {
	look := func(at, typ string, fields []strictyaml.Field) {
		for _, f := range secretsIn(fields) {
			asWritten := f.Key != "token" || typ == "nats" // whose token is a password without a user
			if asWritten && strings.HasSuffix(f.Value.String(), "\n") {
				warnings = append(warnings, fmt.Sprintf("%s.%s: its final line break is sent as a part of it; in YAML, |- leaves that out", at, f.Key))
			}
		}
	}
	for i := range c.Registries {
		look(fmt.Sprintf("registries[%d]", i), c.Registries[i].Type, c.Registries[i].fields())
		if o, ok := c.Registries[i].Options.(*adapter.Options); ok {
			warnings = append(warnings, unreadableSecrets(fmt.Sprintf("registries[%d]", i), o.Secrets)...)
		}
	}
	for i := range c.Feeds {
		look(fmt.Sprintf("feeds[%d]", i), c.Feeds[i].Type, c.Feeds[i].fields())
	}
	return warnings
}

// unreadableSecrets returns warnings rather than errors, because an adapter reads
// a secret at each use, and another program may write the file after the start.
func unreadableSecrets(at string, secrets map[string]adapter.Secret) (warnings []string) {
	for _, name := range slices.Sorted(maps.Keys(secrets)) {
		if _, err := textfile.ReadSecret(secrets[name].File); err != nil {
			warnings = append(warnings, fmt.Sprintf("%s.secrets.%s.file: %v; requests that need this secret fail meanwhile", at, name, err))
		}
	}
	return warnings
}
