package http_test

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/edgecache/edgecache/http"
)

func TestZonesAndRolesThatNoClientHasMatchedAreNamedAcrossAReload(t *testing.T) {
	var options http.Options
	s := serve(t, newMemoryEngine(), func(o *http.Options, d *http.Deps) {
		role := func(claim, value string) http.Role {
			return http.Role{Claim: claim, Value: value, Scopes: []string{"read"}}
		}
		o.Issued = &http.Claims{Name: "sub", Roles: []http.Role{role("gruops", "ops"), role("groups", "o*"), role("groups", "ops")}}
		o.Zones = map[string][]string{"a": {"192.0.2.0/24", "198.51.100.0/24"}}
		claims := map[string]any{"sub": "jo", "groups": []any{"ops"}}
		d.Verify = func(string) (map[string]any, time.Time, error) { return claims, time.Now().Add(time.Hour), nil }
		d.Reverify = func(string) (map[string]any, error) { return claims, nil }
		options = *o
	})
	get(t, s.Addr(), "/v1/services/web", "Authorization: Bearer a.b.c")
	s.ZoneOf(netip.MustParseAddr("192.0.2.1"))
	if err := s.SetLive(options, http.AdminDefaults()); err != nil {
		t.Fatal(err)
	}
	const want = "[{http.zones.a 198.51.100.0/24 } {oidc.roles[0] gruops: ops } {oidc.roles[2] groups: ops }]"
	if got := fmt.Sprint(s.Unmatched()); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
