package filter

import (
	"testing"

	"github.com/edgecache/edgecache/internal/base/strictyaml"
	"github.com/edgecache/edgecache/plugins/guest"
)

func readOptions(t *testing.T, text string) *Options {
	t.Helper()
	o := &Options{}
	if err := strictyaml.Unmarshal([]byte(text), o); err != nil {
		t.Fatal(err)
	}
	return o
}

func TestOnlyAFilterThatPrefersFallsBackAndFailsOpenUnasked(t *testing.T) {
	for _, c := range []struct {
		options, manifest string
		least             int
		closed            bool
	}{
		{"{name: f}", "may: [drop]", 0, true},
		{"{min_keep: }", "may: [drop], hides: true", 0, true},
		{"{may: [deny]}", "may: [deny]", 0, true},
		{"{min_keep: 1, on_failure: open}", "may: [drop]", 1, false},
		{"{name: f}", "may: [reorder]", 0, false},
		{"{name: f}", "may: [drop], hides: false", 1, false},
		{"{min_keep: 0}", "may: [drop], hides: false", 0, false},
		{"{on_failure: closed}", "may: [drop], hides: false", 0, true},
		{"{config: {strict: false}}", "may: [drop], settings: [strict], hides: config.strict", 1, false},
		{"{config: {strict: true}}", "may: [drop], settings: [strict], hides: config.strict", 0, true},
	} {
		m, err := guest.ParseManifest([]byte(`{name: f, kind: filter, abi: "1.0", ` + c.manifest + "}"))
		if err != nil {
			t.Fatal(err)
		}
		o := readOptions(t, c.options)
		if least, closed := o.least(m), o.failsClosed(m); least != c.least || closed != c.closed {
			t.Errorf("%s with %s: min_keep %d, closed %t; want %d, %t", c.options, c.manifest, least, closed, c.least, c.closed)
		}
	}
	for _, wrong := range []string{"may: [drop], hides: no", "may: [drop], hides: config.strict", "may: [deny], hides: false"} {
		if _, err := guest.ParseManifest([]byte(`{name: f, kind: filter, abi: "1.0", ` + wrong + "}")); err == nil {
			t.Errorf("a manifest with %s is valid", wrong)
		}
	}
	if readOptions(t, "{on_failure: open}").same(readOptions(t, "{on_failure: closed}")) {
		t.Error("a filter that begins to fail closed keeps its generation, and so its fallback")
	}
}

func TestAMirrorsHandlersTakeNoFilter(t *testing.T) {
	o := Defaults()
	o.OnlyHandler = true
	if o.grant(&guest.Manifest{Kind: guest.KindFilter}) == nil || o.grant(&guest.Manifest{Kind: guest.KindHandler}) != nil {
		t.Error("the kind does not decide")
	}
}
