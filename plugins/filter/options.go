package filter

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"runtime"
	"slices"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/plugins/artifact"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// Options are one entry of the list `filters` in the configuration.
type Options struct {
	Name       string            `yaml:"name"`
	Plugin     string            `yaml:"plugin"`             // path of the module, or builtin:NAME
	Manifest   string            `yaml:"manifest"`           // path of its manifest; "": the file beside the module, or a section in it
	SHA256     string            `yaml:"sha256"`             // the hash that the module must have; "": any
	Managed    bool              `yaml:"managed"`            // it follows edgecache plugin deploy
	Registries registry.Strings  `yaml:"registries"`         // patterns of the registries whose answers it filters
	Services   registry.Strings  `yaml:"services"`           // patterns of the services whose answers it filters
	Config     map[string]any    `yaml:"config"`             // the plugin's own configuration
	Allow      registry.Strings  `yaml:"allow"`              // of a handler: the names of further mirrors that it may fetch from
	Bindings   map[string]string `yaml:"bindings,omitempty"` // of a handler: the registries that it may read, by the names that it knows them by
	May        []guest.May       `yaml:"may"`                // what the filter is allowed to do
	MinKeep    int               `yaml:"min_keep,omitempty"` // if a verdict leaves fewer instances, the answer has all
	OnFailure  string            `yaml:"on_failure"`         // open: answer unfiltered; closed: answer 503; "": see failsClosed
	Pool       int               `yaml:"pool"`               // the greatest number of instances; 0: four for each CPU

	OnlyHandler bool                   `yaml:"-"` // the entry is one of a mirror's `handlers`
	Secrets     []string               `yaml:"-"` // the texts in Config that are secrets, whatever their names
	Bundle      func() ([]byte, error) `yaml:"-"` // makes a script of the sources at Plugin; nil: Plugin is the module
	Sources     []string               `yaml:"-"` // the files that Bundle reads, apart from libraries
	Loaded      *guest.Module          `yaml:"-"` // runs in place of what the files have, for one change; nil: they are read

	keepUnset   bool // the configuration has no min_keep, see Options.least
	interpreted bool // run on wazero's interpreter, see Trial
}

// Defaults returns the options of a filter without any configuration.
func Defaults() Options {
	return Options{
		Registries: registry.Strings{"*"}, Services: registry.Strings{"*"},
		May: []guest.May{guest.MayDrop, guest.MayReorder},
	}
}

// SetDefaults sets o to [Defaults].
func (o *Options) SetDefaults() { *o = Defaults() }

// Choose implements [strictyaml.Chooser], to note whether min_keep is given. Its
// default depends on the module, which is read later.
func (o *Options) Choose(texts map[string]string) ([]strictyaml.Field, error) {
	o.SetDefaults()
	o.keepUnset = texts["min_keep"] == ""
	return strictyaml.Fields(reflect.ValueOf(o).Elem()), nil
}

// OnlyPrefers reports whether neither the manifest nor the options say that the filter hides anything.
func (o *Options) OnlyPrefers(m *guest.Manifest) bool {
	return m.OnlyPrefers(o.Config) && !o.protects()
}

// least returns how many instances a verdict must leave. A client can bring about a verdict
// that leaves none, so by default that gives it all instances only if they are no secret.
func (o *Options) least(m *guest.Manifest) int {
	if o.keepUnset && o.OnlyPrefers(m) && slices.Contains(m.May, guest.MayDrop) {
		return 1
	}
	return o.MinKeep
}

// failsClosed reports whether requests are refused while the filter fails.
func (o *Options) failsClosed(m *guest.Manifest) bool {
	return o.OnFailure != "open" && !o.OnlyPrefers(m)
}

// protects reports whether the options say that clients must not get past the filter.
func (o *Options) protects() bool {
	return o.OnFailure == "closed" || slices.Contains(o.May, guest.MayDeny)
}

// Validate returns all mistakes at once. Each begins with its key.
func (o *Options) Validate() error {
	errs := []error{guest.CheckName(o.Name), o.source().Validate(), guest.CheckMay(o.May)}
	add := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if !slices.Contains([]string{"", "open", "closed"}, o.OnFailure) {
		add("on_failure: %q: open or closed expected", o.OnFailure)
	}
	if o.MinKeep < 0 {
		add("min_keep: %d: 0 or more expected", o.MinKeep)
	}
	if o.MinKeep > 1 && slices.Contains(o.May, guest.MayDeny) {
		add("min_keep: %d: what a filter that may deny drops is not to be seen by whom it drops it for; at most 1 expected", o.MinKeep)
	}
	if o.Pool < 0 || o.Pool > guest.MaxPool {
		add("pool: %d: 1 to %d expected, or 0 for four for each CPU", o.Pool, guest.MaxPool)
	}
	for _, name := range slices.Sorted(maps.Keys(o.Bindings)) {
		_, err := web.ParseBinding(name, o.Bindings[name])
		if _, taken := o.Config[name]; taken {
			add("bindings: %s is a key of config too, and a script has both in env; another name expected", name)
		} else if err != nil {
			add("bindings: %w", err)
		}
	}
	return errors.Join(append(errs, guest.CheckConfig(o.Config))...)
}

// suitHandler returns an error for each key that would have no effect on a handler. The defaults pass,
// because the command check prints them.
func (o *Options) suitHandler() error {
	var errs []error
	if len(o.May) > 0 && !slices.Equal(o.May, Defaults().May) {
		errs = append(errs, errors.New("may: the plugin is a handler, which may give any response; leave the key out"))
	}
	if o.MinKeep > 1 { // files that the command check of 0.8 has printed have 1
		errs = append(errs, errors.New("min_keep: the plugin is a handler, which drops no instances; leave the key out"))
	}
	if o.OnFailure == "open" {
		errs = append(errs, errors.New("on_failure: open: the plugin is a handler, which always fails closed; leave the key out"))
	}
	return errors.Join(errs...)
}

// grant returns an error if the manifest asks for more than the options allow, or these are for another kind.
func (o *Options) grant(m *guest.Manifest) error {
	if m.Kind == guest.KindHandler {
		return o.suitHandler()
	}
	if o.OnlyHandler {
		return errors.New("a mirror's `handlers` has it, and its manifest says kind: " + m.Kind + "; kind: handler expected")
	}
	var errs []error
	if len(o.Allow) > 0 {
		errs = append(errs, errors.New("allow: only a handler fetches from mirrors, and the manifest says kind: "+m.Kind+"; leave the key out"))
	}
	if len(o.Bindings) > 0 {
		errs = append(errs, errors.New("bindings: only a handler reads registries, and the manifest says kind: "+m.Kind+"; leave the key out"))
	}
	for _, may := range m.May {
		if !slices.Contains(o.May, may) {
			errs = append(errs, fmt.Errorf("its manifest asks for may: %s, which the configuration does not grant: may: [%s] would grant it", may, guest.Joined(append(slices.Clone(o.May), may))))
		}
	}
	return errors.Join(errs...)
}

// same reports whether two options need the same generation. A generation does
// not depend on which answers it filters, and on what happens when it fails only
// through the default of min_keep.
func (o *Options) same(p *Options) bool {
	a, b := *o, *p
	a.Registries, a.Services, a.OnFailure = b.Registries, b.Services, b.OnFailure
	a.Bundle, b.Bundle, a.Secrets, a.Sources, a.Loaded = nil, nil, b.Secrets, b.Sources, b.Loaded // the module and Config stand for these
	return reflect.DeepEqual(a, b) && o.sameSettings(p)
}

// sameSettings reports whether two options tell a module to do the same.
func (o *Options) sameSettings(p *Options) bool {
	sameDefault := o.keepUnset == p.keepUnset && (!o.keepUnset || o.protects() == p.protects())
	return o.MinKeep == p.MinKeep && sameDefault && reflect.DeepEqual(o.Config, p.Config)
}

func (o *Options) source() guest.Source {
	return guest.Source{Kind: guest.KindFilter, Name: o.Name, Plugin: o.Plugin, Manifest: o.Manifest, SHA256: o.SHA256}
}

func (o *Options) load(c *guest.Cache) (*guest.Module, error) {
	if o.Loaded != nil {
		return o.Loaded, nil
	}
	if o.Bundle == nil {
		return c.Load(o.Plugin, o.Manifest, o.SHA256)
	}
	script, err := o.Bundle()
	if err != nil {
		return nil, err
	}
	return c.LoadBundle(o.Plugin, artifact.Bundle{Module: script}, o.SHA256)
}

func (o *Options) pool() int {
	if o.Pool > 0 {
		return o.Pool
	}
	return 4 * runtime.GOMAXPROCS(0)
}

var wholeReference = regexp.MustCompile(`^\$\{(env|file)\.[^}]+\}$`)

// checkReferences refuses a setting whose reference to a secret has not been replaced. A plugin
// that compares it with what clients send would admit anybody who has read the configuration.
func (o *Options) checkReferences() error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(o.Config)) {
		outbound.ReplaceTexts(o.Config[name], func(text string) string {
			if wholeReference.MatchString(text) {
				errs = append(errs, fmt.Errorf("config.%s: the plugin would get the text %s; the secret must exist", name, text))
			}
			return text
		})
	}
	return errors.Join(errs...)
}
