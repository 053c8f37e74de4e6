package tokens

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
)

func TestAMemberWithOtherTokensIsNamed(t *testing.T) {
	wider := usual[0]
	wider.Rights = "write"
	for want, configured := range map[string][]Token{
		"has token ci of admin.tokens, unlike a, b":     append(slices.Clone(usual), token(Admin, "ci", "x")),
		"lacks token leaf of http.tokens, unlike a, b":  usual[1:],
		"token leaf of http.tokens differs from a, b":   {wider, usual[1], usual[2]},
		"token admin of admin.tokens differs from a, b": {usual[0], usual[1], token(Admin, "admin", "x")},
		"": {usual[2], usual[1], usual[0], token(Admin, "ops-c", "x")},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, "a", "b")
			c.start("c", filepath.Join(t.TempDir(), "empty"), configured)
			if own, seen := c.at("c").Finding(0), c.at("a").Finding('c'); own != want || seen != want || c.at("a").Finding(0) != "" {
				t.Errorf("c says %q and a %q, want %q", own, seen, want)
			}
			if text := c.at("c").Answer('a', []byte("T{}")); strings.Contains(string(text), hashOf("reads")[:idLength]) {
				t.Errorf("a hash travels in %s", text)
			}
		})
	}
}

func TestOnlyADifferenceThatOutlastsAReloadIsAFinding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "a", "b", "c")
		expect := func(want string) {
			t.Helper()
			if got := c.at("a").Finding(0) + c.at("a").Finding('b') + c.at("a").Finding('c'); got != want {
				t.Errorf("%q, want %q", got, want)
			}
		}
		for _, name := range []string{"b", "a", "c"} {
			c.at(name).Configure([]Token{usual[0], token(Admin, "admin", "of "+name)})
			pass(reloadsTake - time.Second)
			expect("")
		}
		pass(time.Minute)
		expect("")
		c.at("b").Configure([]Token{token(Admin, "admin", "of b")})
		pass(reloadsTake + time.Second)
		expect("lacks token leaf of http.tokens, unlike a, c")
	})
}

func TestLeavesOfAMemberWithAnotherSecretDoNotCountAsMoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "a")
		c.start("b", filepath.Join(t.TempDir(), "empty"), append([]Token{token(HTTP, "leaf", "retired")}, usual[1:]...))
		c.at("b").options.Leaves = func(string) []registry.TokenLeaf { return []registry.TokenLeaf{{Name: "shop"}} }
		a := c.at("a")
		if r := a.do("", "leaf"); r.Moved != 0 || r.Waiting != 1 || r.Done {
			t.Errorf("%+v", r)
		}
		if cure := a.Cure(a.Finding(0) + a.Finding('b')); !strings.HasSuffix(cure, "edgecache token revoke leaf") {
			t.Errorf("the cure is %q", cure)
		}
	})
}
