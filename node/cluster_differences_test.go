package node

import (
	"fmt"
	"slices"
	"testing"

	"github.com/edgecache/edgecache/node/config"
)

func TestMembersComparePluginsByWhatTheyDo(t *testing.T) {
	announced := func(filter string) []string {
		cfg, _, err := config.Source{File: "edgecache.yaml"}.Parse(fmt.Appendf(nil, "node: {data_dir: %q}\nfilters: [{name: f, %s}]", t.TempDir(), filter))
		if err != nil {
			t.Fatal(err)
		}
		n, err := New(cfg, Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close()
		var list []string
		for _, p := range n.pluginFingerprints() {
			list = append(list, p.Name, p.Fingerprint)
		}
		return list
	}
	const filter = "plugin: builtin:zone-affinity"
	one := announced(filter)
	if len(one) != 2 || one[0] != "plugin f" || !slices.Equal(one, announced(filter+", pool: 1")) || slices.Equal(one, announced(filter+", services: web")) {
		t.Errorf("%q must change with services, and not with pool", one)
	}
}
