package http_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/oidc"
	"github.com/edgecache/edgecache/http/oidc/oidctest"
)

// openIssued starts a server whose ports accept the tokens of an issuer, besides
// the hashed ones.
func openIssued(t *testing.T, n *contractNode, claims *http.Claims) (*oidctest.Issuer, *http.Server) {
	t.Helper()
	issuer := oidctest.New(t)
	o := oidc.Defaults()
	o.Issuer = issuer.URL
	v, err := oidc.New(o)
	if err != nil {
		t.Fatal(err)
	}
	v.Open()
	t.Cleanup(v.Close)
	n.verify = v.Verify
	return issuer, openServer(t, n, func(o *http.Options, a *http.AdminOptions) {
		o.Issued, a.Issued, a.Tokens = claims, claims, contractTokens
	})
}

func TestRolesGiveRightsToTheTokensOfAnIssuer(t *testing.T) {
	t.Parallel()
	n := newContractNode()
	issuer, srv := openIssued(t, n, &http.Claims{Name: "email", Roles: []http.Role{
		{Claim: "groups", Value: "sre", Scopes: []string{"admin"}},
		{Claim: "sub", Value: "repo:acme/shop:*", Scopes: []string{"invalidate"}, Registries: []string{"consul"}},
		{Claim: "realm_access.roles", Value: "developer", Scopes: []string{"read"}},
		{Claim: "https://example.com/trusted", Value: "true", Scopes: []string{"read"}},
	}})
	sre := map[string]any{"groups": []string{"all", "sre"}, "email": "jo@example.com\n" + strings.Repeat("x", 500)}
	shop := map[string]any{"sub": "repo:acme/shop:main"}
	developer := map[string]any{"realm_access": map[string]any{"roles": []string{"developer"}}}
	data, admin := "http://"+srv.Addr(), "http://"+srv.AdminAddr()
	for _, c := range []struct {
		method, url, body string
		claims            map[string]any
		status            int
		want              string // in the body or in WWW-Authenticate
	}{
		{"GET", data + "/v1/services/web", "", sre, 200, ""},
		{"GET", data + "/v1/services/web", "", developer, 200, ""},
		{"GET", data + "/v1/services/web", "", map[string]any{"https://example.com/trusted": true}, 200, ""},
		{"GET", data + "/v1/services/web", "", shop, 403, `error="insufficient_scope"`},
		{"GET", data + "/v1/services/web", "", nil, 403, "no role matches the token of oidc:jo"},
		{"GET", data + "/v1/services/web", "", map[string]any{"exp": 1700000000}, 401, `error="invalid_token", error_description="token expired at 2023-11-14T22:13:20Z"`},
		{"GET", data + "/v1/services/web", "", map[string]any{"aud": `a"b`}, 401, `error_description="expected audience 'edgecache' got ['a?'b']"`},
		{"POST", admin + invalidateURL, `{"services":[{"name":"web","registry":"consul"}]}`, shop, 200, ""},
		{"POST", admin + invalidateURL, `{"services":[{"name":"web","registry":"file"}]}`, shop, 403, "limited to the registries [consul]"},
		{"POST", admin + invalidateURL, `{"all":true}`, sre, 200, ""},
	} {
		token := issuer.Sign(t, c.claims)
		for range 2 { // the second time, a valid token is remembered
			resp, answer := request(t, c.method, c.url, bearer+token+"\n"+jsonType, c.body)
			if told := resp.Header.Get("WWW-Authenticate") + answer; resp.StatusCode != c.status || !strings.Contains(told, c.want) || strings.Contains(told, token) {
				t.Errorf("%s %s with %v: %d %s, want %d %s", c.method, c.url, c.claims, resp.StatusCode, told, c.status, c.want)
			}
		}
	}
	if resp, _ := request(t, "GET", admin+"/v1/status", bearer+"root-secret", ""); resp.StatusCode != 200 {
		t.Errorf("a hashed token beside the issuer's: %d", resp.StatusCode)
	}
	if resp, _ := request(t, "GET", data+"/v1/services/web", "", ""); resp.StatusCode != 401 {
		t.Errorf("no token on a port with an issuer only: %d", resp.StatusCode)
	}
	if log := n.log.String(); !strings.Contains(log, "token=oidc:repo:acme/shop:main ") || !strings.Contains(log, "token=oidc:jo@example.com"+strings.Repeat("x", 86)+" ") {
		t.Errorf("the log does not name the callers as it should:\n%s", log)
	}
}

func TestAReloadChangesTheRolesOfKnownTokens(t *testing.T) {
	t.Parallel()
	claims := http.Claims{Name: "sub", Roles: []http.Role{{Claim: "sub", Value: "*", Scopes: []string{"read"}}}}
	issuer, srv := openIssued(t, newContractNode(), &claims)
	header := bearer + issuer.Sign(t, nil)
	status := func() int {
		resp, _ := request(t, "GET", "http://"+srv.AdminAddr()+"/v1/status", header, "")
		return resp.StatusCode
	}
	if got := status(); got != 200 {
		t.Fatalf("before: %d", got)
	}
	o, a := http.Defaults(), http.AdminDefaults()
	o.Issued, a.Issued = &claims, &http.Claims{Name: "sub", Roles: []http.Role{{Claim: "sub", Value: "sam", Scopes: []string{"read"}}}}
	if err := srv.SetLive(o, a); err != nil {
		t.Fatal(err)
	}
	if got := status(); got != 403 {
		t.Errorf("after the role was taken away: %d, want 403", got)
	}
}

func TestRolesMatchNumbersByTheirDigits(t *testing.T) {
	t.Parallel()
	claims := &http.Claims{Name: "sub"}
	for _, value := range []string{"42", "12345678901", "9007199254740992", "true"} {
		claims.Roles = append(claims.Roles, http.Role{Claim: "id", Value: value, Scopes: []string{"read"}})
	}
	issuer, srv := openIssued(t, newContractNode(), claims)
	for want, ids := range map[int][]any{
		200: {42, int64(12345678901), int64(1 << 53), []int{7, 42}, []bool{true}},
		403: {43, 42.5, int64(1<<53 + 1), []int{7}, nil, map[string]int{"id": 42}},
	} {
		for _, id := range ids {
			header := bearer + issuer.Sign(t, map[string]any{"id": id})
			if resp, answer := request(t, "GET", "http://"+srv.Addr()+"/v1/services/web", header, ""); resp.StatusCode != want {
				t.Errorf("id %v: %d %s, want %d", id, resp.StatusCode, answer, want)
			}
		}
	}
}
