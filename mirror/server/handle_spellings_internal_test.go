package server

import (
	"testing"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/mirror"
)

func TestGuardsAndRulesCoverEachSpellingOfTheirPaths(t *testing.T) {
	for _, glob := range []string{"büro/*", "b%C3%BCro/*", "b%c3%bcro/*"} {
		guard := web.Named{Services: []string{glob}}
		o := mirror.Options{Rules: []mirror.Rule{{Path: "/" + glob, Pass: true}}}
		for target, want := range map[string]bool{
			"/büro/a": true, "/b%C3%BCro/a": true, "/%62%c3%bCro/a?b": true,
			"/buro/a": false, "/b%25C3%25BCro/a": false, "/b%25%43%33%BCro/a": false, "/%2562üro/a": false,
		} {
			guarded, passes := guard.Covers("site", string(appendJudged(nil, target))), o.Rule(target).Pass
			if guarded != want || passes != want {
				t.Errorf("%s matches %s: %v for a guard, %v for a rule", glob, target, guarded, passes)
			}
		}
	}
}
