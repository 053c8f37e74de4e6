package adapter

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"reflect"
	"runtime"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/outbound"
	"github.com/edgecache/edgecache/origin"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// Options configure a registry whose adapter is a plugin. The fields with a
// yaml key are keys of the registry's configuration, and the program sets the
// others.
type Options struct {
	Plugin   string            `yaml:"plugin"`             // path of the module, or builtin:NAME
	Manifest string            `yaml:"manifest,omitempty"` // path of its manifest; "": the file beside the module, or a section in it
	SHA256   string            `yaml:"sha256,omitempty"`   // the hash that the module must have; "": any
	Config   map[string]any    `yaml:"config,omitempty"`   // the plugin's own configuration
	Allow    registry.Strings  `yaml:"allow,omitempty"`    // origins that the plugin may reach, as in "http://eureka.internal:8761 10.0.0.0/8"
	Secrets  map[string]Secret `yaml:"secrets,omitempty"`  // by name; each replaces ${secret.NAME} in headers of requests
	TLS      TLS               `yaml:"tls,omitempty"`
	Proxy    string            `yaml:"proxy,omitempty"` // the URL of an HTTP proxy for all requests; "": none
	Poll     time.Duration     `yaml:"poll"`            // the longest time between two calls of ec_poll
	Pool     int               `yaml:"pool,omitempty"`  // the greatest number of instances for lookups; 0: 16

	Name      string         `yaml:"-"` // the registry's name
	Documents bool           `yaml:"-"` // keep the documents of records and versions
	Timeout   time.Duration  `yaml:"-"` // the time limit of one lookup or list; 0: only that of its context
	Logger    *slog.Logger   `yaml:"-"` // nil: discard
	Trace     registry.Trace `yaml:"-"` // nil: off

	interpreted bool // run on wazero's interpreter, see Trial
}

// TLS has the fields of TLS in package registry/fetch. They apply to all origins in
// Allow, which are the only ones that the plugin can reach. The plugin never sees
// the key.
type TLS outbound.TLS

func (t TLS) load() (*tls.Config, error) { return outbound.TLS(t).Config(outbound.CAReplace) }

// A Secret is a file whose text the host puts into headers of requests to some
// origins.
type Secret struct {
	File string           `yaml:"file"`
	To   registry.Strings `yaml:"to,omitempty"` // origins that may see the secret; none: the one entry of allow
}

// Defaults returns the options of an adapter without any configuration.
func Defaults() Options { return Options{Poll: 10 * time.Second} }

const (
	usualPool = 16
	leastPoll = 100 * time.Millisecond
)

// Validate returns all mistakes at once. Each begins with its key.
func (o *Options) Validate() error {
	errs := []error{o.source().Validate()}
	add := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if _, err := origin.ParseList("allow", o.Allow); err != nil {
		errs = append(errs, err)
	}
	for _, name := range slices.Sorted(maps.Keys(o.Secrets)) {
		s := o.Secrets[name]
		if s.File == "" {
			add("secrets.%s.file: the path of a file expected", name)
		}
		if _, err := origin.ParseList("secrets."+name+".to", s.To); err != nil {
			errs = append(errs, err)
		}
		if len(s.To) == 0 && len(o.Allow) > 1 {
			add("secrets.%s.to: allow has %d entries; the origins that may see the secret expected", name, len(o.Allow))
		}
	}
	if _, err := o.TLS.load(); err != nil {
		errs = append(errs, err)
	}
	if _, err := outbound.ProxyAddress(o.Proxy); err != nil {
		add("proxy: %w", err)
	}
	if o.Poll < leastPoll {
		add("poll: %s: %s or more expected", o.Poll, leastPoll)
	}
	if o.Pool < 0 || o.Pool > guest.MaxPool {
		add("pool: %d: 1 to %d expected, or 0 for %d", o.Pool, guest.MaxPool, usualPool)
	}
	return errors.Join(append(errs, guest.CheckConfig(o.Config))...)
}

func (o *Options) source() guest.Source {
	return guest.Source{Kind: guest.KindAdapter, Name: o.Name, Plugin: o.Plugin, Manifest: o.Manifest, SHA256: o.SHA256}
}

func (o *Options) pool() int {
	if o.Pool > 0 {
		return o.Pool
	}
	return usualPool
}

// same reports whether two options have the same configuration.
func (o *Options) same(p *Options) bool {
	a, b := *o, *p
	a.Logger, a.Trace, b.Logger, b.Trace = nil, nil, nil, nil
	return reflect.DeepEqual(a, b)
}

// identity returns a hash of everything on which the records depend: the module
// and its configuration.
func (o *Options) identity(m *guest.Module) string {
	return "wasm:" + outbound.Identity(m.SHA256, o.Config, o.Allow, o.Secrets, outbound.TLS(o.TLS).ShortIdentity(), o.Documents)
}

// warm returns how many instances are started before they are needed.
func (o *Options) warm() int { return min(o.pool(), runtime.GOMAXPROCS(0), 2) }
