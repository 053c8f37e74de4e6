package config_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/plugins/guest"
)

// versionOf parses a configuration. The path of a plugin says what its module is.
func versionOf(t *testing.T, text string) config.Version {
	t.Helper()
	cfg, _, err := config.Source{File: "test.yaml"}.Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	v := config.Version{Config: cfg, Modules: guest.Modules{}}
	for _, s := range cfg.PluginSources() {
		m := &guest.Module{SHA256: s.Plugin, Manifest: guest.Manifest{Kind: s.Kind, May: []guest.May{guest.MayDrop}}}
		if strings.HasPrefix(s.Plugin, "handler") {
			m.Manifest.Kind = guest.KindHandler
		} else if strings.HasPrefix(s.Plugin, "prefers") {
			m.Manifest.Hides = "false"
		}
		v.Modules[s] = m
	}
	return v
}

func TestTheHashIsKeyedAndLeavesOutWhatMembersDifferIn(t *testing.T) {
	const secret = "registries: [{name: a, type: consul, token: %s}, {name: m, type: http, address: \"http://m.test\", listen: \"%s:80\"}]\nnode: {name: %[2]s}"
	one := versionOf(t, fmt.Sprintf(secret, "first", "one"))
	if one.Hash("k") != versionOf(t, fmt.Sprintf(secret, "first", "two")).Hash("k") {
		t.Error("the name or the address of the node counts")
	}
	if one.Hash("k") == one.Hash("other") || one.Hash("k") == versionOf(t, fmt.Sprintf(secret, "second", "one")).Hash("k") {
		t.Error("the key or the secret does not count")
	}
}

func TestAFileThatIsReadAgainHasNoChanges(t *testing.T) {
	for _, file := range []string{"testdata/full.yaml", "../../edgecache.sample.yaml"} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var both [2]config.Version
		for i := range both {
			if both[i].Config, err = config.Decode(file, text); err != nil {
				t.Fatal(err)
			}
		}
		if changes := both[0].Changes(both[1]); changes != nil || both[0].Hash("k") != both[1].Hash("k") {
			t.Errorf("%s: the hashes differ, or %v", file, changes)
		}
	}
}
