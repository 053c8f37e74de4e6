package mirror_test

import (
	"math/rand/v2"
	"testing"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

func TestARuleMatchesANameAsItsGlobMatchesThePath(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	text := func(first, alphabet string) string {
		for range random.IntN(6) {
			first += string(alphabet[random.IntN(len(alphabet))])
		}
		return first
	}
	for range 20_000 {
		glob, path := text(string("/*"[random.IntN(2)]), "/*ab"), text("/", "/ab")
		o := mirror.Options{Rules: []mirror.Rule{{Path: glob}}}
		if got := o.RuleOfName(path[1:]+"?a/b#") == &o.Rules[0]; got != registry.Match(glob, path) {
			t.Fatalf("%s for %s: %t", glob, path, got)
		}
	}
}
