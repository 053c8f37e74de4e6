package artifact

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
)

// Options say how to reach the servers that have plugins. They are the section
// plugins.download of the configuration.
type Options struct {
	TLS             outbound.TLS  `yaml:"tls"`
	CredentialsFile string        `yaml:"credentials_file"` // Docker's config.json; "": no login
	PlainHTTP       []string      `yaml:"plain_http"`       // hosts that are reached without TLS, with their ports
	Timeout         time.Duration `yaml:"timeout"`          // for all requests of one plugin; 0: DefaultTimeout

	Borrowed Store `yaml:"-"` // the downloads of a node that may be running, which are only read; "": none
	Once     bool  `yaml:"-"` // the caller repeats a download that fails with ErrUnavailable
}

// DefaultTimeout is enough for the largest module at 300 kB/s.
const DefaultTimeout = time.Minute

// Time returns how long all requests for one plugin may take.
func (o *Options) Time() time.Duration { return cmp.Or(o.Timeout, DefaultTimeout) }

// Mistakes returns what is wrong with the options. Each error begins with its key.
func (o *Options) Mistakes() (errs []error) {
	if _, err := o.TLS.Load(outbound.CAAdd, nil); err != nil {
		errs = []error{err}
		if many, ok := err.(interface{ Unwrap() []error }); ok {
			errs = many.Unwrap()
		}
	}
	if _, err := o.logins(); err != nil {
		errs = append(errs, fmt.Errorf("credentials_file: %w", err))
	}
	for i, host := range o.PlainHTTP {
		if u, err := url.Parse("http://" + host); err != nil || u.Host != host || host == "" {
			errs = append(errs, fmt.Errorf("plain_http[%d]: host or host:port expected, as the source of the plugin has it", i))
		}
	}
	if o.Timeout < 0 {
		errs = append(errs, fmt.Errorf("timeout: %s: a positive time expected", o.Timeout))
	}
	return errs
}

func (o *Options) isPlain(host string) bool {
	return slices.ContainsFunc(o.PlainHTTP, func(plain string) bool { return strings.EqualFold(plain, host) })
}

// Admits returns an error if the options forbid the scheme of a source.
func (o *Options) Admits(source string) error {
	if p, err := parse(source); err == nil && p.url != nil {
		return o.admit(p.url)
	}
	return nil
}

func (o *Options) admit(u *url.URL) error {
	if u.Scheme != "https" && !o.isPlain(u.Host) {
		return fmt.Errorf("%s would be reached without TLS: https expected, or %s", u.Host, allowPlain)
	}
	return nil
}

// Nodes and commands have the same errors, so these name both the key and the flag.
const (
	allowPlain = "the host in plugins.download.plain_http (--plain-http)"
	giveLogin  = "valid credentials for this host expected in plugins.download.credentials_file (--registry-config, or docker login)"
	giveCA     = "the server's authority expected in plugins.download.tls.ca (--registry-ca)"
)
