// Package oidctest has an issuer of OpenID Connect for tests, with real keys.
package oidctest

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/edgecache/edgecache/internal/testkit"
)

// An Issuer signs tokens, and serves its discovery document and its keys on
// loopback.
type Issuer struct {
	URL string

	mu     sync.Mutex // protects the fields below
	server *http.Server
	key    crypto.Signer
	id     int
	asked  int  // how often the keys were read
	hidden bool // the discovery document is missing
}

// New starts an issuer, which ends with the test.
func New(tb testing.TB) *Issuer {
	tb.Helper()
	i := &Issuer{}
	i.Rotate(tb)
	i.listen(tb, testkit.Address(tb))
	tb.Cleanup(func() { i.Down() })
	return i
}

// Rotate replaces the key by one of another type. The old one is valid no longer.
func (i *Issuer) Rotate(tb testing.TB) {
	tb.Helper()
	i.mu.Lock()
	defer i.mu.Unlock()
	var err error
	if i.id++; i.algorithm() == jose.ES256 {
		i.key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	} else {
		i.key, err = rsa.GenerateKey(rand.Reader, 2048)
	}
	if err != nil {
		tb.Fatal(err)
	}
}

func (i *Issuer) algorithm() jose.SignatureAlgorithm {
	if i.id%2 == 1 {
		return jose.ES256
	}
	return jose.RS256
}

// Down stops serving. The issuer can still sign.
func (i *Issuer) Down() {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.server != nil {
		_ = i.server.Close() // nobody waits for its answers
		i.server = nil
	}
}

// Up serves again, at the same address.
func (i *Issuer) Up(tb testing.TB) {
	tb.Helper()
	i.listen(tb, i.URL[len("http://"):])
}

func (i *Issuer) listen(tb testing.TB, address string) {
	tb.Helper()
	l := testkit.Listen(tb, address)
	i.mu.Lock()
	defer i.mu.Unlock()
	i.URL = "http://" + l.Addr().String()
	mux := http.NewServeMux()
	mux.HandleFunc("GET /.well-known/openid-configuration", i.discover)
	mux.HandleFunc("GET /keys", i.keys)
	i.server = &http.Server{Handler: mux, ReadHeaderTimeout: time.Minute}
	go func(s *http.Server) { _ = s.Serve(l) }(i.server) // until Down
}

// HideDiscovery makes the discovery document missing.
func (i *Issuer) HideDiscovery() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.hidden = true
}

func (i *Issuer) discover(w http.ResponseWriter, r *http.Request) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.hidden {
		http.NotFound(w, r)
		return
	}
	fmt.Fprintf(w, `{"issuer":%q,"jwks_uri":%q}`, i.URL, i.URL+"/keys")
}

func (i *Issuer) keys(w http.ResponseWriter, _ *http.Request) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.asked++
	key := jose.JSONWebKey{Key: i.key.Public(), KeyID: i.keyID(), Algorithm: string(i.algorithm()), Use: "sig"}
	text, err := json.Marshal(key)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	// The other two are of no use to anybody who checks tokens.
	fmt.Fprintf(w, `{"keys":[{"kty":"new","kid":"a"},{"kty":"oct","kid":"b","k":"c2VjcmV0"},%s]}`, text)
}

func (i *Issuer) keyID() string { return fmt.Sprintf("key-%d", i.id) }

// Asked returns how often the keys were read.
func (i *Issuer) Asked() int {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.asked
}

// Sign returns a token for the audience edgecache that is valid for an hour. The
// claims replace those that it has anyway; nil removes one.
func (i *Issuer) Sign(tb testing.TB, claims map[string]any) string {
	tb.Helper()
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.sign(tb, i.algorithm(), i.key, i.keyID(), claims)
}

// Forge returns such a token that somebody else has signed, and that names any key.
func (i *Issuer) Forge(tb testing.TB, algorithm jose.SignatureAlgorithm, key any, id string) string {
	tb.Helper()
	return i.sign(tb, algorithm, key, id, nil)
}

func (i *Issuer) sign(tb testing.TB, algorithm jose.SignatureAlgorithm, key any, id string, claims map[string]any) string {
	tb.Helper()
	all := map[string]any{"iss": i.URL, "aud": "edgecache", "sub": "jo", "exp": time.Now().Add(time.Hour).Unix()}
	maps.Copy(all, claims)
	maps.DeleteFunc(all, func(_ string, value any) bool { return value == nil })
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: algorithm, Key: key}, (&jose.SignerOptions{}).WithHeader("kid", id))
	if err != nil {
		tb.Fatal(err)
	}
	payload, err := json.Marshal(all)
	if err != nil {
		tb.Fatal(err)
	}
	signed, err := signer.Sign(payload)
	if err != nil {
		tb.Fatal(err)
	}
	token, err := signed.CompactSerialize()
	if err != nil {
		tb.Fatal(err)
	}
	return token
}
