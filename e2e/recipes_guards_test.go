package e2e_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

var base64url = base64.RawURLEncoding.EncodeToString

// An issuerKey signs JWTs with ES256.
type issuerKey struct{ *ecdsa.PrivateKey }

func newIssuerKey(t *testing.T) issuerKey {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return issuerKey{key}
}

// point returns the public key as a JWK has it.
func (k issuerKey) point(t *testing.T) (x, y string) {
	point, err := k.PublicKey.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	return base64url(point[1:33]), base64url(point[33:])
}

// bearer returns a token that is valid, unless the given claims change that.
func (k issuerKey) bearer(t *testing.T, given object) string {
	claims := object{"iss": "https://idp.example", "aud": "api", "exp": time.Now().Add(time.Hour).Unix()}
	maps.Copy(claims, given)
	signed := base64url([]byte(`{"alg":"ES256"}`)) + "." + base64url([]byte(text(claims)))
	digest := sha256.Sum256([]byte(signed))
	r, s, err := ecdsa.Sign(rand.Reader, k.PrivateKey, digest[:])
	if err != nil {
		t.Fatal(err)
	}
	return "Bearer " + signed + "." + base64url(append(r.FillBytes(make([]byte, 32)), s.FillBytes(make([]byte, 32))...))
}

func tryBasicLogin(r *recipeRun) {
	login := func(password string) string {
		return "Basic " + base64.StdEncoding.EncodeToString([]byte("user:"+password))
	}
	r.ask(200, "GET /a", "Authorization", login(recipeSecret))
	r.ask(200, "GET /a", "Authorization", login(recipeSecret))
	r.ask(401, "GET /a", "Authorization", login("wrong"))
	r.ask(401, "GET /a")
	r.called(1)
}

func tryJWT(r *recipeRun) {
	good := r.issuer.bearer(r.t, object{"sub": "alice"})
	r.has(strings.Join(r.kept(200, "GET /a", "Authorization", good).header.Values("Cache-Control"), ", "), "private")
	r.ask(200, "GET /a", "Authorization", r.issuer.bearer(r.t, object{"sub": "bob", "aud": []string{"other", "api"}}))
	for _, claims := range []object{{"exp": 1}, {"exp": nil}, {"nbf": time.Now().Add(time.Hour).Unix()}, {"aud": "apis"}, {"iss": "https://other.example"}} {
		r.ask(401, "GET /a", "Authorization", r.issuer.bearer(r.t, claims))
	}
	for _, bad := range []string{newIssuerKey(r.t).bearer(r.t, nil), good[:strings.LastIndex(good, ".")+1], "Bearer a.b.c", ""} {
		r.ask(401, "GET /a", "Authorization", bad)
	}
	r.ask(405, "POST /a", "Authorization", good)
	r.called(1)
	r.has(r.ask(200, "GET /b", "Authorization", good).header.Get("Cache-Status"), "edgecache-handler; hit")
}

func tryBlock(r *recipeRun) {
	r.kept(200, "GET /image")
	r.ask(200, "GET /image", "X-Forwarded-For", "192.0.2.8")
	r.ask(403, "GET /image", "Referer", "https://other.example/page")
	r.ask(403, "GET /image", "X-Forwarded-For", "192.0.2.7")
	r.ask(403, "GET /image", "X-Forwarded-For", "192.0.2.7", "Edgecache-Client", "192.0.2.8")
	r.called(1)
	r.ask(200, "GET /image", "Referer", "no URL")
}

func trySignedURL(r *recipeRun) {
	link := func(lasts time.Duration) string {
		signed := fmt.Sprint("/a?expires=", time.Now().Add(lasts).Unix())
		mac := hmac.New(sha256.New, []byte(recipeSecret))
		mac.Write([]byte(signed))
		return fmt.Sprintf("%s&signature=%x", signed, mac.Sum(nil))
	}
	good := link(time.Hour)
	r.has(r.kept(200, "GET "+good).header.Get("Cache-Control"), "no-cache")
	r.ask(200, "GET "+link(2*time.Hour))
	for _, bad := range []string{link(-time.Hour), strings.Replace(good, "/a", "/b", 1), strings.Replace(good, "=", "=9", 1), good[:len(good)-2], "/a"} {
		r.ask(403, "GET "+bad)
	}
	r.ask(403, "DELETE "+good)
	r.called(1)
}

func tryAuthoriser(r *recipeRun) {
	testkit.Until(r.t, "the verdict is kept", func() bool {
		header := r.ask(200, "GET /paid", "Authorization", "Bearer alice").header
		r.has(strings.Join(header.Values("Cache-Control"), ", "), "private")
		return strings.HasSuffix(header.Get("Cache-Status"), "edgecache-handler; hit")
	})
	r.ask(403, "GET /paid", "Authorization", "Bearer bob")
	r.ask(403, "GET /other", "Authorization", "Bearer alice", "X-Original-Uri", "/paid")
	r.ask(403, "GET /paid")
	r.called(1)
}
