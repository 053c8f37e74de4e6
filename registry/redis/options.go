package redis

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"mime"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/fetch"
)

// Options configure a Source. The fields with a yaml key are keys of the
// registry's configuration, and the program sets the others. Start from
// [Defaults], because a zero may be a choice.
type Options struct {
	Address      registry.Strings `yaml:"address,omitempty"` // of a server, or of some nodes of a cluster, or of the sentinels
	Prefix       registry.Strings `yaml:"prefix,omitempty"`  // names begin with one of these; none: any key is a name
	Username     string           `yaml:"username,omitempty"`
	Password     string           `yaml:"password,omitempty"`
	PasswordFile string           `yaml:"password_file,omitempty"` // read again when the server refuses the password
	Database     int              `yaml:"database,omitempty"`
	TLS          fetch.TLS        `yaml:"tls,omitempty"`
	Sentinel     Sentinel         `yaml:"sentinel,omitempty"`
	MediaType    string           `yaml:"media_type,omitempty"` // of strings; "": found out for each
	MaxBytes     registry.Size    `yaml:"max_bytes,omitempty"`  // of one value
	Poll         time.Duration    `yaml:"poll,omitempty"`       // how long an answer is fresh if the server does not report changes
	Expired      time.Duration    `yaml:"expired"`              // how long an answer outlives the TTL of its key while the server is down
	List         bool             `yaml:"list"`                 // names can be listed, by a scan of the whole database
	Write        bool             `yaml:"write,omitempty"`      // values may be set and deleted through the node
	Purges       []Purge          `yaml:"purges,omitempty"`     // the node acts on these

	Name      string        `yaml:"-"` // of the registry, in errors
	Kind      registry.Kind `yaml:"-"` // value or service; "": value
	Documents bool          `yaml:"-"` // keep the documents of services; those of values are always kept
	Timeout   time.Duration `yaml:"-"` // of connecting; 0: 2 s
	Usual     Windows       `yaml:"-"` // has no effect
	Logger    *slog.Logger  `yaml:"-"` // nil: discard

	// PingFailed is called when the feed's connections fail. It must not block. nil: nobody is told.
	PingFailed func() `yaml:"-"`
	// Connected is called when the feed has new connections that work. It must not block. nil: nobody is told.
	Connected func() `yaml:"-"`
}

// A Purge says which responses of a mirror a changed key makes outdated. The fields mean
// the same as for a topic.
type Purge struct {
	Registry string `yaml:"registry"`
	Match    string `yaml:"match,omitempty"`
	Changes  string `yaml:"changes"`
	Selects  string `yaml:"selects,omitempty"` // "": url
}

// Windows is the type of Options.Usual, which has no effect: the cache itself
// ends its windows with the TTL of a key.
type Windows struct{ TTL, StaleWhileRevalidate, StaleIfError time.Duration }

// Sentinel tells how to find the server through sentinels, whose addresses are
// in Options.Address.
type Sentinel struct {
	Master       string `yaml:"master,omitempty"` // the name that the sentinels have for the group of servers; "": there are no sentinels
	Username     string `yaml:"username,omitempty"`
	Password     string `yaml:"password,omitempty"`
	PasswordFile string `yaml:"password_file,omitempty"`
}

// Defaults returns the options of a registry without any configuration.
func Defaults() Options {
	return Options{MaxBytes: 32 << 20, Poll: 5 * time.Second}
}

func (o Options) withDefaults() Options {
	if len(o.Address) == 0 {
		o.Address = registry.Strings{"127.0.0.1:" + o.port()}
	}
	o.Name = cmp.Or(o.Name, "redis")
	o.Kind = cmp.Or(o.Kind, registry.KindValue)
	o.Timeout = cmp.Or(o.Timeout, 2*time.Second)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return o
}

// leastBytes is the least value of MaxBytes. It is also how much of a string
// is read before its length is known.
const leastBytes = 64 << 10

// Validate returns all mistakes at once. Each begins with its configuration
// key. Validate also reads the files that the options name.
func (o *Options) Validate() error {
	var errs []error
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if _, err := o.addresses(); err != nil {
		errs = append(errs, err)
	}
	if o.Database < 0 {
		bad("database: %d is negative", o.Database)
	}
	for i, p := range o.Prefix {
		switch {
		case p == "":
			bad("prefix[%d]: empty; leave out prefix to serve every key", i)
		case strings.HasSuffix(p, "*"):
			bad("prefix[%d]: %q: the beginning of keys without * expected", i, p)
		}
	}
	if of, _, err := mime.ParseMediaType(o.MediaType); o.MediaType != "" && (err != nil || !strings.Contains(of, "/")) {
		bad("media_type: %q: one like application/json expected", o.MediaType)
	}
	if o.MaxBytes < leastBytes || o.MaxBytes > mostBytes {
		bad("max_bytes: %s: %s to %s expected", o.MaxBytes, registry.Size(leastBytes), registry.Size(mostBytes))
	}
	if o.Write && o.Kind != "" && o.Kind != registry.KindValue {
		bad("write: only values can be written, and the kind is %s; kind: value expected", o.Kind)
	}
	if o.Poll <= 0 {
		bad("poll: %s: more than 0 expected", o.Poll)
	}
	if o.Expired < 0 {
		bad("expired: %s is negative", o.Expired)
	}
	if _, err := o.TLS.Load(nil); err != nil {
		errs = append(errs, err)
	}
	return errors.Join(append(errs, o.checkCredentials()...)...)
}

func (o *Options) checkCredentials() (errs []error) {
	errs = []error{o.password().Check(), o.Sentinel.password().Check()}
	if o.Sentinel.Master == "" && o.Sentinel != (Sentinel{}) {
		errs = append(errs, errors.New("sentinel.master: missing; the name of the master expected, as in `sentinel monitor NAME …`"))
	}
	return errs
}

func (o *Options) password() outbound.Secret {
	return outbound.Password("password", o.Password, o.PasswordFile)
}

func (s *Sentinel) password() outbound.Secret {
	return outbound.Password("sentinel.password", s.Password, s.PasswordFile)
}

// prefixes returns the prefixes without those that begin with another one,
// because Redis refuses to report changes for prefixes that overlap.
func (o *Options) prefixes() []string {
	sorted := slices.Sorted(slices.Values(o.Prefix))
	var list []string
	for _, p := range sorted {
		if len(list) == 0 || !strings.HasPrefix(p, list[len(list)-1]) {
			list = append(list, p)
		}
	}
	return list
}

// mapping is part of the identity. It must rise when the same value makes
// another record than before.
const mapping = 1

// identity returns a digest of everything that decides what the registry
// answers, and what record that makes.
func (o *Options) identity() string {
	return outbound.Identity(mapping, o.Address, o.Sentinel.Master, o.Database, o.Username, o.Prefix, o.MediaType, o.Kind, o.Documents)
}
