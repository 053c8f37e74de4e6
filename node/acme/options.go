package acme

import (
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/caddyserver/certmagic"

	"github.com/edgecache/edgecache/internal/netio/certs"
)

// Options are the section `acme` of the configuration.
type Options struct {
	Directory string `yaml:"directory"` // the URL of the authority
	Email     string `yaml:"email"`     // of the account; "": it has none
	CA        string `yaml:"ca"`        // a PEM file with the authorities that sign the certificate of Directory; "": the system's
}

// Defaults returns the options of a configuration that sets no key.
func Defaults() Options { return Options{Directory: certmagic.LetsEncryptProductionCA} }

var plainEmail = regexp.MustCompile(`^[^\s@,:<>/]+@[^\s@,:<>/]+$`)

// Validate returns all mistakes at once. Each begins with its key.
func (o Options) Validate() error {
	_, err := o.roots(nil)
	errs := []error{err}
	if u, err := url.Parse(o.Directory); err != nil || u.Scheme != "https" || u.Hostname() == "" || u.User != nil {
		errs = append(errs, fmt.Errorf("directory: a URL with https:// and without a user expected, like %s", certmagic.LetsEncryptStagingCA))
	}
	if o.Email != "" && !plainEmail.MatchString(o.Email) {
		errs = append(errs, fmt.Errorf("email: %q: one address expected, like ops@shop.example", o.Email))
	}
	return errors.Join(errs...)
}

// roots returns nil for those of the system.
func (o Options) roots(logger *slog.Logger) (*certs.Renewable[*x509.CertPool], error) {
	roots, err := certs.FollowAuthorities(o.CA, logger)
	if err != nil {
		return nil, fmt.Errorf("ca: %w", err)
	}
	return roots, nil
}

// reservedZones are not on the Internet, or are there only for examples (RFC 2606, 6761, 6762 and 8375).
var reservedZones = []string{"example", "example.com", "example.net", "example.org", "home.arpa", "internal", "invalid", "local", "localhost", "test"}

// Refusal returns why the node does not ask its authority for a name, or nil. The options must be valid.
//
// Examples and tests use reserved names. So one that lacks its own directory reaches nobody.
func (o Options) Refusal(name string) error {
	directory, _ := url.Parse(o.Directory)
	host := directory.Hostname()
	reserved := slices.ContainsFunc(reservedZones, func(zone string) bool { return strings.HasSuffix("."+name, "."+zone) })
	switch {
	case reserved && strings.HasSuffix(host, ".letsencrypt.org"):
		return errors.New("the name is reserved, so Let's Encrypt cannot validate it")
	case testing.Testing() && !net.ParseIP(host).IsLoopback():
		return errors.New("a test must name an authority on the loopback")
	}
	return nil
}
