package oidc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
)

const (
	fetchTimeout = 10 * time.Second
	mostBytes    = 1 << 20 // of a document of the issuer
	mostKeys     = 100
)

// newClient returns a client that asks only over HTTPS, or on this machine.
func newClient(caFile string, logger *slog.Logger) (*http.Client, error) {
	authorities, err := certs.FollowAuthorities(caFile, logger)
	if err != nil {
		return nil, fmt.Errorf("ca_file: %w", err)
	}
	return &http.Client{
		Transport: outbound.NewPool(outbound.Transport(outbound.TransportOptions{}), certs.Client{Authorities: authorities}), Timeout: fetchTimeout,
		CheckRedirect: func(r *http.Request, via []*http.Request) error {
			if len(via) >= 5 {
				return errors.New("more than 5 redirects")
			}
			return checkScheme(r.URL)
		},
	}, nil
}

// fetch asks the issuer for its keys.
func (k *keys) fetch(ctx context.Context) (*keySet, error) {
	address := k.options.JWKS
	if address == "" {
		var discovered struct {
			Issuer string `json:"issuer"`
			JWKS   string `json:"jwks_uri"`
		}
		if err := k.get(ctx, strings.TrimSuffix(k.options.Issuer, "/")+"/.well-known/openid-configuration", &discovered); err != nil {
			return nil, err
		}
		if discovered.Issuer != k.options.Issuer {
			return nil, fmt.Errorf("the discovery document is that of the issuer %.200q; write oidc.issuer exactly so if that is the right one", discovered.Issuer)
		}
		if address = discovered.JWKS; address == "" {
			return nil, errors.New("the discovery document has no jwks_uri; set oidc.jwks")
		}
		if err := checkAddress(address); err != nil {
			return nil, fmt.Errorf("jwks_uri in the discovery document: %w", err)
		}
	}
	set := &keySet{}
	return set, k.get(ctx, address, set)
}

// get reads a JSON document.
func (k *keys) get(ctx context.Context, address string, into any) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	req.Header.Set("Accept", "application/json")
	resp, err := k.client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s answers %d", address, resp.StatusCode)
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, mostBytes+1))
	if err != nil {
		return fmt.Errorf("%s: %w", address, err)
	}
	if len(body) > mostBytes {
		return fmt.Errorf("%s: more than %d bytes", address, mostBytes)
	}
	if err := json.Unmarshal(body, into); err != nil {
		return fmt.Errorf("%s: %w", address, err)
	}
	return nil
}

// A keySet has the keys of a JSON Web Key Set (RFC 7517) with which tokens can be
// checked.
type keySet struct{ keys []jose.JSONWebKey }

// UnmarshalJSON leaves out keys of types that are not known and keys for
// encryption, as the standard demands. A set without any other is an error, so
// that it does not replace a better one.
func (s *keySet) UnmarshalJSON(text []byte) error {
	var raw struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if err := json.Unmarshal(text, &raw); err != nil {
		return err
	}
	if len(raw.Keys) > mostKeys {
		return fmt.Errorf("%d keys, the most is %d", len(raw.Keys), mostKeys)
	}
	for _, one := range raw.Keys {
		var key jose.JSONWebKey
		if err := key.UnmarshalJSON(one); err == nil && key.IsPublic() && key.Valid() && key.Use != "enc" {
			s.keys = append(s.keys, key)
		}
	}
	if len(s.keys) == 0 {
		return errors.New("there is no public key for signatures in it")
	}
	return nil
}
