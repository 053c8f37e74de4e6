package oidc_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/edgecache/edgecache/http/oidc"
	"github.com/edgecache/edgecache/http/oidc/oidctest"
)

// open starts a verifier for an issuer.
func open(t *testing.T, i *oidctest.Issuer, change func(*oidc.Options)) *oidc.Verifier {
	t.Helper()
	o := oidc.Defaults()
	o.Issuer = i.URL
	if change != nil {
		change(&o)
	}
	v, err := oidc.New(o)
	if err != nil {
		t.Fatal(err)
	}
	v.Open()
	t.Cleanup(v.Close)
	return v
}

func TestATokenOfTheIssuerIsValid(t *testing.T) {
	t.Parallel()
	i := oidctest.New(t)
	v := open(t, i, nil)
	now := time.Now().Unix()
	for name, claims := range map[string]map[string]any{
		"plain":                       nil,
		"several audiences":           {"aud": []string{"other", "edgecache"}},
		"a clock that is a bit ahead": {"nbf": now + 10},
		"a clock that is a bit late":  {"exp": now - 10},
	} {
		got, expires, err := v.Verify(i.Sign(t, claims))
		if err != nil || got["sub"] != "jo" || !expires.After(time.Now()) {
			t.Errorf("%s: claims %v until %s, %v", name, got, expires, err)
		}
	}
}

func TestTheErrorSaysWhatIsWrongWithAToken(t *testing.T) {
	t.Parallel()
	i, other := oidctest.New(t), oidctest.New(t)
	v := open(t, i, nil)
	valid := i.Sign(t, nil)
	stranger, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ token, want string }{
		"expired":           {i.Sign(t, map[string]any{"exp": 1700000000}), "token expired at 2023-11-14T22:13:20Z"},
		"without an end":    {i.Sign(t, map[string]any{"exp": nil}), "no time at which it expires"},
		"not valid yet":     {i.Sign(t, map[string]any{"nbf": 4000000000}), "token is not valid before 2096-10-02T07:06:40Z"},
		"of another issuer": {i.Sign(t, map[string]any{"iss": "https://login.example.com"}), `expected "` + i.URL + `" got "https://login.example.com"`},
		"for somebody else": {i.Sign(t, map[string]any{"aud": "shop"}), `expected audience "edgecache" got ["shop"]`},
		"with another key":  {other.Sign(t, nil), "the signature is not that of the issuer's key"},
		"changed":           {valid[:len(valid)-10] + strings.Repeat("A", 10), "the signature is not that of the issuer's key"},
		"symmetric":         {i.Forge(t, jose.HS256, []byte(strings.Repeat("secret", 8)), "key-1"), `unexpected signature algorithm "HS256"`},
		"with unknown key":  {i.Forge(t, jose.ES256, stranger, "invented"), "the issuer's keys do not include the one that signed the token"},
		"without signature": {"eyJhbGciOiJub25lIn0." + strings.Split(valid, ".")[1] + ".", `unexpected signature algorithm "none"`},
		"no token at all":   {"eyJ.x.y", "malformed jwt"},
	} {
		_, _, err := v.Verify(c.token)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: error %v, want %q", name, err, c.want)
		} else if part := strings.Split(c.token, ".")[1]; len(part) > 10 && strings.Contains(err.Error(), part) {
			t.Errorf("%s: the error has the token: %v", name, err)
		}
	}
}
