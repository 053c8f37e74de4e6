package auth

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/edgecache/edgecache/internal/model/unmatched"
	"github.com/edgecache/edgecache/registry"
)

// Claims say what the claims in a token of the issuer mean.
type Claims struct {
	Name  string `yaml:"name_claim"` // the claim that names the caller; sub if a token lacks it
	Roles []Role `yaml:"roles"`      // the first one that matches counts
	// EndAtExpiry ends watches and other open requests when their token expires.
	EndAtExpiry bool `yaml:"end_at_expiry"`
}

// A Role gives rights to the tokens in which a claim has a value.
type Role struct {
	Claim      string   `yaml:"claim"` // a dot leads to a claim inside of another
	Value      string   `yaml:"value"` // a pattern, in which * stands for any characters; of a list, one value is enough
	Scopes     []string `yaml:"scopes"`
	Registries []string `yaml:"registries"` // as for a [Token]
	Read       []string `yaml:"read"`       // likewise
}

// Validate returns all mistakes at once. Each begins with its key.
func (o Claims) Validate() error {
	var m mistakes
	if o.Name == "" {
		m.add("name_claim", "empty; the name of a claim expected, as in sub or email")
	}
	for i, r := range o.Roles {
		key := fmt.Sprintf("roles[%d].", i)
		if r.Claim == "" {
			m.add(key+"claim", "empty; the name of a claim expected, as in groups or sub")
		}
		if r.Value == "" {
			m.add(key+"value", "empty; the value of the claim expected, or * for any")
		}
		m.rights(key, r.Scopes, r.Registries, r.Read)
	}
	slices.SortStableFunc(m, func(a, b error) int { return strings.Compare(a.Error(), b.Error()) })
	return errors.Join(m...)
}

// roleOf returns the first role that matches, or nil.
func (o *Claims) roleOf(claims map[string]any) *Role {
	for i := range o.Roles {
		if matchesClaim(o.Roles[i].Value, claimOf(claims, o.Roles[i].Claim)) {
			return &o.Roles[i]
		}
	}
	return nil
}

// RolePatterns returns a pattern for each role, which a token matches if it gets that role. o may be nil.
func RolePatterns(o *Claims) (patterns unmatched.Patterns[map[string]any]) {
	if o == nil {
		return nil
	}
	for i, r := range o.Roles {
		gets := func(claims map[string]any) bool { return o.roleOf(claims) == &o.Roles[i] }
		patterns.Add(fmt.Sprintf("oidc.roles[%d]", i), r.Claim+": "+r.Value, gets)
	}
	return patterns
}

// claimOf returns a claim. The names of some claims contain dots themselves.
func claimOf(claims map[string]any, name string) any {
	if value, ok := claims[name]; ok {
		return value
	}
	outer, inner, _ := strings.Cut(name, ".")
	if object, ok := claims[outer].(map[string]any); ok {
		return claimOf(object, inner)
	}
	return nil
}

func matchesClaim(pattern string, value any) bool {
	list, ok := value.([]any)
	if !ok {
		list = []any{value}
	}
	return slices.ContainsFunc(list, func(one any) bool {
		text, ok := claimText(one)
		return ok && registry.Match(pattern, text)
	})
}

// claimText returns a string, a number or a boolean as text.
func claimText(value any) (text string, ok bool) {
	switch value := value.(type) {
	case string, bool, json.Number:
		return fmt.Sprint(value), true
	case float64:
		return strconv.FormatFloat(value, 'f', -1, 64), true
	}
	return "", false
}

// maxName is how many characters of a claim become part of a name.
const maxName = 100

// nameOf returns the name of the caller for the log, filters and so on. Its colon
// tells it from the names of hashed tokens.
func (o *Claims) nameOf(claims map[string]any) string {
	name, ok := claimText(claimOf(claims, o.Name))
	if !ok {
		name, _ = claims["sub"].(string)
	}
	clean := []rune("oidc:")
	for _, r := range name {
		if unicode.IsPrint(r) && len(clean) < len("oidc:")+maxName {
			clean = append(clean, r)
		}
	}
	return string(clean)
}
