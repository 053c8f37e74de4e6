package node

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/plugin/builtin"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/strictyaml"
)

// A RegistryConfig is one entry of the list `registries`. It has the keys that
// all types of registries share, and the Options of its own type.
type RegistryConfig struct {
	Name            string           `yaml:"name"`
	Type            string           `yaml:"type"`
	Kind            registry.Kind    `yaml:"kind"`
	Services        registry.Strings `yaml:"services"` // patterns of the names that the registry has
	Ask             string           `yaml:"ask"`      // the name to ask the registry for
	Warm            registry.Strings `yaml:"warm"`     // all, watched, or a list of names
	Watch           bool             `yaml:"watch"`
	Timeout         time.Duration    `yaml:"timeout"`
	Retries         int              `yaml:"retries"`
	Rate            float64          `yaml:"rate"` // calls a second; 0: unlimited
	OnDown          string           `yaml:"on_down"`
	Documents       bool             `yaml:"documents"` // keep the documents as the registry sent them
	cache.Overrides `yaml:",inline"`

	options any // a pointer to the Options of the type; nil if there is no such type

	unchecked bool // Check leaves out its plugin, which is not downloaded
}

// mergeOptions are the Options of the type merge. It unites other registries,
// and has no source of its own.
type mergeOptions struct {
	Of []string `yaml:"of"`
}

// laterTypes are types that are planned, and that this version does not have.
var laterTypes = []string{"zookeeper", "dns"}

// defaultRegistry returns the defaults of a type for a kind. An empty kind means
// that of the type.
func defaultRegistry(name string, t registryType, kind registry.Kind) RegistryConfig {
	r := RegistryConfig{
		Type: name, Kind: cmp.Or(kind, registry.KindService),
		Services: registry.Strings{"*"}, Ask: "{name}", Warm: registry.Strings{"watched"},
		Watch: true, Timeout: 2 * time.Second, Retries: 2, Rate: 200, OnDown: "next", Documents: true,
		options: t.options(),
	}
	if len(t.kinds) > 0 && kind == "" {
		r.Kind = t.kinds[0]
	}
	if t.adjust != nil {
		t.adjust(&r)
	}
	return r
}

// fields returns the keys of the entry, including those of its type.
func (r *RegistryConfig) fields() []strictyaml.Field {
	fields := strictyaml.Fields(reflect.ValueOf(r).Elem())
	if r.options == nil {
		return fields
	}
	return append(fields, strictyaml.Fields(reflect.ValueOf(r.options).Elem())...)
}

// AddressKey returns the key that says where the registry is, as --set takes it.
// If the entry sets none, it returns the key of the entry itself.
func (r *RegistryConfig) AddressKey() string {
	key := "registries." + r.ConfiguredName()
	for _, f := range r.fields() {
		if (f.Key == "address" || f.Key == "path" || f.Key == "agents") && !f.Value.IsZero() {
			return key + "." + f.Key
		}
	}
	return key
}

// Choose implements [strictyaml.Chooser]. The type of an entry decides which
// keys it may have.
func (r *RegistryConfig) Choose(texts map[string]string) ([]strictyaml.Field, error) {
	types := slices.Sorted(maps.Keys(registryTypes()))
	kind, ok := registryTypes()[texts["type"]]
	if !ok {
		r.Name = texts["name"] // other entries may refer to this name
		if texts["type"] == "" {
			return nil, fmt.Errorf("type is missing; one of %s expected", strings.Join(types, ", "))
		}
		return nil, fmt.Errorf("type: %s", unknownType(texts["type"], types))
	}
	*r = defaultRegistry(texts["type"], kind, registry.Kind(texts["kind"]))
	return r.fields(), nil
}

func unknownType(name string, types []string) string {
	if p, err := builtin.Find(name, "adapter"); err == nil {
		return fmt.Sprintf("%s is a built-in plugin; type: wasm, plugin: %s%[1]s expected", p.Name, builtin.Prefix)
	}
	if slices.Contains(laterTypes, name) {
		return fmt.Sprintf("%s is not in this version; one of %s expected", name, strings.Join(types, ", "))
	}
	return fmt.Sprintf("%q: one of %s expected", name, strings.Join(types, ", "))
}

func (c *Config) validateRegistries(m *strictyaml.Mistakes) {
	byName := map[string]*RegistryConfig{}
	for i := range c.Registries {
		r := &c.Registries[i]
		at := fmt.Sprintf("registries[%d]", i)
		if r.Name != "" && byName[r.Name] != nil {
			m.Add(at+".name", "%q is taken by an earlier registry", r.Name)
		}
		byName[r.Name] = r
		if r.Type == "" { // that was reported already, unless the entry is empty
			m.Add(at, "empty; name and type expected")
			continue
		}
		m.Section(at, r.Validate())
		own := r.Overrides
		if r.Type == "http" { // validateMirrors refuses the others, whatever their values are
			own = cache.Overrides{StaleIfError: own.StaleIfError, FallbackTTL: own.FallbackTTL, RefreshAhead: own.RefreshAhead, Recheck: own.Recheck}
		}
		m.Section(at, validateOverrides(c.Cache.Policy, own))
		if o, ok := r.options.(interface{ Validate() error }); ok {
			m.Section(at, o.Validate())
		}
	}
	partOf := map[string]string{}
	for i := range c.Registries {
		r := &c.Registries[i]
		m.Section(fmt.Sprintf("registries[%d]", i), validateFrom(r, byName))
		merge, ok := r.options.(*mergeOptions)
		if !ok {
			continue
		}
		at := fmt.Sprintf("registries[%d].of", i)
		if len(merge.Of) == 0 {
			m.Add(at, "empty; names of registries expected")
		}
		for j, part := range merge.Of {
			if slices.Contains(merge.Of[:j], part) {
				m.Add(at, "%q is there twice", part)
				continue
			}
			if err := validatePart(r, byName[part], part); err != nil {
				m.Add(at, "%s", err)
			} else if other := partOf[part]; other != "" {
				m.Add(at, "%q is a part of %s already", part, other)
			}
			partOf[part] = r.Name
		}
	}
}

func validatePart(merge, part *RegistryConfig, name string) error {
	switch {
	case part == nil:
		return fmt.Errorf("there is no registry %q", name)
	case part.Type == "": // that was reported already
	case part.Type == "merge":
		return fmt.Errorf("%q is a merge itself", name)
	case part.Type == "http":
		return fmt.Errorf("%q is a mirror, whose responses cannot be merged", name)
	case part.Kind != merge.Kind:
		return fmt.Errorf("%q serves kind %s, not %s", name, part.Kind, merge.Kind)
	}
	return nil
}

// Validate returns all mistakes in the keys that all types have.
func (r *RegistryConfig) Validate() error {
	var errs []error
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if err := registry.CheckLabel(r.Name); err != nil {
		bad("name: %w", err)
	}
	_, err := registry.ParseKind(string(r.Kind))
	switch kinds := registryTypes()[r.Type].kinds; {
	case r.Type == "http": // validateMirrors refuses the key
	case err != nil:
		bad("kind: %w", err)
	case len(kinds) > 0 && !slices.Contains(kinds, r.Kind):
		bad("kind: a registry of type %s cannot be of kind %s; one of %v expected", r.Type, r.Kind, kinds)
	}
	if len(r.Services) == 0 {
		bad("services: empty; globs expected, * is all")
	}
	if strings.Count(r.Ask, "{name}") != 1 {
		bad("ask: %q: a name with {name} in it expected, as in default/{name}", r.Ask)
	}
	for i, name := range r.Warm {
		if name == "all" || name == "watched" {
			if len(r.Warm) > 1 {
				bad("warm: %s stands alone; all, watched, or a list of names expected", name)
			}
		} else if err := registry.CheckName(name); err != nil {
			bad("warm[%d]: %w", i, err)
		}
	}
	if r.Timeout <= 0 {
		bad("timeout: %s: more than 0 expected", r.Timeout)
	}
	if r.Retries < 0 || r.Retries > 10 {
		bad("retries: %d: 0 to 10 expected", r.Retries)
	}
	if r.Rate < 0 {
		bad("rate: %v is negative", r.Rate)
	}
	if r.OnDown != "next" && r.OnDown != "fail" {
		bad("on_down: %q: next or fail expected", r.OnDown)
	}
	return errors.Join(errs...)
}

// validateOverrides returns the mistakes that a registry's own settings cause
// in the policy p. Mistakes that p already has are not reported again.
func validateOverrides(p cache.Policy, o cache.Overrides) error {
	if p.Validate() != nil {
		p = cache.Defaults().Policy
	}
	byKey := map[string]reflect.Value{}
	for _, f := range strictyaml.Fields(reflect.ValueOf(&p).Elem()) {
		byKey[f.Key] = f.Value
	}
	for _, f := range strictyaml.Fields(reflect.ValueOf(&o).Elem()) {
		if !f.Value.IsNil() {
			byKey[f.Key].Set(f.Value.Elem())
		}
	}
	return p.Validate()
}
