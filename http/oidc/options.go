package oidc

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/coreos/go-oidc/v3/oidc"

	"github.com/edgecache/edgecache/internal/base/textfile"
)

// Options say which tokens are valid. Start from [Defaults].
type Options struct {
	Issuer     string   `yaml:"issuer"` // exactly as tokens name it; "": no token is valid
	Audience   string   `yaml:"audience"`
	JWKS       string   `yaml:"jwks"`    // the address of the issuer's keys; "": its discovery document names it
	CAFile     string   `yaml:"ca_file"` // authorities for the issuer's certificate; "": those of the system
	Algorithms []string `yaml:"algorithms"`

	File   string       `yaml:"-"` // keeps the keys for the next start; "": none
	Logger *slog.Logger `yaml:"-"` // nil: discard
	// Withdrawn is called when a key is no longer valid. Whoever remembers the results
	// of [Verifier.Verify] must forget them then. It may be nil.
	Withdrawn func() `yaml:"-"`
}

// Defaults returns the default configuration, in which no issuer is set.
func Defaults() Options {
	return Options{Audience: "edgecache", Algorithms: []string{oidc.RS256, oidc.ES256}}
}

// signatures are the algorithms that may be allowed. All of them have a public
// key, so nobody who can check a token can also make one.
var signatures = []string{
	oidc.RS256, oidc.RS384, oidc.RS512, oidc.PS256, oidc.PS384, oidc.PS512,
	oidc.ES256, oidc.ES384, oidc.ES512, oidc.EdDSA,
}

// Validate returns all mistakes at once. Each begins with its key.
func (o Options) Validate() error {
	var errs []error
	add := func(key, format string, args ...any) {
		errs = append(errs, fmt.Errorf("%s: "+format, append([]any{key}, args...)...))
	}
	if o.Issuer == "" {
		for _, other := range []struct{ key, value string }{{"jwks", o.JWKS}, {"ca_file", o.CAFile}} {
			if other.value != "" {
				add(other.key, "it needs issuer")
			}
		}
	} else if err := checkAddress(o.Issuer); err != nil {
		add("issuer", "%w", err)
	}
	if o.JWKS != "" {
		if err := checkAddress(o.JWKS); err != nil {
			add("jwks", "%w", err)
		}
	}
	if o.CAFile != "" {
		if _, err := textfile.ReadAuthorities(o.CAFile); err != nil {
			add("ca_file", "%w", err)
		}
	}
	if o.Audience == "" {
		add("audience", "empty; a token is only valid for the audience that is set here")
	}
	if len(o.Algorithms) == 0 {
		add("algorithms", "empty; one or more of %v expected", signatures)
	}
	for i, name := range o.Algorithms {
		if !slices.Contains(signatures, name) {
			add(fmt.Sprintf("algorithms[%d]", i), "%q: one of %v expected", name, signatures)
		}
	}
	return errors.Join(errs...)
}

// checkAddress returns an error unless text is a URL that leads to the issuer
// itself: whoever could answer in its place could make valid tokens.
func checkAddress(text string) error {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.User != nil || u.Fragment != "" {
		return fmt.Errorf("%q: a URL like https://login.example.com expected", textfile.WithoutCredentials(text))
	}
	return checkScheme(u)
}

func checkScheme(u *url.URL) error {
	if u.Scheme == "https" || u.Scheme == "http" && isLoopback(u.Hostname()) {
		return nil
	}
	return fmt.Errorf("%q: https expected; http is only for an issuer on this machine", textfile.WithoutCredentials(u.String()))
}

func isLoopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return strings.EqualFold(host, "localhost") || err == nil && ip.Unmap().IsLoopback()
}
