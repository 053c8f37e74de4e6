package oidc_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/go-jose/go-jose/v4"

	"github.com/edgecache/edgecache/http/oidc"
	"github.com/edgecache/edgecache/http/oidc/oidctest"
	"github.com/edgecache/edgecache/internal/testkit"
)

func valid(v *oidc.Verifier, token string) bool {
	_, _, err := v.Verify(token)
	return err == nil
}

func TestANewKeyIsFoundAtOnce(t *testing.T) {
	t.Parallel()
	i := oidctest.New(t)
	v := open(t, i, nil)
	old := i.Sign(t, nil)
	if !valid(v, old) {
		t.Fatal("the first token is not valid")
	}
	i.Rotate(t)
	if !valid(v, i.Sign(t, nil)) {
		t.Error("a token with the new key is not valid")
	}
	if valid(v, old) {
		t.Error("a token with the key that the issuer has withdrawn is valid")
	}
}

func TestKeysOutliveTheIssuerAndTheProcess(t *testing.T) {
	t.Parallel()
	i := oidctest.New(t)
	file := filepath.Join(t.TempDir(), "oidc", "keys.json")
	keep := func(o *oidc.Options) { o.File = file }
	first := open(t, i, keep)
	token := i.Sign(t, nil)
	if !valid(first, token) {
		t.Fatal("the token is not valid")
	}
	i.Down()
	if !valid(first, token) {
		t.Error("the token is not valid during the outage")
	}
	first.Close()
	second := open(t, i, keep)
	if !valid(second, token) {
		t.Error("the token is not valid after a restart during the outage")
	}
	testkit.Until(t, "the fault is told", func() bool { return strings.Contains(second.Fault(), i.URL) })

	i.Rotate(t)
	i.Up(t)
	if !valid(second, i.Sign(t, nil)) {
		t.Error("a token with a new key is not valid after the outage")
	}
	if fault := second.Fault(); fault != "" {
		t.Errorf("after the outage: %s", fault)
	}
}

func TestKeysOfAnotherIssuerOrADamagedFileAreNotUsed(t *testing.T) {
	t.Parallel()
	i := oidctest.New(t)
	file := filepath.Join(t.TempDir(), "keys.json")
	first := open(t, i, func(o *oidc.Options) { o.File = file })
	token := i.Sign(t, nil)
	if !valid(first, token) {
		t.Fatal("the token is not valid")
	}
	first.Close()
	i.Down()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string]string{
		"another issuer": strings.Replace(string(text), i.URL, "https://login.example.com", 1),
		"half a file":    string(text[:len(text)/2]),
		"empty":          "",
	} {
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		v := open(t, i, func(o *oidc.Options) { o.File = file })
		if valid(v, token) {
			t.Errorf("%s: the token is valid", name)
		}
		if fault := v.Fault(); !strings.Contains(fault, "no token of this issuer is accepted until then") {
			t.Errorf("%s: fault %q", name, fault)
		}
	}
}

func TestInventedKeysRarelyReachTheIssuer(t *testing.T) {
	t.Parallel()
	i := oidctest.New(t)
	v := open(t, i, nil)
	if !valid(v, i.Sign(t, nil)) {
		t.Fatal("the token is not valid")
	}
	stranger, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	tokens := make([]string, 200)
	for n := range tokens {
		tokens[n] = i.Forge(t, jose.ES256, stranger, fmt.Sprintf("invented-%d", n))
	}
	var callers sync.WaitGroup
	for part := range 10 {
		callers.Go(func() {
			for n := part; n < len(tokens); n += 10 {
				if valid(v, tokens[n]) {
					t.Error("a forged token is valid")
				}
			}
		})
	}
	callers.Wait()
	if asked := i.Asked(); asked > 6 {
		t.Errorf("200 tokens with invented keys made %d requests to the issuer", asked)
	}
}

func TestARenewedAuthorityVerifiesTheIssuer(t *testing.T) {
	t.Parallel()
	i := oidctest.New(t)
	front := httptest.NewTLSServer(http.RedirectHandler(i.URL+"/keys", http.StatusFound))
	t.Cleanup(front.Close)
	file := testkit.NewAuthority(t, "old").CertFile
	v := open(t, i, func(o *oidc.Options) { o.JWKS, o.CAFile = front.URL, file })
	testkit.Until(t, "the issuer is refused", func() bool { return strings.Contains(v.Fault(), "unknown authority") })
	testkit.WriteFile(t, file, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: front.Certificate().Raw})))
	if !valid(v, i.Sign(t, nil)) {
		t.Errorf("the token is not valid: %s", v.Fault())
	}
}

func TestKeysWithoutADiscoveryDocument(t *testing.T) {
	t.Parallel()
	i := oidctest.New(t)
	i.HideDiscovery()
	if !valid(open(t, i, func(o *oidc.Options) { o.JWKS = i.URL + "/keys" }), i.Sign(t, nil)) {
		t.Error("the token is not valid")
	}
	v := open(t, i, nil)
	testkit.Until(t, "the missing document is told", func() bool {
		return strings.Contains(v.Fault(), "/.well-known/openid-configuration answers 404")
	})
}
