package config

import (
	"reflect"
	"slices"
	"strings"

	"github.com/edgecache/edgecache/fleet/link"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/registry"
)

// Withdraw returns the running configuration without the tokens, roles and rights that the text of a file
// has taken away, and the keys that this changes. It is for a file that does not take effect. It adds no
// right, because the file may rely on a filter or a guard that does not run.
//
// The file may have mistakes. A list counts only if it is certain what the file says of it, so that
// a slip or a file that was cut short locks nobody out.
func (s Source) Withdraw(running *Config, text []byte) (rest *Config, keys []string) {
	file, _, m := s.parse(text)
	isCertain := func(key string) bool {
		section, _, _ := strings.Cut(key, ".")
		return m.IsGiven(key) && m.IsSound(key) || m.IsGiven(section) && m.IsSound(section)
	}
	rest = new(*running)
	if isCertain("http.tokens") && withdrawTokens(&rest.HTTP.Tokens, &rest.HTTP.WithoutTokens, file.HTTP.Tokens) {
		keys = append(keys, "http.tokens")
	}
	if isCertain("admin.tokens") && withdrawTokens(&rest.Admin.Tokens, &rest.Admin.WithoutTokens, file.Admin.Tokens) {
		keys = append(keys, "admin.tokens")
	}
	if isCertain("oidc.roles") && withdrawRoles(&rest.OIDC.Claims, file.OIDC.Claims) {
		keys = append(keys, "oidc.roles")
		rest.HTTP.Issued, rest.Admin.Issued = rest.OIDC.claimsOn(portHTTP), rest.OIDC.claimsOn(portAdmin)
	}
	if isCertain("leaves.tokens") && withdrawLeaves(&rest.Leaves, file.Leaves) {
		keys = append(keys, "leaves.tokens")
	}
	return rest, keys
}

// withdrawTokens narrows the tokens of a port, and reports whether they have changed. A holder who
// has got a new secret keeps its rights with that secret.
func withdrawTokens(tokens *[]httpd.Token, withoutTokens *string, inFile []httpd.Token) bool {
	var kept []httpd.Token
	for _, t := range *tokens {
		i := slices.IndexFunc(inFile, func(o httpd.Token) bool { return strings.EqualFold(o.SHA256, t.SHA256) })
		if i < 0 {
			i = slices.IndexFunc(inFile, func(o httpd.Token) bool { return o.Name == t.Name && !hasSecret(*tokens, o.SHA256) })
		}
		if i < 0 {
			continue
		}
		next := inFile[i]
		if r, ok := (rights{t.Scopes, t.Registries, t.Read}).within(rights{next.Scopes, next.Registries, next.Read}); ok {
			kept = append(kept, httpd.Token{Name: t.Name, SHA256: next.SHA256, Scopes: r.scopes, Registries: r.registries, Read: r.read})
		}
	}
	if len(*tokens) == 0 || reflect.DeepEqual(kept, *tokens) {
		return false
	}
	*tokens = kept
	*withoutTokens = httpd.PortClosed // the loss of the last token must not open the port
	return true
}

func hasSecret(tokens []httpd.Token, hash string) bool {
	return slices.ContainsFunc(tokens, func(t httpd.Token) bool { return strings.EqualFold(t.SHA256, hash) })
}

// withdrawRoles narrows the roles, and reports whether they have changed.
func withdrawRoles(claims *httpd.Claims, inFile httpd.Claims) bool {
	var kept []httpd.Role
	for _, role := range claims.Roles {
		i := slices.IndexFunc(inFile.Roles, func(o httpd.Role) bool { return o.Claim == role.Claim && o.Value == role.Value })
		if i < 0 {
			continue
		}
		next := inFile.Roles[i]
		if r, ok := (rights{role.Scopes, role.Registries, role.Read}).within(rights{next.Scopes, next.Registries, next.Read}); ok {
			kept = append(kept, httpd.Role{Claim: role.Claim, Value: role.Value, Scopes: r.scopes, Registries: r.registries, Read: r.read})
		}
	}
	if len(claims.Roles) == 0 || reflect.DeepEqual(kept, claims.Roles) {
		return false
	}
	claims.Roles = kept
	return true
}

// withdrawLeaves narrows the tokens with which leaves may connect, and reports whether they have changed.
func withdrawLeaves(leaves *link.LeavesOptions, inFile link.LeavesOptions) bool {
	admitted := leaves.Tokens
	if len(admitted) == 0 {
		admitted = []string{link.LeafToken}
	}
	kept := only(admitted, inFile.Admits)
	switch {
	case len(kept) == len(admitted), leaves.Max == 0:
		return false
	case len(kept) == 0: // an empty list would admit the default token
		leaves.Max = 0
	default:
		leaves.Tokens = kept
	}
	return true
}

// rights are those of a token or a role. Without registries or rules to read, there is no such limit.
type rights struct{ scopes, registries, read []string }

// within returns the part of r that limit grants too, and whether anything is left. If limit takes nothing away, that is r.
func (r rights) within(limit rights) (rights, bool) {
	scopes, hasScopes := common(r.scopes, limit.scopes, func(scopes []string, scope string) bool {
		return slices.Contains(scopes, scope) || slices.Contains(scopes, "admin")
	})
	registries, hasRegistries := common(r.registries, limit.registries, slices.Contains)
	read, hasRules := common(r.read, limit.read, coversRule)
	return rights{scopes, registries, read}, hasScopes && hasRegistries && hasRules
}

// common returns the elements of two lists that the other list covers, and whether that allows anything.
// An empty list allows everything.
func common(own, limit []string, covers func(list []string, element string) bool) ([]string, bool) {
	if len(limit) == 0 {
		return own, true
	}
	if len(own) == 0 {
		return limit, true
	}
	kept := only(own, func(element string) bool { return covers(limit, element) })
	for _, element := range limit {
		if covers(own, element) && !covers(kept, element) {
			kept = append(kept, element)
		}
	}
	return kept, len(kept) > 0
}

// coversRule reports whether some rules certainly allow all that one rule does.
func coversRule(rules []string, rule string) bool {
	reads, err := registry.ParseReads(rules)
	if err != nil || reads == nil {
		return false
	}
	in, names, _ := strings.Cut(rule, "/")
	if wildcard := strings.IndexAny(names, "*?"); wildcard >= 0 {
		names = names[:wildcard]
	}
	return slices.Contains(rules, rule) || reads.AllowKeysBelow(in, names)
}

func only(list []string, keeps func(string) bool) []string {
	return slices.DeleteFunc(slices.Clone(list), func(element string) bool { return !keeps(element) })
}
