package filter

import (
	"testing"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/strictyaml"
)

func readOptions(t *testing.T, text string) *Options {
	t.Helper()
	o := &Options{}
	if err := strictyaml.Unmarshal([]byte(text), o); err != nil {
		t.Fatal(err)
	}
	return o
}

func TestOnlyAnEarlyFilterThatFailsOpenFallsBackUnasked(t *testing.T) {
	for _, c := range []struct {
		text, abi string
		want      int
	}{
		{"{name: f}", "1.3", 1},
		{"{name: f}", "1.4", 0},
		{"{min_keep: }", "1.4", 0},
		{"{on_failure: closed}", "1.0", 0},
		{"{on_failure: open, may: [drop, deny]}", "1.0", 0},
		{"{on_failure: closed, min_keep: 1}", "1.4", 1},
		{"{min_keep: 0}", "1.0", 0},
	} {
		if got := readOptions(t, c.text).least(&guest.Manifest{ABI: c.abi}); got != c.want {
			t.Errorf("%s with ABI %s: min_keep is %d, want %d", c.text, c.abi, got, c.want)
		}
	}
	if o := Defaults(); o.least(&guest.Manifest{ABI: "1.4"}) != 1 {
		t.Error("the MinKeep of a program does not count")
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
