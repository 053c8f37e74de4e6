package registry_test

import (
	"testing"

	"github.com/edgecache/edgecache/registry"
)

func TestAGlobOfPathsMatchesEqualSpellingsAndNoOthers(t *testing.T) {
	for _, c := range []struct {
		glob, path       string
		decoded, encoded bool
	}{
		{"büro/*", "b%C3%BCro/pay", true, true},
		{"b%c3%bcro/*", "b%C3%BCro/", true, true},
		{"*/内部/*.pdf", "%E5%86%85/%E5%86%85%E9%83%A8/a.pdf", true, true},
		{"ü/?", "%C3%BC/a", true, true},
		{"100%/ü", "100%/%C3%BC", true, true},
		{"büro/*", "b%C3%B6ro/pay", false, false},
		{"büro", "b%C3%BCro/pay", false, false},
		{"büro/*", "b%25C3%25BCro/pay", false, false},
		{"b??ro", "b%C3%BCro", false, false},
		{"public/*", "%70ublic/a", false, true},
		{"a%2fb", "a%2Fb", false, true},
		{"a/*", "a%2Fb", false, false},
		{"a%2A", "ab", false, false},
		{"a%3F", "ab", false, false},
	} {
		if got := registry.MatchEncodedPath(c.glob, c.path); got != c.encoded {
			t.Errorf("a rule for %s matches %s: %v", c.glob, c.path, got)
		}
		reads, err := registry.ParseReads([]string{"site/" + c.glob})
		if err != nil {
			t.Fatal(err)
		}
		if got := reads.AllowIn(registry.KindResponse, "site", c.path); got != c.decoded {
			t.Errorf("a token for %s reads the path %s: %v", c.glob, c.path, got)
		}
		if reads.AllowIn(registry.KindKeys, "site", c.path) || reads.AllowIn(registry.KindService, "site", c.path) {
			t.Errorf("a token for %s reads the name %s", c.glob, c.path)
		}
		filters := []registry.NamedFilter{{Services: []string{c.glob}}}
		if got := registry.Deniers(filters, registry.Key{Registry: "site", Name: c.path}) != nil; got != c.decoded {
			t.Errorf("a filter for %s judges %s: %v", c.glob, c.path, got)
		}
	}
}

func TestAGlobThatIsWrittenAsAURLCoversItsPathButGivesATokenNothing(t *testing.T) {
	for _, c := range []struct {
		glob, path string
		covers     bool
	}{
		{"my%20files/*", "my files/a", true},
		{"%7eann/b%c3%bcro", "~ann/b%C3%BCro", true},
		{"@a%2fb", "@a/b", true},
		{"a//b/*", "a/b/c", true},
		{"100%25", "100%", true},
		{"a%2A", "a*", true},
		{"a%2A", "ab", false},
		{"my%20files/*", "my%20file/a", false},
	} {
		if got := registry.MatchAnyPath([]string{c.glob}, c.path); got != c.covers {
			t.Errorf("a guard for %s covers %s: %v", c.glob, c.path, got)
		}
		if registry.MatchPath(c.glob, c.path) {
			t.Errorf("a token for %s reads %s", c.glob, c.path)
		}
	}
}
