package guest

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/plugins/artifact"
)

// A Manifest describes a plugin. It is in a file beside the module, for example
// x.yaml beside x.wasm, or in the module's custom section edgecache.manifest.
type Manifest struct {
	Name    string `yaml:"name"`
	Version string `yaml:"version"`
	Kind    string `yaml:"kind"` // filter, adapter, handler
	ABI     string `yaml:"abi"`  // "1.0", or a later one if the module uses something that only that has
	Limits  Limits `yaml:"limits"`

	Settings []string `yaml:"settings"` // the keys that the plugin's configuration may have; none: any

	// These are for filters. A handler may have Needs.Headers.
	Needs Needs  `yaml:"needs"`
	May   []May  `yaml:"may"`
	Hides string `yaml:"hides"` // true; false if it only prefers; or config.KEY if it hides only with that setting; "": true

	// These are for adapters.
	HTTP []string `yaml:"http"` // origins that the plugin must reach; *: all that the operator allows
	KV   bool     `yaml:"kv"`   // the plugin keeps values on the node

	Sockets []string `yaml:"sockets"` // the kinds of sockets that the plugin opens: tcp, tls, unix; since ABI 1.3
	DNS     bool     `yaml:"dns"`     // the plugin looks up names in the DNS; since ABI 1.3
}

// Kinds of plugins.
const (
	KindFilter  = "filter"
	KindAdapter = "adapter"
	KindHandler = "handler" // since ABI 1.5
)

// Needs are the attributes that a filter gets with each call. The slots are in
// this order: headers, query, attrs, record.
type Needs struct {
	Headers []string `yaml:"headers"` // headers of the request, in lower case
	Query   []string `yaml:"query"`   // parameters of the request
	Attrs   []string `yaml:"attrs"`   // some of the values in attributes
	Record  []string `yaml:"record"`  // of the record: kind, tags, or keys of its metadata; since ABI 1.2
	Meta    []string `yaml:"meta"`    // metadata keys of each instance

	Instance []string `yaml:"instance"` // more about each instance: some of the values in fields; since ABI 1.1
}

// Limits are what a plugin needs, within the limits of the host.
type Limits struct {
	MemoryPages     uint32 `yaml:"memory_pages"`      // of 64 KiB each; 0: 1024 for a filter, and otherwise 4096
	Fuel            int32  `yaml:"fuel"`              // for a call; 0: no limit, or 150 000 beside FuelPerInstance
	FuelPerInstance int32  `yaml:"fuel_per_instance"` // for a filter: additional fuel for each instance in the frame; 0: 500 beside Fuel
}

// A May is something that a filter may do to answers.
type May string

// What filters do to answers.
const (
	MayDrop    May = "drop"
	MayReorder May = "reorder" // change the order of instances and, since ABI 1.7, their weights and priorities
	MayDeny    May = "deny"
	MayRewrite May = "rewrite" // change documents; since ABI 1.2
)

var mays = []May{MayDrop, MayReorder, MayDeny, MayRewrite}

// These are attributes that are neither headers nor parameters.
// client.zone#hash is a number, the 32-bit FNV-1a hash of the zone.
const (
	AttrZone     = "client.zone"
	AttrZoneHash = "client.zone#hash"
	AttrIP       = "client.ip"
	AttrToken    = "client.token" // the name of the client's token; since ABI 1.2
)

var attributes = []string{AttrZone, AttrZoneHash, AttrIP, AttrToken}

// These are the values in Needs.Record that are not keys of the metadata.
const (
	RecordKind = "kind"
	RecordTags = "tags" // one on each line
)

// Filters get these fields of instances only if they ask for them.
const (
	FieldNode       = "node"
	FieldRegion     = "region"
	FieldRegistered = "registered"
	FieldTags       = "tags"
	FieldMetadata   = "metadata" // all keys and values; since ABI 1.4
	FieldPriority   = "priority" // since ABI 1.7
)

var fields = []string{FieldNode, FieldRegion, FieldRegistered, FieldTags, FieldMetadata, FieldPriority}

const (
	maxManifest = artifact.MaxManifest

	usualFilterPages  = 1024  // 64 MiB
	usualAdapterPages = 4096  // 256 MiB
	filterPages       = 4096  // the most that a filter may have
	adapterPages      = 16384 // the most that an adapter may have
)

// isWithin reports whether a manifest is the one in the module.
func isWithin(manifest, binary []byte) bool {
	section := manifestWithin(binary)
	return section != nil && bytes.Equal(manifest, section)
}

// ParseManifest reads a manifest and sets the defaults. The error names all
// mistakes.
func ParseManifest(text []byte) (*Manifest, error) { return parseManifest(text, &Manifest{}) }

// parseManifest is ParseManifest for a manifest that has some defaults already.
func parseManifest(text []byte, m *Manifest) (*Manifest, error) {
	if len(text) > maxManifest {
		return nil, fmt.Errorf("%d bytes, at most %d expected", len(text), maxManifest)
	}
	if err := strictyaml.Unmarshal(text, m); err != nil {
		return nil, err
	}
	m.Limits.complete(m.Kind)
	if err := m.validate(); err != nil {
		return nil, err
	}
	return m, nil
}

// complete sets the limits that the manifest leaves out.
func (l *Limits) complete(kind string) {
	if kind == KindAdapter || kind == KindHandler {
		l.MemoryPages = cmp.Or(l.MemoryPages, usualAdapterPages)
		return
	}
	l.MemoryPages = cmp.Or(l.MemoryPages, usualFilterPages)
	if l.Fuel != 0 || l.FuelPerInstance != 0 {
		l.Fuel, l.FuelPerInstance = cmp.Or(l.Fuel, callFuel), cmp.Or(l.FuelPerInstance, InstanceFuel)
	}
}

var (
	pluginName = regexp.MustCompile(`^[a-z0-9.-]{1,63}$`)
	headerName = regexp.MustCompile("^[a-z0-9!#$%&'*+.^_`|~-]{1,256}$")
)

func (m *Manifest) validate() error {
	errs := []error{CheckName(m.Name)}
	add := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if !slices.Contains([]string{KindFilter, KindAdapter, KindHandler}, m.Kind) {
		add("kind: %q: filter, adapter or handler expected", m.Kind)
	}
	var major, minor int
	if n, err := fmt.Sscanf(m.ABI, "%d.%d", &major, &minor); n != 2 || err != nil {
		add("abi: %q: \"%d.%d\" expected", m.ABI, abiMajor, abiMinor)
	} else if major != abiMajor || minor > abiMinor {
		add("abi: %s: this host has %d.%d; a module for a newer one does not run here", m.ABI, abiMajor, abiMinor)
	}
	switch m.Kind {
	case KindAdapter:
		errs = append(errs, m.validateAdapter(), m.Limits.validate(adapterPages, mostAdapterFuel))
	case KindHandler:
		errs = append(errs, m.validateHandler(), m.Limits.validate(adapterPages, mostAdapterFuel))
	default:
		errs = append(errs, m.validateFilter(), m.Limits.validate(filterPages, MostFuel))
	}
	return errors.Join(append(errs, m.validateHides(), m.since(minor))...)
}

// hidesBySetting begins a value of Hides that names a setting.
const hidesBySetting = "config."

func (m *Manifest) validateHides() error {
	setting, bySetting := strings.CutPrefix(m.Hides, hidesBySetting)
	switch {
	case m.Hides == "":
	case m.Kind != KindFilter:
		return errors.New("hides: of filters only")
	case m.Hides == "true":
	case bySetting && !slices.Contains(m.Settings, setting): // a misspelled key would turn the protection off
		return fmt.Errorf("hides: %s: a key that is listed in settings expected", m.Hides)
	case !bySetting && m.Hides != "false":
		return fmt.Errorf("hides: %q: true, false or %sKEY expected", m.Hides, hidesBySetting)
	case slices.Contains(m.May, MayDeny) || slices.Contains(m.May, MayRewrite):
		return fmt.Errorf("hides: %s: a filter that may deny or rewrite always hides; leave the key out", m.Hides)
	}
	return nil
}

// OnlyPrefers reports whether a filter with this configuration keeps nothing secret from clients.
func (m *Manifest) OnlyPrefers(config map[string]any) bool {
	if setting, ok := strings.CutPrefix(m.Hides, hidesBySetting); ok {
		return config[setting] == nil || config[setting] == false
	}
	return m.Hides == "false" || !slices.ContainsFunc(m.May, func(may May) bool { return may != MayReorder })
}

// minor returns the second number of a valid manifest's ABI.
func (m *Manifest) minor() (minor int) {
	_, _ = fmt.Sscanf(m.ABI, "%d.%d", new(int), &minor) // validate has checked it
	return minor
}

// ShowsAddress reports whether a handler without needs.headers gets the client's address among all headers. A script asks for it by name.
func (m *Module) ShowsAddress() bool { return !m.IsScript() && m.Manifest.minor() >= 8 }

// since returns an error if the manifest has something that its ABI does not.
func (m *Manifest) since(minor int) error {
	var errs []error
	for _, has := range []struct {
		what  string
		uses  bool
		since int
	}{
		{"needs.instance", len(m.Needs.Instance) > 0, 1},
		{"needs.record", len(m.Needs.Record) > 0, 2},
		{"needs.attrs: " + AttrToken, slices.Contains(m.Needs.Attrs, AttrToken), 2},
		{"may: rewrite", slices.Contains(m.May, MayRewrite), 2},
		{"sockets", len(m.Sockets) > 0, 3},
		{"dns", m.DNS, 3},
		{"needs.instance: " + FieldMetadata, slices.Contains(m.Needs.Instance, FieldMetadata), 4},
		{"kind: " + KindHandler, m.Kind == KindHandler, 5},
		{"needs.instance: " + FieldPriority, slices.Contains(m.Needs.Instance, FieldPriority), 7},
	} {
		if has.uses && minor < has.since {
			errs = append(errs, fmt.Errorf("%s: ABI %d.%d does not have it; abi: \"%d.%d\" expected", has.what, abiMajor, minor, abiMajor, has.since))
		}
	}
	return errors.Join(errs...)
}

func (m *Manifest) validateFilter() error {
	var errs []error
	add := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	for _, a := range m.Needs.Attrs {
		if !slices.Contains(attributes, a) {
			add("needs.attrs: %q: one of %s expected", a, strings.Join(attributes, ", "))
		}
	}
	for _, f := range m.Needs.Instance {
		if !slices.Contains(fields, f) {
			add("needs.instance: %q: some of %s expected", f, strings.Join(fields, ", "))
		}
	}
	errs = append(errs, m.Needs.validateHeaders())
	if n := m.Needs.slots(); n > MaxSlots {
		add("needs: %d headers, parameters, attributes and values of the record, at most %d expected", n, MaxSlots)
	}
	if n := len(m.Needs.Meta); n > MaxSlots {
		add("needs.meta: %d keys, at most %d expected", n, MaxSlots)
	}
	errs = append(errs, CheckMay(m.May))
	if len(m.HTTP) > 0 || m.KV {
		add("http, kv: a filter has no I/O; of adapters only")
	}
	if len(m.Sockets) > 0 || m.DNS {
		add("sockets, dns: a filter has no I/O; of adapters only")
	}
	return errors.Join(errs...)
}

func (n *Needs) validateHeaders() error {
	var errs []error
	for _, h := range n.Headers {
		if !headerName.MatchString(h) {
			errs = append(errs, fmt.Errorf("needs.headers: %q: the name of a header in lower case expected", h))
		}
	}
	return errors.Join(errs...)
}

func (m *Manifest) validateHandler() error {
	n, errs := &m.Needs, []error{m.Needs.validateHeaders()}
	if len(n.Query)+len(n.Attrs)+len(n.Record)+len(n.Meta)+len(n.Instance) > 0 {
		errs = append(errs, errors.New("needs: a handler reads the request itself; only needs.headers expected"))
	}
	if len(m.May) > 0 || m.Limits.FuelPerInstance != 0 {
		errs = append(errs, errors.New("may, limits.fuel_per_instance: of filters only"))
	}
	if len(m.HTTP)+len(m.Sockets) > 0 || m.KV || m.DNS {
		errs = append(errs, errors.New("http, kv, sockets, dns: of adapters only; a handler reaches its own mirror, and those in allow of its entry in filters"))
	}
	return errors.Join(errs...)
}

func (m *Manifest) validateAdapter() error {
	var errs []error
	if m.Needs.slots()+len(m.Needs.Meta)+len(m.Needs.Instance)+len(m.May) > 0 || m.Limits.FuelPerInstance != 0 {
		errs = append(errs, errors.New("needs, may, limits.fuel_per_instance: of filters only"))
	}
	for _, kind := range m.Sockets {
		if kind != allowlist.TCP && kind != allowlist.TLS && kind != allowlist.Unix {
			errs = append(errs, fmt.Errorf("sockets: %q: some of tcp, tls, unix expected; the operator's allow names the hosts", kind))
		}
	}
	for i, text := range m.HTTP {
		if text == allowlist.Any {
			continue
		}
		if _, err := allowlist.Parse(text); err != nil {
			errs = append(errs, fmt.Errorf("http[%d]: %w", i, err))
		} else if len(strings.Fields(text)) > 1 {
			errs = append(errs, fmt.Errorf("http[%d]: %q: networks are granted by the operator's allow; an origin expected", i, text))
		}
	}
	return errors.Join(errs...)
}

func (l *Limits) validate(pages uint32, fuel int32) error {
	var errs []error
	if l.MemoryPages > pages {
		errs = append(errs, fmt.Errorf("limits.memory_pages: %d, at most %d (%d MiB) expected", l.MemoryPages, pages, pages/16))
	}
	if l.Fuel < 0 || l.Fuel > fuel {
		errs = append(errs, fmt.Errorf("limits.fuel: %d, at most %d expected", l.Fuel, fuel))
	}
	if l.FuelPerInstance < 0 || l.FuelPerInstance > fuel {
		errs = append(errs, fmt.Errorf("limits.fuel_per_instance: %d, at most %d expected", l.FuelPerInstance, fuel))
	}
	return errors.Join(errs...)
}

func (n *Needs) slots() int {
	return len(n.Headers) + len(n.Query) + len(n.Attrs) + len(n.Record)
}

// CheckName returns an error if a plugin cannot have this name.
func CheckName(name string) error {
	if !pluginName.MatchString(name) {
		return fmt.Errorf("name: %q: 1 to 63 of a-z 0-9 . - expected", name)
	}
	return nil
}

// CheckMay returns an error if a list contains something that no filter can do.
func CheckMay(list []May) error {
	var errs []error
	for _, may := range list {
		if !slices.Contains(mays, may) {
			errs = append(errs, fmt.Errorf("may: %q: some of %s expected", may, Joined(mays)))
		}
	}
	return errors.Join(errs...)
}

// Joined returns a list as text, for errors.
func Joined(list []May) string {
	text := make([]string, len(list))
	for i, m := range list {
		text[i] = string(m)
	}
	return strings.Join(text, ", ")
}
