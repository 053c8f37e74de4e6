// Package login is the section `auth` of a registry: the node logs in by OAuth2's
// client credentials, or signs its requests with AWS Signature Version 4.
//
// A [Login] wraps a transport. It adds the credentials to the requests for its origins,
// renews them, and masks them in the answers. It is apart from package outbound so
// that only the types that log in depend on its libraries.
package login

import (
	"errors"
	"fmt"
	"net/url"
	"reflect"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

// Options are the section `auth`. The zero value means no login.
type Options struct {
	To     registry.Strings `yaml:"to,omitempty" json:",omitempty"` // origins that get the credentials; none: those of the registry
	OAuth2 OAuth2           `yaml:"oauth2,omitempty" json:",omitzero"`
	SigV4  SigV4            `yaml:"sigv4,omitempty" json:",omitzero"`
}

func given(section any) bool { return !reflect.ValueOf(section).IsZero() }

// Given reports whether a login is configured.
func (o Options) Given() bool { return given(o) }

// Validate returns all mistakes at once. Each begins with its key. It reads the files
// and the variables that the options name, and opens no connection. tls is the
// registry's section.
func (o Options) Validate(tls outbound.TLS) error {
	_, err := allowlist.ParseList("auth.to", o.To)
	switch {
	case !o.Given():
		return nil
	case given(o.OAuth2) == given(o.SigV4):
		return errors.Join(err, errors.New("auth: either oauth2 or sigv4 expected"))
	case given(o.OAuth2):
		return errors.Join(err, under("auth.oauth2.", o.OAuth2.mistakes(tls)))
	}
	return errors.Join(err, under("auth.sigv4.", o.SigV4.mistakes()))
}

// under joins mistakes, each with the keys of its section before it.
func under(section string, mistakes []error) error {
	var errs []error
	for _, err := range mistakes {
		if several, ok := err.(interface{ Unwrap() []error }); ok {
			errs = append(errs, under(section, several.Unwrap()))
		} else if err != nil {
			errs = append(errs, fmt.Errorf("%s%w", section, err))
		}
	}
	return errors.Join(errs...)
}

// checkURL returns the mistake in the URL under a key. It does not quote the URL,
// which may contain a password.
func checkURL(key, text, example string) error {
	if u, err := url.Parse(text); err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil {
		return fmt.Errorf("%s: a URL without a user expected, such as %s", key, example)
	}
	return nil
}

// readFile returns the secret in the file that a key names.
func readFile(key, path string) (string, error) {
	if path == "" {
		return "", fmt.Errorf("%s: missing; the path of a file expected", key)
	}
	secret, err := outbound.ReadSecret(path)
	if err != nil {
		return "", fmt.Errorf("%s: %w", key, err)
	}
	return secret, nil
}

// Identity adds the login to the identity of a registry. As for a password, the user
// counts, and not what proves it. Without a login, the identity stays as it is.
func (o Options) Identity(of string) string {
	if !o.Given() {
		return of
	}
	o.OAuth2.ClientSecretFile, o.OAuth2.ClientAuth, o.OAuth2.TLS = "", "", outbound.TLS{ServerName: o.OAuth2.TLS.ServerName}
	o.SigV4.SecretAccessKeyFile = ""
	return outbound.Identity(of, o)
}
