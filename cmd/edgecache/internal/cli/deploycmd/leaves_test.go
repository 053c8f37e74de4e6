package deploycmd

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

func TestARolloutDescribesManyLeavesInFewLines(t *testing.T) {
	t.Parallel()
	group := func(state string, sequence uint64, why string, leaves int, names ...string) registry.LeafPluginGroup {
		return registry.LeafPluginGroup{LeafPlugin: registry.LeafPlugin{Runs: "zone 1.0", Sequence: sequence, State: state, Error: why}, Leaves: leaves, Names: names}
	}
	fleet := registry.Fleet{Missing: []string{"core-3"}, Totals: registry.FleetTotals{Leaves: 200, TellPlugins: 200, Plugins: []registry.LeafPluginGroup{
		group(registry.LeafFollows, 7, "", 180, "a", "b", "c"),
		group(registry.LeafRefuses, 7, "no grant", 9, "d", "e", "f"),
		group(registry.LeafFollows, 6, "", 2, "g", "h"),
		group(registry.LeafLags, 7, "the transfer broke off", 1, "i"),
		group(registry.LeafOwn, 9, "", 1, "j"),
	}}}
	want := `leaves that run it: 180 of 200
  refused by d, e, f and 6 more: no grant
  not yet on g, h
  not yet on i: the transfer broke off
  not followed by j, with zone 1.0: the filter needs managed: true there, and on the member above
  no such filter on 7 of them
  not known for the leaves below core-3, which did not answer`
	if got := strings.Join(describeLeaves(&fleet, 7), "\n"); got != want {
		t.Errorf("got\n%s", got)
	}
	if lines := describeLeaves(&registry.Fleet{}, 7); lines != nil {
		t.Errorf("without leaves: %q", lines)
	}
}
