package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/net/idna"
)

// HasTLS reports whether the mirror's port has TLS.
func (o *Options) HasTLS() bool { return o.ListenTLS.Cert != "" || len(o.Domains) > 0 }

// OrdersCertificates reports whether the certificates of the mirror's domains come by ACME.
func (o *Options) OrdersCertificates() bool { return o.ListenTLS.Cert == "" && len(o.Domains) > 0 }

// Names returns the hosts, other than its origin's, by which requests choose the mirror.
func (o *Options) Names() []string { return slices.Concat(o.Domains, o.ServerNames) }

// completeDomains spells the domains as clients send them, and gives a mirror that has some the usual ports.
func (o *Options) completeDomains() {
	if len(o.Domains) == 0 {
		return
	}
	o.Domains = slices.Clone(o.Domains)
	for i, name := range o.Domains {
		o.Domains[i] = strings.TrimSuffix(strings.ToLower(name), ".")
	}
	o.Listen = cmp.Or(o.Listen, ":443")
	host, _, _ := net.SplitHostPort(o.Listen) // Validate reports a wrong one
	o.ListenRedirect = cmp.Or(o.ListenRedirect, net.JoinHostPort(host, "80"))
}

func (o *Options) checkDomains() error {
	var errs []error
	for i, name := range o.Domains {
		if err := checkDomain(name); err != nil {
			errs = append(errs, fmt.Errorf("domains[%d]: %w", i, err))
		} else if slices.Contains(o.Domains[:i], name) {
			errs = append(errs, fmt.Errorf("domains[%d]: %s is in the list already", i, name))
		}
	}
	if len(o.Domains) > 0 {
		errs = append(errs, checkListenAddress("listen_redirect", o.ListenRedirect, ":80"))
	} else if o.ListenRedirect != "" {
		errs = append(errs, errors.New("listen_redirect: it leads clients to domains, and the mirror has none"))
	}
	return errors.Join(errs...)
}

// longestDomain is below the 253 characters of DNS, because a domain's name begins those of its files.
const longestDomain = 200

var domainName = regexp.MustCompile(`^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.)+[a-z]([a-z0-9-]{0,61}[a-z0-9])?$`)

func checkDomain(name string) error {
	ascii, err := idna.Lookup.ToASCII(name)
	switch {
	case strings.ContainsAny(name, "/@"): // it is not quoted, because a URL may have a password
		return errors.New("a name expected, like shop.example; no URL")
	case net.ParseIP(strings.Trim(name, "[]")) != nil:
		return fmt.Errorf("%q is an address; a name expected, like shop.example", name)
	case strings.Contains(name, "*"):
		return fmt.Errorf("%q is a wildcard, which an authority cannot validate over HTTP; list each name", name)
	case strings.Contains(name, ":"):
		return fmt.Errorf("%q: a name without a port expected; the port belongs in listen", name)
	case len(name) > longestDomain:
		return fmt.Errorf("a name of at most %d characters expected", longestDomain)
	case err == nil && ascii != name && domainName.MatchString(ascii):
		return fmt.Errorf("%q: its spelling in ASCII expected, which is %s", name, ascii)
	case !domainName.MatchString(name):
		return fmt.Errorf("%q: a full name of letters, digits, hyphens and dots expected, like shop.example", name)
	}
	return nil
}
