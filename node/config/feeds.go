package config

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/feed"
	"github.com/edgecache/edgecache/registry/feed/kafka"
	"github.com/edgecache/edgecache/registry/feed/nats"
	"github.com/edgecache/edgecache/registry/redis"
)

// A Feed is one entry of the list `feeds`. It has the keys that all topics
// share, and the Options of its own type.
type Feed struct {
	Name         string `yaml:"name"`
	Type         string `yaml:"type"`
	Registry     string `yaml:"registry"` // whose entries the messages are about
	Mode         string `yaml:"mode"`     // of the invalidations
	feed.Mapping `yaml:",inline"`

	Options any `yaml:"-"` // a pointer to the Options of the type; nil if there is no such type
}

// A feedType tells how to configure topics of one type.
type feedType struct {
	options func() any // returns a pointer to Options with their defaults
}

// feedTypes returns the types that an entry of `feeds` may have. A new type needs a line
// here, and a case in openTopic of package node.
func feedTypes() map[string]feedType {
	return map[string]feedType{
		"kafka": {options: func() any { o := kafka.Defaults(); return &o }},
		"nats":  {options: func() any { o := nats.Defaults(); return &o }},
	}
}

// FeedTypes returns the types of feeds.
func FeedTypes() []string { return slices.Sorted(maps.Keys(feedTypes())) }

// defaultFeed returns the defaults of the keys that all types have.
func defaultFeed(name string) Feed {
	return Feed{Type: name, Mode: registry.ModeVerify.String(), Mapping: feed.MappingDefaults()}
}

// fields returns the keys of the entry, including those of its type.
func (f *Feed) fields() []strictyaml.Field {
	fields := strictyaml.Fields(reflect.ValueOf(f).Elem())
	if f.Options == nil {
		return fields
	}
	return append(fields, strictyaml.Fields(reflect.ValueOf(f.Options).Elem())...)
}

// Choose implements [strictyaml.Chooser]. The type of an entry decides which
// keys it may have.
func (f *Feed) Choose(texts map[string]string) ([]strictyaml.Field, error) {
	types := strings.Join(slices.Sorted(maps.Keys(feedTypes())), ", ")
	kind, ok := feedTypes()[texts["type"]]
	switch {
	case ok:
		*f = defaultFeed(texts["type"])
		f.Options = kind.options()
		return f.fields(), nil
	case texts["type"] == "":
		return nil, fmt.Errorf("type is missing; one of %s expected", types)
	}
	return nil, fmt.Errorf("type: %q: one of %s expected", texts["type"], types)
}

// Validate returns all mistakes in the keys that all types have.
func (f *Feed) Validate() error {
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

// Writing returns how the feed writes. That is the zero value for types that cannot.
func (f *Feed) Writing() feed.Writing {
	if o, ok := f.Options.(*kafka.Options); ok {
		return o.Writing
	}
	return feed.Writing{}
}

// Group returns the group that the feed's entry names, or "".
func (f *Feed) Group() string {
	switch o := f.Options.(type) {
	case *kafka.Options:
		return o.Group
	case *nats.Options:
		return o.Group
	}
	return ""
}

// Fingerprint is the same on nodes that make the same invalidations of the same
// messages. Each node may have its own way to the broker, so addresses and
// credentials do not count.
func (f *Feed) Fingerprint() string {
	var messages []string
	switch o := f.Options.(type) {
	case *kafka.Options:
		messages = append([]string{o.Group}, o.Topic...)
		if o.Write { // a node that only invalidates must not read in place of one that writes
			messages = append(messages, fmt.Sprint(o.Writing), f.Time)
		}
	case *nats.Options:
		messages = []string{o.Stream, o.Subject, o.Bucket, o.Group}
	}
	m := &f.Mapping
	if m.Selects != "" && m.Selects != feed.SelectsName { // released nodes know only names
		messages = append(messages, "selects "+m.Selects)
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", []any{f.Type, f.Registry, f.Mode, messages, []string(m.Key), m.Name, m.Action, m.Actions, m.Value, m.Match}))
	return fmt.Sprintf("%x", sum[:16])
}

// SettingsDigest returns a digest of all that the feed is opened with.
func (f *Feed) SettingsDigest() string { return settingsOf(f.fields()) }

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
		if o, ok := f.Options.(interface{ Validate() error }); ok {
			m.Section(at, o.Validate())
		}
		m.Section(at, c.validateWriting(f))
	}
}

// validateSelects refuses a feed whose messages could select nothing in its registry.
func (c *Config) validateSelects(f *Feed) error {
	mirrored := c.isMirror(f.Registry)
	urls := f.Selects == feed.SelectsURL || f.Selects == feed.SelectsPrefix && strings.HasPrefix(f.Mapping.Name, "/")
	switch names := f.Selects == "" || f.Selects == feed.SelectsName; {
	case mirrored && names:
		return fmt.Errorf("selects: url, prefix or tag expected, because %s is a mirror", f.Registry)
	case !mirrored && urls:
		return errors.New("registry: one of type http expected, because only a mirror has URLs")
	case !names && f.Writing().Write:
		return errors.New("selects: name expected, because the feed writes")
	}
	return nil
}

func (c *Config) validateWriting(f *Feed) error {
	err := f.Writing().Check(f.Mapping)
	if !f.Writing().Write || slices.ContainsFunc(c.Registries, func(r Registry) bool {
		o, ok := r.Options.(*redis.Options)
		return r.Name == f.Registry && ok && o.Write
	}) {
		return err
	}
	return errors.Join(err, fmt.Errorf("registry: %q: a feed that writes needs a registry of type redis with write: true", f.Registry))
}

func (c *Config) validatePurges(m *strictyaml.Mistakes) {
	for i := range c.Registries {
		for j, p := range c.Registries[i].Purges() {
			at, f := fmt.Sprintf("registries[%d].purges[%d]", i, j), Feed{Registry: p.Registry, Mapping: PurgeMapping(p)}
			if !c.isMirror(p.Registry) {
				m.Add(at+".registry", "%q: the name of a registry of type http expected", p.Registry)
				continue
			}
			m.Section(at, errors.Join(f.Mapping.Validate(), c.validateSelects(&f)))
		}
	}
}

// PurgeMapping returns how a purge turns a changed key into an invalidation.
func PurgeMapping(p redis.Purge) feed.Mapping {
	m := feed.MappingDefaults()
	m.Match, m.Selects, m.Name = p.Match, cmp.Or(p.Selects, feed.SelectsURL), p.Changes
	return m
}

// feedWarnings name the feeds whose place somebody else may move.
func (c *Config) feedWarnings() (warnings []string) {
	for i := range c.Feeds {
		f := &c.Feeds[i]
		if o, ok := f.Options.(*kafka.Options); ok && o.Group == "" && c.Clustered() {
			warnings = append(warnings, fmt.Sprintf("feed %s: group: another cluster with a feed of this name would share its place in the topic, "+
				"and each would miss messages; set a group that only this cluster uses", f.Name))
		}
		for j := range c.Feeds[:i] {
			if f.sharesOffsets(&c.Feeds[j]) {
				warnings = append(warnings, fmt.Sprintf("feed %s: group: feed %s commits the same offsets, "+
					"so each may skip messages after a restart; give each feed its own group", f.Name, c.Feeds[j].Name))
			}
		}
	}
	return warnings
}

// sharesOffsets reports whether two feeds read a topic of one Kafka in the same group.
func (f *Feed) sharesOffsets(other *Feed) bool {
	a, ok := f.Options.(*kafka.Options)
	b, both := other.Options.(*kafka.Options)
	if !ok || !both || cmp.Or(a.Group, "edgecache-"+f.Name) != cmp.Or(b.Group, "edgecache-"+other.Name) {
		return false
	}
	return slices.Equal(a.Address, b.Address) && slices.ContainsFunc(a.Topic, func(t string) bool { return slices.Contains(b.Topic, t) })
}
