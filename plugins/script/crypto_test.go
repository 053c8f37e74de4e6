package script_test

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"fmt"
	"strings"
	"testing"

	"github.com/go-jose/go-jose/v4"

	"github.com/edgecache/edgecache/plugins/filter"
)

const verifier = `export async function filter(all, {query}) {
  const algorithm = JSON.parse(query.algorithm), [head, claims, signature] = query.token.split(".");
  const key = await crypto.subtle.importKey("jwk", JSON.parse(query.key), algorithm, false, ["verify"]);
  const valid = await crypto.subtle.verify(algorithm, key, Uint8Array.fromBase64(signature, {alphabet: "base64url"}), new TextEncoder().encode(head + "." + claims));
  return valid ? all : [];
}`

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestAFilterVerifiesTokens(t *testing.T) {
	trial, rec := runFilter(t, "needs: {query: [algorithm, key, token]}", verifier), record(t, web)
	verify := func(algorithm string, key any, token string) string {
		jwk := must(jose.JSONWebKey{Key: key}.MarshalJSON())
		out, err := trial.Call(rec, &filter.Case{Params: map[string]string{"algorithm": algorithm, "key": string(jwk), "token": token}})
		if err != nil {
			return err.Error()
		}
		return fmt.Sprint(len(out.Kept) > 0)
	}
	r, e := must(rsa.GenerateKey(rand.Reader, 2048)), must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	ed, secret := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), []byte(strings.Repeat("s", 64))
	for _, c := range []struct {
		alg             jose.SignatureAlgorithm
		algorithm       string
		private, public any
	}{
		{jose.RS256, `{"name": "RSASSA-PKCS1-v1_5", "hash": "SHA-256"}`, r, r.Public()},
		{jose.PS384, `{"name": "RSA-PSS", "hash": {"name": "SHA-384"}, "saltLength": 48}`, r, r.Public()},
		{jose.ES256, `{"name": "ECDSA", "namedCurve": "P-256", "hash": "SHA-256"}`, e, e.Public()},
		{jose.EdDSA, `"Ed25519"`, ed, ed.Public()},
		{jose.HS512, `{"name": "HMAC", "hash": "SHA-512"}`, secret, secret},
	} {
		signer := must(jose.NewSigner(jose.SigningKey{Algorithm: c.alg, Key: c.private}, nil))
		token := must(must(signer.Sign([]byte("{}"))).CompactSerialize())
		unsigned := token[:strings.LastIndex(token, ".")+1]
		for token, want := range map[string]string{token: "true", "x" + token: "false", unsigned: "false"} {
			if got := verify(c.algorithm, c.public, token); got != want {
				t.Errorf("%s: %s is valid: %s, want %s", c.alg, token, got, want)
			}
		}
	}
	for want, got := range map[string]string{
		"the key does not fit": verify(`{"name": "ECDSA", "namedCurve": "P-384"}`, e.Public(), ".."),
		"needs a key with kty": verify(`{"name": "HMAC", "hash": "SHA-256"}`, r.Public(), ".."),
		"it is private":        verify(`"Ed25519"`, ed, ".."),
		`the hash "MD5"`:       verify(`{"name": "HMAC", "hash": "md5"}`, secret, ".."),
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the result is %s, want %q", got, want)
		}
	}
}

// The values are those of FIPS 180 and RFC 4231.
func TestAScriptHashesAndSigns(t *testing.T) {
	trial := runFilter(t, "may: [deny]", `const bytes = (text) => new TextEncoder().encode(text);
const key = await crypto.subtle.importKey("raw", bytes("Jefe"), {name: "HMAC", hash: "SHA-256"}, false, ["sign"]);
const sums = await Promise.all([crypto.subtle.digest("SHA-1", bytes("abc")), crypto.subtle.sign("HMAC", key, bytes("what do ya want for nothing?"))]);
export const filter = () => ({deny: 400, reason: sums.map((sum) => new Uint8Array(sum).toHex())});`)
	out, err := trial.Call(record(t, web), &filter.Case{})
	if want := "a9993e364706816aba3e25717850c26c9cd0d89d,5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843"; err != nil || out.Denied.Reason != want {
		t.Errorf("the sums are %+v (%v), want %s", out.Denied, err, want)
	}
}
