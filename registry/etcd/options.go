package etcd

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/fetch"
	"github.com/edgecache/edgecache/registry/jsonfields"
)

const (
	defaultAddress = "http://127.0.0.1:2379"
	defaultPort    = "2379"
)

// Options configure a source. The tagged fields are keys of the registry's
// configuration. The program sets the others.
type Options struct {
	// Address names members of one cluster. The scheme http:// and the port 2379
	// are added where they are missing. Empty: the local member.
	Address registry.Strings `yaml:"address,omitempty"`
	Layout  string           `yaml:"layout,omitempty"` // how services are written, see layouts
	Prefix  string           `yaml:"prefix,omitempty"` // with which the keys of all services begin; empty: that of the layout
	// Fields and HealthValues say what the values of the layout json look like.
	// Without Fields, each field is expected under edgecache's own name for it.
	Fields       jsonfields.Fields `yaml:"fields,omitempty"`
	HealthValues map[string]string `yaml:"health_values,omitempty"` // the values' word to ours; * stands for all others
	Username     string            `yaml:"username,omitempty"`
	Password     string            `yaml:"password,omitempty"`
	PasswordFile string            `yaml:"password_file,omitempty"` // read at each login, so that the password can be changed
	TLS          fetch.TLS         `yaml:"tls,omitempty"`           // for addresses with https://

	Name      string         `yaml:"-"` // of the registry, for errors
	Documents bool           `yaml:"-"` // keep the values
	Whole     bool           `yaml:"-"` // every service is looked up after the first list, so lists bring what lookups need
	Timeout   time.Duration  `yaml:"-"` // of one call; 0: only the call's context limits it
	Alive     time.Duration  `yaml:"-"` // the time between two signs of life of a watch; 0: 1 s
	Logger    *slog.Logger   `yaml:"-"` // nil: discard
	Trace     registry.Trace `yaml:"-"` // nil: off
}

func (o Options) withDefaults() Options {
	if len(o.Address) == 0 {
		o.Address = registry.Strings{defaultAddress}
	}
	o.Name = cmp.Or(o.Name, "etcd")
	o.Alive = cmp.Or(o.Alive, time.Second)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return o
}

// Validate returns all mistakes at once. Each begins with its key. It reads the
// files that the options name.
func (o Options) Validate() error {
	o = o.withDefaults()
	_, secure, err := o.endpoints()
	errs := []error{err}
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if _, err := o.TLS.Load(nil); err != nil {
		errs = append(errs, err)
	}
	if !secure && err == nil && o.TLS != (fetch.TLS{}) {
		bad("tls: it needs an address with https://")
	}
	if err := o.checkLayout(); err != nil {
		errs = append(errs, err)
	}
	if strings.ContainsFunc(o.Prefix, func(r rune) bool { return r < 0x20 || r == 0x7f }) {
		bad("prefix: %q has a control character", o.Prefix)
	}
	errs = append(errs, outbound.CheckLogin(o.Username, o.password()))
	if o.Timeout < 0 {
		bad("timeout: %s is negative", o.Timeout)
	}
	return errors.Join(errs...)
}

// checkLayout returns the mistakes in the keys for the layout.
func (o *Options) checkLayout() error {
	var names []string
	for _, l := range layouts() {
		names = append(names, l.name)
	}
	hasFields := o.Fields != (jsonfields.Fields{}) || len(o.HealthValues) > 0
	switch expected := "one of " + strings.Join(names, ", ") + ", " + layoutJSON + " expected"; {
	case o.Layout == "":
		return fmt.Errorf("layout: missing; %s", expected)
	case o.Layout == layoutJSON && o.Prefix == "":
		return errors.New("prefix: missing; the layout json needs one, as in /services")
	case o.Layout == layoutJSON && hasFields:
		return o.Fields.Validate(o.HealthValues)
	case o.Layout == layoutJSON:
		return nil
	case !slices.Contains(names, o.Layout):
		return fmt.Errorf("layout: %q: %s", o.Layout, expected)
	case hasFields:
		return errors.New("fields: only with layout json")
	}
	return nil
}

// layout returns the layout with the configured prefix. The options must be
// valid.
func (o *Options) layout() *layout {
	all := append(layouts(), jsonLayout(o.Fields, o.HealthValues))
	l := all[slices.IndexFunc(all, func(l *layout) bool { return l.name == o.Layout })]
	if o.Prefix != "" {
		l.prefix = strings.TrimSuffix(o.Prefix, "/") + "/"
	}
	return l
}

func (o *Options) password() outbound.Secret {
	return outbound.Password("password", o.Password, o.PasswordFile)
}

// endpoints returns the addresses in the form that the client needs, and whether
// they use TLS.
func (o *Options) endpoints() (out []string, secure bool, err error) {
	var errs []error
	schemes := map[string]bool{}
	for _, address := range o.Address {
		u, err := readAddress(address)
		if err != nil {
			errs = append(errs, fmt.Errorf("address: %w", err))
			continue
		}
		schemes[u.Scheme] = true
		out = append(out, u.Scheme+"://"+u.Host)
	}
	if len(schemes) > 1 {
		errs = append(errs, errors.New("address: some begin with http:// and some with https://; the same for all expected"))
	}
	return out, schemes["https"], errors.Join(errs...)
}

func readAddress(address string) (*url.URL, error) {
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" {
		return nil, fmt.Errorf("%q: a member like 10.0.0.1:2379 or https://etcd.example.com:2379 expected", textfile.WithoutLogin(address))
	}
	if u.User != nil {
		return nil, fmt.Errorf("%q: no user expected here, but in username and password", textfile.WithoutLogin(address))
	}
	if u.Port() == "" {
		u.Host = net.JoinHostPort(u.Hostname(), defaultPort)
	}
	return u, nil
}
