// Package httpjson is the adapter for any HTTP endpoint that answers with JSON:
// one document for each name, a list of all names, or both. JSON pointers say
// where the JSON has the services and the fields of their instances. Without
// pointers, the JSON must be in edgecache's own form. A registry of the kind
// value takes any other document too, as it is.
package httpjson

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/internal/netio/outbound/login"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/fetch"
	"github.com/edgecache/edgecache/registry/jsonfields"
)

// formatPrometheus is the value of Format for Prometheus' HTTP service
// discovery.
const formatPrometheus = "prometheus"

// nextLink is the value of Next for a Link header that leads to the next page.
const nextLink = "link"

// Options configure a Source. The fields with a YAML name are keys of the
// registry's configuration. The program sets the others.
//
// With Path, a lookup is a conditional GET of the name's own document. With
// only List, a lookup is a conditional GET of the list, shared by all lookups
// that began before it. With both, List gives the names and Path the records.
type Options struct {
	Address   registry.Strings  `yaml:"address"` // base URLs, tried in order
	Token     string            `yaml:"token,omitempty"`
	TokenFile string            `yaml:"token_file,omitempty"` // read before each request, so that it can be renewed
	Headers   map[string]string `yaml:"headers,omitempty"`
	Auth      Auth              `yaml:"auth,omitempty"`
	TLS       fetch.TLS         `yaml:"tls,omitempty"`
	MaxBytes  registry.Size     `yaml:"max_bytes,omitempty"` // of one answer, or of all pages of a list; 0: 32MiB

	Path string        `yaml:"path,omitempty"` // of one name: /services/{name}.json
	List string        `yaml:"list,omitempty"` // of the list of names: /services
	Poll time.Duration `yaml:"poll,omitempty"` // watch List, where there is no Path, by asking this often; 0: no watch

	Format       string            `yaml:"format,omitempty"`         // prometheus; "": as the pointers below say
	Items        string            `yaml:"items,omitempty"`          // pointer to the list or object of services in List
	ItemName     string            `yaml:"item_name,omitempty"`      // pointer to the name in an item; "": its key, or /name
	Next         string            `yaml:"next,omitempty"`           // link (the header), or pointer to what leads to the next page
	NextParam    string            `yaml:"next_parameter,omitempty"` // Next is the value of this query parameter; "": a URL
	Instances    string            `yaml:"instances,omitempty"`      // pointer to the instances in an item or document; "": itself
	Fields       Fields            `yaml:"fields,omitempty"`
	HealthValues map[string]string `yaml:"health_values,omitempty"` // the registry's word to ours; * stands for all others

	Name      string                                   `yaml:"-"` // of the registry, in errors
	Kind      registry.Kind                            `yaml:"-"` // value: a document need not describe a service
	Documents bool                                     `yaml:"-"` // keep the registry's own JSON
	Timeout   time.Duration                            `yaml:"-"` // of one lookup; 0: its context alone bounds it
	Logger    *slog.Logger                             `yaml:"-"` // nil: discard
	Trace     registry.Trace                           `yaml:"-"` // nil: off
	Inject    func(ctx context.Context, h http.Header) `yaml:"-"` // adds trace headers; nil: none
}

// Auth says how the node logs in: by OAuth2 or by SigV4.
type Auth = login.Options

// Fields are JSON pointers to the fields of an instance. If Instances is set and no
// field is, each field is expected under its own name.
type Fields = jsonfields.Fields

// refusedHeaders cannot be configured, because the client sets them itself or
// would not work with them.
var refusedHeaders = []string{"Accept-Encoding", "Connection", "Content-Length", "Host", "If-Modified-Since",
	"If-None-Match", "Range", "Transfer-Encoding"}

func (o Options) withDefaults() Options {
	o.Name = cmp.Or(o.Name, "httpjson")
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	o.Documents = o.Documents || o.Kind == registry.KindValue // a value is nothing but its document
	if o.Instances != "" && o.Fields == (Fields{}) {
		o.Fields = jsonfields.OwnNames()
	}
	return o
}

// native reports whether the registry answers in edgecache's own form.
func (o *Options) native() bool { return o.Format == "" && o.Fields == (Fields{}) }

// Validate returns all mistakes at once. Each begins with its configuration
// key. Validate also reads the files that the options name.
func (o Options) Validate() error {
	o = o.withDefaults()
	errs := []error{o.fetch().Validate(), o.checkRequest(), o.checkMapping(), o.token().Check(), o.checkAuth()}
	if o.Timeout < 0 {
		errs = append(errs, fmt.Errorf("timeout: %s is negative", o.Timeout))
	}
	return errors.Join(errs...)
}

// checkRequest returns the mistakes in the keys for requests.
func (o *Options) checkRequest() error {
	var errs []error
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	for name, value := range o.Headers {
		errs = append(errs, outbound.CheckHeader(name, value, refusedHeaders...))
	}
	if o.Path == "" && o.List == "" {
		bad("path: missing; path (like /services/{name}) or list (like /services) expected")
	}
	for key, path := range map[string]string{"path": o.Path, "list": o.List} {
		shown := textfile.WithoutCredentials(path)
		switch {
		case path == "":
		case !strings.HasPrefix(path, "/") || strings.HasPrefix(path, "//"):
			bad("%s: %q: one leading / expected, it is below address", key, shown)
		case !isPath(path):
			bad("%s: %q: an escaped path expected", key, shown)
		}
	}
	if o.Path != "" && !strings.Contains(o.Path, "{name}") {
		bad("path: %q has no {name}", textfile.WithoutCredentials(o.Path))
	}
	switch {
	case o.Poll < 0:
		bad("poll: %s is negative", o.Poll)
	case o.Poll > 0 && (o.List == "" || o.Path != ""):
		bad("poll: it needs list without path: then one request sees every change")
	}
	return errors.Join(errs...)
}

// checkMapping returns the mistakes in the keys for reading the answers.
func (o *Options) checkMapping() error {
	var errs []error
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	for _, p := range [][2]string{{"items", o.Items}, {"item_name", o.ItemName}, {"instances", o.Instances}} {
		if _, err := jsonfields.ParsePointer(p[1]); err != nil {
			bad("%s: %w", p[0], err)
		}
	}
	if _, err := jsonfields.ParsePointer(o.Next); err != nil && o.Next != nextLink {
		bad("next: %w; or link, for the header", err)
	}
	if o.List == "" {
		for key, value := range map[string]string{"items": o.Items, "next": o.Next} {
			if value != "" {
				bad("%s: it needs list", key)
			}
		}
	}
	if o.NextParam != "" && (o.Next == "" || o.Next == nextLink) {
		bad("next_parameter: it needs a pointer in next")
	}
	switch {
	case o.Format != "" && o.Format != formatPrometheus:
		bad("format: %q: prometheus, or nothing, expected", o.Format)
	case o.Format != "" && o.Fields != (Fields{}):
		bad("fields: not with format %s", o.Format)
	case o.Format != "" && o.List != "" && o.ItemName == "":
		bad("item_name: missing; the label that names the service expected, as in /labels/job")
	}
	return errors.Join(append(errs, o.Fields.Validate(o.HealthValues))...)
}

func (o *Options) token() outbound.Secret { return outbound.Token("token", o.Token, o.TokenFile) }

func (o *Options) fetch() fetch.Options {
	return fetch.Options{
		Registry: o.Name, Address: o.Address, TLS: o.TLS, MaxBytes: int64(o.MaxBytes),
		Trace: o.Trace, Inject: o.Inject, Logger: o.Logger,
	}
}

// mappingVersion must be raised when a change of the program makes another
// record from the same bytes.
const mappingVersion = 1

// withoutCredentials returns the options without the credentials in URLs.
func (o Options) withoutCredentials() *Options {
	o.Address = slices.Clone(o.Address)
	for i := range o.Address {
		o.Address[i] = textfile.WithoutCredentials(o.Address[i])
	}
	o.Path, o.List = textfile.WithoutCredentials(o.Path), textfile.WithoutCredentials(o.List)
	return &o
}

// meaning returns a digest of all options that influence how a record is made.
// It is a part of each revision, because an ETag that was received under
// another mapping must not confirm a record.
func (o *Options) meaning() string {
	return outbound.Identity(mappingVersion, o.Address, o.Path, o.List, o.Format, o.Items, o.ItemName, o.Next, o.NextParam,
		o.Instances, o.Fields, o.HealthValues, o.Documents)
}

func isPath(s string) bool {
	u, err := url.Parse(strings.ReplaceAll(s, "{name}", "x"))
	return err == nil && u.Fragment == "" && !strings.ContainsAny(s, " #\t")
}
