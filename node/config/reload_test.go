package config_test

import (
	"os"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/node/config"
)

func TestAnEditNeedsAReloadOrARestartOnlyIfItChangesASetting(t *testing.T) {
	full, err := os.ReadFile("testdata/full.yaml")
	if err != nil {
		t.Fatal(err)
	}
	const first = "registries: [{name: a, type: consul, token: first}]\n"
	for _, tc := range []struct{ name, applied, edited, want string }{
		{"nothing", first, first, ""},
		{"a comment", string(full), "# a comment\n" + string(full), ""},
		{"a key that --set overrides", first, first + "node: {name: other}\n", ""},
		{"a live key", first, first + "cache: {ttl: 1s}\n", "reload"},
		{"a secret", first, "registries: [{name: a, type: consul, token: second}]\n", "reload"},
		{"a mistake", first, first + "cache: {tll: 1s}\n", "reload"},
		{"a fixed key", first, first + "store: {min_free: 1%}\n", "restart"},
	} {
		source := config.Source{File: testkit.Files(t, "edgecache.yaml", tc.edited), Sets: []string{"node.name=edge"}}
		if got := source.Needs([]byte(tc.applied)); got != tc.want {
			t.Errorf("an edit of %s needs %q, want %q", tc.name, got, tc.want)
		}
	}
}
