package adapter

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"reflect"
	"runtime"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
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
	Managed  bool              `yaml:"managed,omitempty"`  // it follows edgecache plugin deploy
	Config   map[string]any    `yaml:"config,omitempty"`   // the plugin's own configuration
	Allow    registry.Strings  `yaml:"allow,omitempty"`    // origins that the plugin may reach, as in "http://eureka.internal:8761 10.0.0.0/8"
	Via      map[string]string `yaml:"via,omitempty"`      // by origin, the Unix socket that carries its requests
	Secrets  map[string]Secret `yaml:"secrets,omitempty"`  // by name; each replaces ${secret.NAME} in headers of requests
	Auth     Auth              `yaml:"auth,omitempty"`
	TLS      TLS               `yaml:"tls,omitempty"`
	Proxy    string            `yaml:"proxy,omitempty"` // the URL of an HTTP proxy for all requests, or environment; "": none
	Poll     time.Duration     `yaml:"poll"`            // the longest time between two calls of ec_poll
	Pool     int               `yaml:"pool,omitempty"`  // the greatest number of instances for lookups; 0: 16

	Resolvers registry.Strings `yaml:"resolvers,omitempty"` // the servers that dns_lookup asks; none: those of the system

	Name      string         `yaml:"-"` // the registry's name
	Kind      registry.Kind  `yaml:"-"` // of its records; "": services
	Documents bool           `yaml:"-"` // keep the documents of records and versions
	Timeout   time.Duration  `yaml:"-"` // the time limit of one lookup or list; 0: only that of its context
	Logger    *slog.Logger   `yaml:"-"` // nil: discard
	Trace     registry.Trace `yaml:"-"` // nil: off
	Loaded    *guest.Module  `yaml:"-"` // runs in place of what the files have, for one change; nil: they are read

	interpreted bool // run on wazero's interpreter, see Trial
}

// TLS has the fields of TLS in package registry/fetch. They apply to all origins in
// Allow, which are the only ones that the plugin can reach. The plugin never sees
// the key.
type TLS outbound.TLS

func (t TLS) load(logger *slog.Logger) (certs.Client, error) {
	return outbound.TLS(t).Load(outbound.CAReplace, logger)
}

// A Secret is a file whose text the host puts into headers of requests to some
// origins, or gives to the module.
type Secret struct {
	File string           `yaml:"file"`
	To   registry.Strings `yaml:"to,omitempty"` // origins that may see the secret; none: the one entry of allow

	Reveal bool `yaml:"reveal,omitempty" json:",omitempty"` // the module may read the secret with secret_get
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
	for i, server := range o.Resolvers {
		if _, _, err := parseResolver(server); err != nil {
			add("resolvers[%d]: %w", i, err)
		}
	}
	granted, _, err := allowlist.ParseAllow("allow", o.Allow)
	if err == nil {
		_, err = allowlist.ParseVia("via", o.Via, granted)
	}
	errs = append(errs, err)
	for _, name := range slices.Sorted(maps.Keys(o.Secrets)) {
		s := o.Secrets[name]
		if s.File == "" {
			add("secrets.%s.file: the path of a file expected", name)
		}
		if _, err := allowlist.ParseList("secrets."+name+".to", s.To); err != nil {
			errs = append(errs, err)
		}
		if len(s.To) == 0 && !s.Reveal && len(granted) > 1 {
			add("secrets.%s.to: allow has %d origins; those that may see the secret expected", name, len(granted))
		}
	}
	errs = append(errs, o.checkAuth())
	if _, err := o.TLS.load(nil); err != nil {
		errs = append(errs, err)
	}
	if _, err := outbound.ParseProxy(o.Proxy); err != nil {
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
	a.Logger, a.Trace, b.Logger, b.Trace, a.Loaded = nil, nil, nil, nil, b.Loaded
	return reflect.DeepEqual(a, b)
}

// identity returns a hash of everything on which the records depend: the module
// and its configuration.
func (o *Options) identity(m *guest.Module) string {
	parts := []any{m.SHA256, o.Config, o.Allow, o.Secrets, outbound.TLS(o.TLS).ShortIdentity(), o.Documents}
	if len(o.Via) > 0 { // identities from before this key are on disk
		parts = append(parts, o.Via)
	}
	if len(o.Resolvers) > 0 {
		parts = append(parts, o.Resolvers)
	}
	return "wasm:" + o.Auth.Identity(outbound.Identity(parts...))
}

// warm returns how many instances are started before they are needed.
func (o *Options) warm() int { return min(o.pool(), runtime.GOMAXPROCS(0), 2) }
