package auth_test

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/http/internal/auth"
)

func TestMistakesInRolesNameTheirKey(t *testing.T) {
	t.Parallel()
	err := auth.Claims{Roles: []auth.Role{{Claim: "sub", Value: "*", Scopes: []string{"read"}}, {Scopes: []string{"write it"}, Registries: []string{"A"}}}}.Validate()
	if err == nil {
		t.Fatal("no error")
	}
	for _, want := range []string{"name_claim: empty", "roles[1].claim: empty", "roles[1].value: empty", `roles[1].scopes: "write it"`, `roles[1].registries: "A"`} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
	if strings.Contains(err.Error(), "roles[0]") {
		t.Errorf("a role without mistakes: %v", err)
	}
}
