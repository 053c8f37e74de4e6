package mcp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/fetch"
)

// official is the address of the official registry.
const official = "https://registry.modelcontextprotocol.io"

// Options configure a Source. The fields with a YAML name are keys of the
// registry's configuration. The program sets the others.
type Options struct {
	Address   registry.Strings  `yaml:"address,omitempty"` // base URLs, tried in order; none: the official registry
	Token     string            `yaml:"token,omitempty"`
	TokenFile string            `yaml:"token_file,omitempty"` // read before each request, so that it can be renewed
	Headers   map[string]string `yaml:"headers,omitempty"`
	TLS       fetch.TLS         `yaml:"tls,omitempty"`

	Interval    time.Duration `yaml:"interval"`     // between two questions for changes; 0: 5 minutes
	Rescan      time.Duration `yaml:"rescan"`       // between two scans of the whole registry; 0: a day
	PageTimeout time.Duration `yaml:"page_timeout"` // of one page, which may take the official registry 25 s; 0: a minute
	MaxBytes    registry.Size `yaml:"max_bytes"`    // of all entries together; 0: 1GiB

	Name string `yaml:"-"` // of the registry, in errors
	// Directory is where the source keeps its copy of the registry. It creates
	// the directory, which must be for this registry alone. If it is "", the
	// copy is in memory only, and each start begins with a new scan.
	Directory string                                   `yaml:"-"`
	Logger    *slog.Logger                             `yaml:"-"` // nil: discard
	Trace     registry.Trace                           `yaml:"-"` // nil: off
	Inject    func(ctx context.Context, h http.Header) `yaml:"-"` // adds trace headers; nil: none
}

// Defaults returns the options of a registry for which the configuration gives
// none.
func Defaults() Options {
	return Options{Interval: 5 * time.Minute, Rescan: 24 * time.Hour, PageTimeout: time.Minute, MaxBytes: 1 << 30}
}

func (o Options) withDefaults() Options {
	d := Defaults()
	o.Name = cmp.Or(o.Name, "mcp")
	o.Interval, o.Rescan = cmp.Or(o.Interval, d.Interval), cmp.Or(o.Rescan, d.Rescan)
	o.PageTimeout, o.MaxBytes = cmp.Or(o.PageTimeout, d.PageTimeout), cmp.Or(o.MaxBytes, d.MaxBytes)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	o.Address = slices.Clone(o.Address)
	if len(o.Address) == 0 {
		o.Address = registry.Strings{official}
	}
	for i, a := range o.Address { // other programs want the address with the version of the API
		a = strings.TrimRight(a, "/")
		for _, api := range apis {
			a = strings.TrimSuffix(a, api)
		}
		o.Address[i] = a
	}
	return o
}

// Validate returns all mistakes at once. Each begins with its configuration
// key. Validate also reads the files that the options name.
func (o Options) Validate() error {
	o = o.withDefaults()
	f := o.fetch()
	errs := []error{f.Validate(), o.token().Check()}
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	for name, value := range o.Headers {
		errs = append(errs, outbound.CheckHeader(name, value))
	}
	for _, d := range []struct {
		key   string
		value time.Duration
	}{{"interval", o.Interval}, {"rescan", o.Rescan}, {"page_timeout", o.PageTimeout}} {
		if d.value < 0 {
			bad("%s: %s is negative", d.key, d.value)
		}
	}
	if o.MaxBytes < 0 {
		bad("max_bytes: %d is negative", o.MaxBytes)
	}
	return errors.Join(errs...)
}

func (o *Options) token() outbound.Secret { return outbound.Token("token", o.Token, o.TokenFile) }

// maxPage is the limit of the size of one answer.
const maxPage = 32 << 20

func (o *Options) fetch() fetch.Options {
	return fetch.Options{Registry: o.Name, Address: o.Address, TLS: o.TLS, MaxBytes: maxPage, Trace: o.Trace, Inject: o.Inject, Logger: o.Logger}
}

// identity returns a digest of all options on which depends what the registry
// answers.
func (o *Options) identity() string {
	return outbound.Identity(o.Address, o.Token, o.TokenFile, o.Headers, o.TLS)
}
