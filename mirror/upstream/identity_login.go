package upstream

import (
	"cmp"
	"fmt"

	"github.com/edgecache/edgecache/internal/base/textfile"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	authentication "github.com/edgecache/edgecache/internal/netio/outbound/login"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// ReadLogin reads the files of the node's login again, and reports whether that has changed. first is [mirror.Logins.First], or ""
// if no earlier login is known. A file that cannot be read changes nothing, since somebody may just be replacing it.
func (s *Source) ReadLogin(first string) (changed bool) {
	before := s.Logins()
	now, err := LoginsOf(&s.options, first)
	if err != nil {
		return false
	}
	s.logins.Store(&now)
	return now.Present != before.Present
}

// LoginsOf reads the login of a mirror. Its digest leaves out what changes when the node renews it: the tokens of
// OAuth2 and of registries, and a certificate's key and dates. The issuer counts, because two authorities may give one
// subject to different principals.
func LoginsOf(o *mirror.Options, first string) (none mirror.Logins, err error) {
	if !o.Authenticates() {
		return none, nil
	}
	token, err := outbound.Token("token", o.Token, o.TokenFile).Get()
	if err != nil {
		return none, err
	}
	texts := []string{token}
	for name, value := range o.Headers {
		if _, err := outbound.FillHeader(name, value); err != nil {
			return none, err
		}
	}
	texts = append(texts, o.Outbound().Resolved()...)
	if section, given := o.Auth.(authentication.Options); given {
		texts = append(texts, section.SigV4.Principal())
	}
	if o.TLS.Cert != "" {
		pair, err := textfile.ReadKeyPair(o.TLS.Cert, o.TLS.Key)
		if err != nil {
			return none, err
		}
		c := pair.Leaf
		texts = append(texts, fmt.Sprint(c.Issuer, c.Subject, c.DNSNames, c.EmailAddresses, c.URIs))
	}
	present := mirror.LoginDigest(texts...)
	return mirror.Logins{Present: present, First: cmp.Or(first, present)}, nil
}

// Logins returns the last result of [Source.ReadLogin].
func (s *Source) Logins() mirror.Logins { return *s.logins.Load() }

// Disowns is [mirror.Logins.Disowns], for the cache.
func (s *Source) Disowns(rec *registry.Record) bool { return s.Logins().Disowns(rec) }

// Disowns is [mirror.Logins.Disowns], for the cache of a leaf.
func (r Rules) Disowns(rec *registry.Record) bool { return r.Logins.Disowns(rec) }
