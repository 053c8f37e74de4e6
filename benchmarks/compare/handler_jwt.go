package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"
)

// guardPath is the manual's recipe. It is read for each run, so the figures are those of what users copy.
const guardPath = "../wasm-examples/recipes/jwt/jwt.js"

func readGuard() (string, error) {
	text, err := os.ReadFile(guardPath)
	return string(text), err
}

const (
	issuer   = "https://idp.example"
	audience = "api"
)

// guarding returns the task of the recipe: a hit for whoever has a valid token.
func guarding(with *tokens) task {
	return task{path: originPath + name, status: http.StatusOK, want: document, tokens: with}
}

// guard starts a node with the recipe, which says itself what may be kept.
func (t task) guard(cacheStatus string) starter { return t.scripted(false, guardConfig(), cacheStatus) }

// None of the calls below fails for a key on P-256.
var issuerKey = sync.OnceValue(func() *ecdsa.PrivateKey {
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	return key
})

var base64URL = base64.RawURLEncoding.EncodeToString

// guardConfig returns the recipe's settings as JSON.
func guardConfig() string {
	point, _ := issuerKey().PublicKey.Bytes()
	return fmt.Sprintf(`{"issuer": %q, "audience": %q, "key": {"kty": "EC", "crv": "P-256", "x": %q, "y": %q}}`,
		issuer, audience, base64URL(point[1:33]), base64URL(point[33:]))
}

// issuerSPKI returns the public key for njs, whose version in Debian reads no JWK.
func issuerSPKI() string {
	der, _ := x509.MarshalPKIXPublicKey(&issuerKey().PublicKey)
	return base64.StdEncoding.EncodeToString(der)
}

// issue returns valid tokens of equal length, each for a user who has had none.
func issue(count int) []string {
	list, now := make([]string, count), time.Now()
	for i := range list {
		claims := fmt.Appendf(nil, `{"iss":%q,"aud":%q,"sub":%q,"iat":%d,"exp":%d,"scope":"read:items read:orders"}`,
			issuer, audience, rand.Text(), now.Unix(), now.Add(24*time.Hour).Unix())
		signed := base64URL([]byte(`{"alg":"ES256","typ":"JWT"}`)) + "." + base64URL(claims)
		sum := sha256.Sum256([]byte(signed))
		r, s, _ := ecdsa.Sign(rand.Reader, issuerKey(), sum[:])
		list[i] = signed + "." + base64URL(append(r.FillBytes(make([]byte, 32)), s.FillBytes(make([]byte, 32))...))
	}
	return list
}

// forgedToken returns the claims of one known user with the signature of another.
func forgedToken() string {
	one, other := knownUsers()[0], knownUsers()[1]
	return one[:strings.LastIndex(one, ".")] + other[strings.LastIndex(other, "."):]
}

var knownUsers = sync.OnceValue(func() []string { return issue(200) })

// tokens are the bearer tokens of a load.
type tokens struct {
	known   bool             // the same users take turns; otherwise each request is of a new one
	byRound map[int][]string // of new users; all sides get the same, and each figure has new servers
}

var (
	knownTokens = &tokens{known: true}
	newTokens   = &tokens{byRound: map[int][]string{}}
)

// mostChecks is more signatures than a core verifies in a second.
const mostChecks = 20_000

// of returns the tokens for a round of this duration.
func (t *tokens) of(round int, duration time.Duration) []string {
	if t.known {
		return knownUsers()
	}
	if t.byRound[round] == nil {
		t.byRound[round] = issue(int(mostChecks * max(duration, turn).Seconds()))
	}
	return t.byRound[round]
}

// toCheck returns the tokens whose answers are checked. So a server has seen all known users before its first round.
func (t *tokens) toCheck() []string {
	if t.known {
		return knownUsers()
	}
	return issue(1)
}
