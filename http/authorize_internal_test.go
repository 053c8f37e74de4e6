package http

import (
	"crypto/sha256"
	"encoding/hex"
	"testing"

	"github.com/edgecache/edgecache/http/internal/auth"
	"github.com/edgecache/edgecache/http/oidc"
	"github.com/edgecache/edgecache/http/oidc/oidctest"
)

// guardedPort returns a port that answers with hits, and header lines with a hashed
// token, with one that may read only some names, and with an issuer's token.
func guardedPort(tb testing.TB) (p *port, headers map[string]string) {
	tb.Helper()
	issuer := oidctest.New(tb)
	o := oidc.Defaults()
	o.Issuer = issuer.URL
	v, err := oidc.New(o)
	if err != nil {
		tb.Fatal(err)
	}
	v.Open()
	tb.Cleanup(v.Close)
	p = hitPort(tb, false)
	p.server.deps.Verify = v.Verify
	token := func(name string, read ...string) Token {
		sum := sha256.Sum256([]byte(name))
		return Token{Name: name, SHA256: hex.EncodeToString(sum[:]), Scopes: []string{auth.ScopeRead}, Read: read}
	}
	claims := &Claims{Name: "sub", Roles: []Role{{Claim: "sub", Value: "jo", Scopes: []string{auth.ScopeRead}}}}
	if err := p.setTokens("http", []Token{token("hashed"), token("limited", "consul/web")}, claims, ""); err != nil {
		tb.Fatal(err)
	}
	return p, map[string]string{
		"hashed": "Authorization: Bearer hashed", "limited": "Authorization: Bearer limited", "issued": "Authorization: Bearer " + issuer.Sign(tb, nil),
	}
}

func TestHitWithATokenAllocatesNothing(t *testing.T) {
	if raceEnabled {
		t.Skip("the race detector makes pools drop what they hold")
	}
	p, headers := guardedPort(t)
	for name, header := range headers {
		ctx := request(t, "GET /v1/services/web HTTP/1.1", header)
		serve := func() {
			ctx.Response.Reset()
			p.serve(ctx)
		}
		serve()
		if got := ctx.Response.StatusCode(); got != 200 {
			t.Fatalf("%s token: status %d: %s", name, got, ctx.Response.Body())
		}
		if n := testing.AllocsPerRun(1000, serve); n != 0 {
			t.Errorf("%s token: %v allocations, want 0", name, n)
		}
	}
}

func BenchmarkHitWithToken(b *testing.B) {
	p, headers := guardedPort(b)
	for name, header := range headers {
		b.Run(name, func(b *testing.B) {
			ctx := request(b, "GET /v1/services/web HTTP/1.1", header)
			b.ReportAllocs()
			for b.Loop() {
				ctx.Response.Reset()
				p.serve(ctx)
			}
			if got := ctx.Response.StatusCode(); got != 200 {
				b.Fatalf("status %d", got)
			}
		})
	}
}
