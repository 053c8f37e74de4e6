package config_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/node/config"
)

func TestAFileThatDoesNotTakeEffectOnlyTakesAccessAway(t *testing.T) {
	secret := func(digit string) string { return strings.Repeat(digit, 64) }
	var (
		ci     = "  - {name: ci, sha256: " + secret("a") + ", scopes: [read, invalidate], read: [one/team/*, two]}\n"
		leaf   = "  - {name: leaf, sha256: " + secret("b") + ", scopes: [read]}\n"
		tokens = "  tokens:\n" + ci + leaf
		data   = "http:\n  without_tokens: open\n" + tokens
		staff  = "{claim: groups, value: staff, scopes: [read]}, "
		text   = "registries: [{name: one, type: consul}, {name: two, type: consul}]\ncache:\n  ttl: 5s\n" + data +
			"admin: {tokens: [{name: ops, sha256: " + secret("c") + ", scopes: [admin]}]}\nleaves: {tokens: [leaf, ci]}\n" +
			"oidc: {issuer: \"https://login.test\", audience: edge, roles: [" + staff + "{claim: groups, value: ops, scopes: [admin]}]}\n"
	)
	describe := func(c *config.Config, key string) (words []any) {
		switch key {
		case "http.tokens":
			for _, t := range c.HTTP.Tokens {
				words = append(words, t.Name, t.SHA256[:1], t.Scopes, t.Registries, t.Read)
			}
			return append(words, c.HTTP.WithoutTokens)
		case "admin.tokens":
			return []any{c.Admin.Tokens[0].Scopes}
		case "oidc.roles":
			return []any{c.HTTP.Issued.Roles}
		}
		return []any{c.Leaves.Tokens, c.Leaves.Max}
	}
	source := config.Source{File: "edgecache.yaml"}
	running, _, err := source.Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	const onlyCI = "http.tokens [ci a [read invalidate] [] [one/team/* two] closed]"
	for what, c := range map[string]struct {
		edits []string
		want  string
	}{
		"nothing":                 {nil, ""},
		"a token less":            {[]string{leaf, "", "[leaf, ci]", "[ci]"}, onlyCI + "leaves.tokens [[ci] 4096]"},
		"and a mistake elsewhere": {[]string{leaf, "", "5s", "soon"}, onlyCI},
		"and one beside the list": {[]string{leaf, "", "without_tokens", "without"}, onlyCI},
		"the last token":          {[]string{tokens, ""}, "http.tokens [closed]"},
		"a new secret":            {[]string{leaf, "", secret("a"), secret("d")}, strings.Replace(onlyCI, " a ", " d ", 1)},
		"fewer rights": {[]string{leaf, "", "[read, invalidate], read: [one/team/*, two]", "[read, write], registries: [one], read: [one, two/a*]"},
			"http.tokens [ci a [read] [one] [one/team/* two/a*] closed]"},
		"other names":             {[]string{"one/team/*, two", "one/other/*"}, "http.tokens [leaf b [read] [] [] closed]"},
		"no more commands":        {[]string{"[admin]}]}\nleaves", "[metrics]}]}\nleaves"}, "admin.tokens [[metrics]]"},
		"a role less":             {[]string{staff, ""}, "oidc.roles [[{groups ops [admin] [] []}]]"},
		"other leaves":            {[]string{leaf, strings.Replace(leaf, "leaf", "site", 1), "[leaf, ci]", "[site]"}, "leaves.tokens [[leaf ci] 0]"},
		"more rights":             {[]string{"[read, invalidate], read: [one/team/*, two]", "[admin]"}, ""},
		"a token more":            {[]string{leaf, leaf + "  - {name: new, sha256: " + secret("e") + ", scopes: [read]}\n"}, ""},
		"a mistake in the list":   {[]string{leaf, "  - {name: leaf, sha: 1}\n"}, ""},
		"a misspelled list":       {[]string{"  tokens:\n", "  token:\n"}, ""},
		"a section that has slid": {[]string{"http:\n", "  http:\n"}, ""},
		"a mistake of syntax":     {[]string{leaf, "  - {name: leaf\n"}, ""},
		"an empty file":           {[]string{text, ""}, ""},
	} {
		rest, keys := source.Withdraw(running, []byte(strings.NewReplacer(c.edits...).Replace(text)))
		got := ""
		for _, key := range keys {
			got += fmt.Sprint(key, " ", describe(rest, key))
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", what, got, c.want)
		}
	}
	if len(running.HTTP.Tokens) != 2 || len(running.HTTP.Issued.Roles) != 2 {
		t.Errorf("the running configuration has changed: %+v", running.HTTP)
	}
}
