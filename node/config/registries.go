package config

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
	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/base/units"
	"github.com/edgecache/edgecache/internal/model/consulkv"
	"github.com/edgecache/edgecache/internal/model/ondown"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/consul"
	"github.com/edgecache/edgecache/registry/redis"
	"github.com/edgecache/edgecache/registry/tools"
)

// A Registry is one entry of the list `registries`. It has the keys that
// all types of registries share, and the Options of its own type.
type Registry struct {
	Name            string           `yaml:"name"`
	Type            string           `yaml:"type"`
	Kind            registry.Kind    `yaml:"kind"`
	Services        registry.Strings `yaml:"services"`  // patterns of the names that the registry has
	Ask             string           `yaml:"ask"`       // the name to ask the registry for
	Warm            registry.Strings `yaml:"warm"`      // auto, all, watched, or a list of names
	WarmRate        units.Rate       `yaml:"warm_rate"` // calls a second for spare copies, of all members together
	Watch           bool             `yaml:"watch"`
	Timeout         time.Duration    `yaml:"timeout"`
	Retries         int              `yaml:"retries"`
	Rate            units.Rate       `yaml:"rate"` // calls a second; 0: unlimited
	OnDown          string           `yaml:"on_down"`
	Documents       bool             `yaml:"documents"` // keep the documents as the registry sent them
	cache.Overrides `yaml:",inline"`

	Options any `yaml:"-"` // a pointer to the Options of the type; nil if there is no such type

	HardTimeout time.Duration `yaml:"-"` // see [cache.Registry]; 0 if timeout is set, which then ends each call

	Unchecked bool `yaml:"-"` // its plugin is not downloaded; see [Config.WithoutDownloads]
}

// mergeOptions are the Options of the type merge. It unites other registries,
// and has no source of its own.
type mergeOptions struct {
	Of []string `yaml:"of"`
}

// defaultRegistry returns the defaults of a type for a kind. An empty kind means
// that of the type.
func defaultRegistry(name string, t registryType, kind registry.Kind) Registry {
	r := Registry{
		Type: name, Kind: cmp.Or(kind, registry.KindService),
		Services: registry.Strings{"*"}, Ask: "{name}", Warm: registry.Strings{"auto"}, WarmRate: cache.DefaultWarmRate,
		Watch: true, Timeout: 2 * time.Second, Retries: 2, Rate: 200, OnDown: "auto", Documents: true,
		Options: t.options(),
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
func (r *Registry) fields() []strictyaml.Field {
	fields := strictyaml.Fields(reflect.ValueOf(r).Elem())
	if r.Options == nil {
		return fields
	}
	return append(fields, strictyaml.Fields(reflect.ValueOf(r.Options).Elem())...)
}

// usedFields returns the keys that have an effect for the entry's type.
func (r *Registry) usedFields() (used []strictyaml.Field) {
	for _, f := range r.fields() {
		if r.offers(f.Key) {
			used = append(used, f)
		}
	}
	return used
}

// offers reports whether an entry of this type may have a key.
func (r *Registry) offers(key string) bool { return r.Type != "http" || notForMirrors[key] == "" }

// Choose implements [strictyaml.Chooser]. The type of an entry decides which
// keys it may have.
func (r *Registry) Choose(texts map[string]string) ([]strictyaml.Field, error) {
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
	fields := r.fields()
	for i := range fields {
		fields[i].Refused = !r.offers(fields[i].Key)
	}
	return fields, nil
}

// Validate returns all mistakes in the keys that all types have.
func (r *Registry) Validate() error {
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
				bad("warm: %s stands alone; auto, all, watched, or a list of names expected", name)
			}
		} else if err := registry.CheckName(name); err != nil {
			bad("warm[%d]: %w", i, err)
		}
	}
	if !(r.WarmRate > 0) {
		bad("warm_rate: %v: calls a second expected, more than 0; to prefetch nothing, set warm: watched", r.WarmRate)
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
	if r.OnDown != "auto" && r.OnDown != "next" && r.OnDown != "fail" {
		bad("on_down: %q: auto, next or fail expected", r.OnDown)
	}
	return errors.Join(errs...)
}

// leastHardTimeout is how long a call may go on if nobody has set a timeout, unless clients wait longer.
const leastHardTimeout = 10 * time.Second

// CallLimit returns the longest time that the adapter has for one call.
func (r *Registry) CallLimit() time.Duration { return max(r.Timeout, r.HardTimeout) }

// AddressKey returns the key that says where the registry is, as --set takes it.
// If the entry sets none, it returns the key of the entry itself.
func (r *Registry) AddressKey() string {
	key := "registries." + r.ConfiguredName()
	for _, f := range r.fields() {
		if (f.Key == "address" || f.Key == "path" || f.Key == "agents") && !f.Value.IsZero() {
			return key + "." + f.Key
		}
	}
	return key
}

// ConfiguredName returns the name of the entry in the configuration that r comes from.
func (r *Registry) ConfiguredName() string {
	if r.Kind == registry.KindKeys {
		return strings.TrimSuffix(r.Name, keysSuffix)
	}
	return r.Name
}

var warmModes = []string{"auto", "all", "watched", "none"}

// warmMode returns one of warmModes, or "" if Warm has names.
func (r *Registry) warmMode() string {
	switch word := strings.Join(r.Warm, ", "); word {
	case "all", "watched":
		return word
	case "none", "false", "False", "FALSE", "no", "off":
		return "none"
	case "auto", "true", "True", "TRUE", "yes", "on":
		return "auto"
	}
	return ""
}

// autoWarmNames is how many names `warm: auto` loads at once.
const autoWarmNames = 1000

// CacheOptions returns the options of the cache for this entry, without the source.
func (r *Registry) CacheOptions() cache.Registry {
	reg := cache.Registry{
		Name: r.Name, Type: r.Type, Kind: r.Kind, Services: r.Services, Ask: r.Ask, Shape: r.Shape(), FormerShape: r.FormerShape(),
		Watch: r.Watch, Timeout: r.Timeout, HardTimeout: r.HardTimeout, Retries: r.Retries, Rate: float64(r.Rate), WarmRate: float64(r.WarmRate),
		OnDown: ondown.Policy(r.OnDown), Overrides: r.Overrides, Plugin: r.Type == "wasm",
	}
	switch r.warmMode() {
	case "all":
		reg.WarmAll = true
	case "watched":
		reg.WarmWatched = true
	case "none":
	case "auto":
		reg.WarmWatched, reg.WarmUpTo = true, autoWarmNames
		if r.Type == "consul" {
			reg.WarmUpTo++ // Consul lists itself
		}
	default:
		reg.Warm = r.Warm
	}
	if o, ok := r.Options.(*redis.Options); ok && r.FallbackTTL == nil {
		reg.Overrides.FallbackTTL = &o.Poll
	}
	if merge, ok := r.Options.(*mergeOptions); ok {
		reg.Of = merge.Of
	}
	return reg
}

// Mirror returns a copy of the options of a registry of type http, or nil for any other.
func (r *Registry) Mirror() *mirror.Options {
	given, ok := r.Options.(*MirrorOptions)
	if !ok {
		return nil
	}
	o := given.withAuth()
	o.Name, o.Timeout, o.StaleWhileRevalidate = r.Name, r.Timeout, r.StaleWhileRevalidate
	return new(o.WithDefaults())
}

// Purges returns what the changes of a Redis purge in mirrors. Other types have none.
func (r *Registry) Purges() []redis.Purge {
	if o, ok := r.Options.(*redis.Options); ok {
		return o.Purges
	}
	return nil
}

// prefixes returns those of the option kv, each once.
func (r *Registry) prefixes() []string {
	if o, ok := r.Options.(*consul.Options); ok {
		return slices.Compact(slices.Sorted(slices.Values(o.KV)))
	}
	return nil
}

// keysSuffix follows the name of a registry in that of the registry for its keys.
const keysSuffix = ".kv"

// keys returns the registry for the keys of r, or false if it caches none.
func (r *Registry) keys() (Registry, bool) {
	var names registry.Strings
	for _, prefix := range r.prefixes() {
		names = append(names, consulkv.Name(prefix))
	}
	if names == nil {
		return Registry{}, false
	}
	keys, o := *r, r.Options.(*consul.Options).OfKeys()
	keys.Name, keys.Kind, keys.Options = r.Name+keysSuffix, registry.KindKeys, &o
	keys.Services, keys.Warm, keys.Ask, keys.Documents = names, names, "{name}", true
	return keys, true
}

// Shape returns the value of cache.Registry.Shape.
func (r *Registry) Shape() string { return digestOf(r.Type, r.shapingOptions(), notInShape) }

// FormerShape returns the shape as release 0.3 has stored it.
func (r *Registry) FormerShape() string {
	except := slices.DeleteFunc(slices.Clone(notInShape), func(key string) bool { return key == "fallback_ttl" })
	return digestOf(r.Type, r.shapingOptions(), except)
}

// Scope returns the value of cache.Registry.Scope: a digest of what equal
// options may stand for on different nodes. machine tells a node's loopback
// and sockets from those of other machines.
func (r *Registry) Scope(src registry.Source, policy cache.Policy, machine func(namespace string) string) string {
	scope := map[string]any{}
	var texts []string
	if src, ok := src.(resolver); ok {
		texts = src.Resolved()
		scope["resolved"] = slices.Clone(texts)
	}
	if who := authOf(r).SigV4.Principal(); who != "" {
		scope["principal"] = who
	}
	namespace := ""
	if slices.Contains(localByDefault, r.Type) {
		namespace = "net"
	}
	for _, o := range optionsOf(r.fields()) {
		text, _ := o.value.(string)
		switch {
		case o.key == "listen": // a mirror on the loopback still asks an origin elsewhere
		case o.key == "token":
			scope[o.path], _ = outbound.HeaderValue(text)
		case o.namesToken():
			scope[strings.TrimSuffix(o.path, "_file")], _ = textfile.ReadSecret(text) // the adapter reports a file that it cannot read
		case o.key == "via", o.key == "allow" && strings.HasPrefix(strings.TrimSpace(text), "unix:"),
			o.key == "address" && (strings.HasPrefix(text, "/") || strings.HasPrefix(text, "unix:")):
			namespace = "mnt"
		case o.key == "address":
			namespace = ""
			fallthrough
		default:
			texts = append(texts, strings.Fields(text)...)
		}
	}
	if slices.ContainsFunc(texts, onLoopback) {
		namespace = "net"
	}
	// Every Consul agent of a datacenter passes on the answers of the same
	// servers, unless it sorts them by their distance from itself.
	if o, ok := r.Options.(*consul.Options); namespace != "" && (!ok || o.Near == "_agent") {
		scope["machine"] = machine(namespace)
	}
	if r.Type == "redis" { // its records carry windows that are derived from these
		scope["windows"] = []any{policy.TTL, policy.StaleWhileRevalidate, policy.StaleIfError}
		// Release 0.9 has this in its digest, and shares only with nodes that have the same.
		scope["keys"] = "any"
	}
	return outbound.Identity(scope)
}

// TokenFiles returns the files whose content counts in [Registry.Scope].
func (r *Registry) TokenFiles() (paths []string) {
	for _, o := range optionsOf(r.fields()) {
		if path, ok := o.value.(string); ok && o.namesToken() {
			paths = append(paths, path)
		}
	}
	return paths
}

// SettingsDigest returns a digest of all that the registry's source is opened with. That
// leaves out the keys of freshness that only the cache reads.
func (r *Registry) SettingsDigest() string {
	ofSource := func(key string) bool { return r.Type == "http" && key == "stale_while_revalidate" }
	return settingsOf(r.fields(), slices.DeleteFunc(freshnessKeys(), ofSource)...)
}

// AllRegistries returns the configured registries, and after them one for the keys
// of each Consul with the option kv. Keys have a registry of their own, so that
// neither their failures nor a change of the prefixes concern the services.
func (c *Config) AllRegistries() []Registry {
	all := slices.Clone(c.Registries)
	for i := range c.Registries {
		if keys, ok := c.Registries[i].keys(); ok {
			all = append(all, keys)
		}
	}
	return all
}

func (c *Config) validateRegistries(m *strictyaml.Mistakes) {
	byName := map[string]*Registry{}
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
			if swr := own.StaleWhileRevalidate; swr != nil && *swr < 0 {
				m.Add(at+".stale_while_revalidate", "%s is negative", *swr)
			}
			own = cache.Overrides{StaleIfError: own.StaleIfError, FallbackTTL: own.FallbackTTL, RefreshAhead: own.RefreshAhead, Recheck: own.Recheck}
		}
		m.Section(at, validateOverrides(c.Cache.Policy, own))
		if o, ok := r.Options.(interface{ Validate() error }); ok {
			m.Section(at, o.Validate())
		}
	}
	partOf := map[string]string{}
	for i := range c.Registries {
		r := &c.Registries[i]
		m.Section(fmt.Sprintf("registries[%d]", i), validateFrom(r, byName))
		merge, ok := r.Options.(*mergeOptions)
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

func validatePart(merge, part *Registry, name string) error {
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

// validateFrom returns an error if the registry whose servers a registry of type
// tools asks does not exist, or lists something else.
func validateFrom(r *Registry, byName map[string]*Registry) error {
	o, ok := r.Options.(*tools.Options)
	if !ok || o.From == "" {
		return nil
	}
	switch from := byName[o.From]; {
	case from == nil:
		return fmt.Errorf("from: there is no registry %q", o.From)
	case from.Type != "" && from.Kind != registry.KindMCP:
		return fmt.Errorf("from: %q serves kind %s; a registry of kind mcp expected", o.From, from.Kind)
	}
	return nil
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
