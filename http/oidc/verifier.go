// Package oidc checks tokens that an issuer of OpenID Connect has signed.
//
// A [Verifier] renews the issuer's public keys regularly. While the issuer does
// not answer, the newest keys stay valid, also after a restart. An outage of the
// issuer therefore only affects tokens that it signs with a new key.
//
// What a token may do is no concern of this package.
package oidc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-jose/go-jose/v4"
)

// leeway is how far the clocks of the issuer and of this machine may differ.
const leeway = 30 * time.Second

// A Verifier checks tokens. It is safe for concurrent use.
type Verifier struct {
	keys   *keys
	tokens *oidc.IDTokenVerifier
	now    func() time.Time
}

// New returns a verifier, or an error that names all mistakes in o. It begins to
// work with [Verifier.Open].
func New(o Options) (*Verifier, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	keys, err := newKeys(o)
	if err != nil {
		return nil, err
	}
	return &Verifier{
		keys: keys, now: time.Now,
		tokens: oidc.NewVerifier(o.Issuer, keys, &oidc.Config{
			ClientID: o.Audience, SupportedSigningAlgs: o.Algorithms,
			SkipExpiryCheck: true, // its leeway is five minutes for one of the times, and none for the other
		}),
	}, nil
}

// Open reads the keys that an earlier process kept, and begins to renew them. It
// does not wait for the issuer.
func (v *Verifier) Open() { v.keys.open() }

// Close ends what Open began, and waits for it.
func (v *Verifier) Close() { v.keys.close() }

// Verify returns the claims of a token, and when it expires. The error says what
// is wrong, and may be told to whoever sent the token. Verify waits a short time
// for the issuer if the token is signed with a key that is not known yet. Numbers
// are float64, or json.Number from 2^53 on.
func (v *Verifier) Verify(token string) (claims map[string]any, expires time.Time, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), unknownKeyTimeout)
	defer cancel()
	verified, err := v.tokens.Verify(ctx, token)
	if err != nil {
		return nil, expires, errors.New(strings.TrimPrefix(err.Error(), "oidc: "))
	}
	var payload json.RawMessage
	if err = verified.Claims(&payload); err == nil {
		claims, err = parseClaims(payload)
	}
	if err != nil {
		return nil, expires, fmt.Errorf("the claims are not a JSON object: %w", err)
	}
	now := v.now()
	expires = verified.Expiry
	begins, ok := claims["nbf"].(float64)
	if _, far := claims["nbf"].(json.Number); far {
		return nil, expires, errors.New("the time at which the token begins to be valid (nbf) is out of range")
	}
	switch {
	case expires.IsZero():
		return nil, expires, errors.New("token has no time at which it expires (exp)")
	case !now.Before(expires.Add(leeway)):
		return nil, expires, fmt.Errorf("token expired at %s", text(expires))
	case ok && now.Add(leeway).Before(time.Unix(int64(begins), 0)):
		return nil, expires, fmt.Errorf("token is not valid before %s", text(time.Unix(int64(begins), 0)))
	}
	return claims, expires.Add(leeway), nil
}

// Reverify returns the claims of a token that [Verifier.Verify] has accepted before,
// if the issuer still has its key. It does not ask the issuer, and ignores the expiry.
func (v *Verifier) Reverify(token string) (claims map[string]any, err error) {
	signed, err := jose.ParseSignedCompact(token, v.keys.algorithms)
	if err != nil {
		return nil, err
	}
	payload, err := v.keys.verify(signed)
	if err != nil {
		return nil, err
	}
	return parseClaims(payload)
}

func text(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// Fault returns why the issuer's keys could not be renewed the last time, or "" if
// they were.
func (v *Verifier) Fault() string { return v.keys.fault() }
