package node

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
	"github.com/edgecache/edgecache/registry/feed/kafka"
	"github.com/edgecache/edgecache/registry/feed/nats"
	"github.com/edgecache/edgecache/strictyaml"
)

// A feedConfig is one entry of the list `feeds`. It has the keys that all topics
// share, and the Options of its own type.
type feedConfig struct {
	Name         string `yaml:"name"`
	Type         string `yaml:"type"`
	Registry     string `yaml:"registry"` // whose entries the messages are about
	Mode         string `yaml:"mode"`     // of the invalidations
	feed.Mapping `yaml:",inline"`

	options any // a pointer to the Options of the type; nil if there is no such type
}

// A feedType tells how to configure and open topics of one type.
type feedType struct {
	options func() any // returns a pointer to Options with their defaults
	open    func(f *feedConfig, m *feed.Mapper, p parts) (registry.Feed, error)
}

// feedTypes returns the types that an entry of `feeds` may have.
func feedTypes() map[string]feedType {
	return map[string]feedType{
		"kafka": {options: func() any { o := kafka.Defaults(); return &o }, open: openKafka},
		"nats":  {options: func() any { o := nats.Defaults(); return &o }, open: openNATS},
	}
}

func openKafka(f *feedConfig, m *feed.Mapper, p parts) (registry.Feed, error) {
	o := *f.options.(*kafka.Options)
	o.Name, o.Store = f.Name+p.alone, p.store
	return kafka.New(o, m)
}

func openNATS(f *feedConfig, m *feed.Mapper, p parts) (registry.Feed, error) {
	o := *f.options.(*nats.Options)
	o.Mapper, o.DefaultGroup = m, f.Name+p.alone
	return nats.New(o)
}

// defaultFeed returns the defaults of the keys that all types have.
func defaultFeed(name string) feedConfig {
	return feedConfig{Type: name, Mode: registry.ModeVerify.String(), Mapping: feed.MappingDefaults()}
}

// fields returns the keys of the entry, including those of its type.
func (f *feedConfig) fields() []strictyaml.Field {
	fields := strictyaml.Fields(reflect.ValueOf(f).Elem())
	if f.options == nil {
		return fields
	}
	return append(fields, strictyaml.Fields(reflect.ValueOf(f.options).Elem())...)
}

// Choose implements [strictyaml.Chooser]. The type of an entry decides which
// keys it may have.
func (f *feedConfig) Choose(texts map[string]string) ([]strictyaml.Field, error) {
	types := strings.Join(slices.Sorted(maps.Keys(feedTypes())), ", ")
	kind, ok := feedTypes()[texts["type"]]
	switch {
	case ok:
		*f = defaultFeed(texts["type"])
		f.options = kind.options()
		return f.fields(), nil
	case texts["type"] == "":
		return nil, fmt.Errorf("type is missing; one of %s expected", types)
	}
	return nil, fmt.Errorf("type: %q: one of %s expected", texts["type"], types)
}

// Validate returns all mistakes in the keys that all types have.
func (f *feedConfig) Validate() error {
	errs := []error{f.Mapping.Validate()}
	if err := registry.CheckLabel(f.Name); err != nil {
		errs = append(errs, fmt.Errorf("name: %w", err))
	}
	if _, err := registry.ParseMode(f.Mode); err != nil {
		errs = append(errs, fmt.Errorf("mode: %q: soft, verify or hard expected", f.Mode))
	}
	if f.Value != "" && f.Registry == "" {
		errs = append(errs, errors.New("registry: missing; new content is that of one registry"))
	}
	return errors.Join(errs...)
}

func (c *Config) isMirror(name string) bool {
	return slices.ContainsFunc(c.Registries, func(r RegistryConfig) bool { return r.Name == name && r.Kind == registry.KindResponse })
}

// validateSelects refuses a feed whose messages could select nothing in its registry.
func (c *Config) validateSelects(f *feedConfig) error {
	mirrored := c.isMirror(f.Registry)
	switch names := f.Selects == "" || f.Selects == feed.SelectsName; {
	case mirrored && names:
		return fmt.Errorf("selects: url, prefix or tag expected, because %s is a mirror", f.Registry)
	case !mirrored && (f.Selects == feed.SelectsURL || f.Selects == feed.SelectsPrefix && strings.HasPrefix(f.Mapping.Name, "/")):
		return errors.New("registry: one of type http expected, because only a mirror has URLs")
	case !names && f.writing().Write:
		return errors.New("selects: name expected, because the feed writes")
	}
	return nil
}

func (c *Config) validateFeeds(m *strictyaml.Mistakes) {
	names := map[string]bool{}
	for i := range c.Registries {
		names[c.Registries[i].Name] = true
	}
	known := maps.Clone(names)
	c.validatePurges(m)
	for i := range c.Feeds {
		f := &c.Feeds[i]
		at := fmt.Sprintf("feeds[%d]", i)
		if f.Type == "" { // that was reported already, unless the entry is empty
			m.Add(at, "empty; name and type expected")
			continue
		}
		if names[f.Name] {
			m.Add(at+".name", "%q is taken by a registry or an earlier feed", f.Name)
		}
		names[f.Name] = true
		if f.Registry != "" && !known[f.Registry] {
			m.Add(at+".registry", "there is no registry %q", f.Registry)
		}
		m.Section(at, f.Validate())
		m.Section(at, c.validateSelects(f))
		if o, ok := f.options.(interface{ Validate() error }); ok {
			m.Section(at, o.Validate())
		}
		m.Section(at, c.validateWriting(f))
	}
}
