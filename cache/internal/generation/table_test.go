package generation_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cache/internal/generation"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

var (
	web  = registry.Key{Registry: "r", Name: "web"}
	tags = []string{"blue"}
)

// newTable returns a table in which the names of the registry "dns" ignore case.
func newTable() *generation.Table {
	return generation.NewTable(0, func(dst []byte, k registry.Key) []byte {
		if k.Registry == "dns" {
			k.Name = strings.ToLower(k.Name)
		}
		return append(dst, k.Name...)
	})
}

func TestAWideInvalidationCoversWhatItSelectsAndWasFetchedBefore(t *testing.T) {
	r, other := registry.Key{Registry: "r"}, registry.Key{Registry: "other"}
	for _, row := range []struct {
		selector registry.Selector
		key      registry.Key
		covered  bool
	}{
		{registry.Selector{All: true}, web, true},
		{registry.Selector{Key: r}, web, true},
		{registry.Selector{Key: other}, web, false},
		{registry.Selector{Tag: "blue"}, web, true},
		{registry.Selector{Key: r, Tag: "blue"}, web, true},
		{registry.Selector{Key: other, Tag: "blue"}, web, false},
		{registry.Selector{Tag: "green"}, web, false},
		{registry.Selector{Prefix: "we"}, web, true},
		{registry.Selector{Key: r, Prefix: "web"}, web, true},
		{registry.Selector{Key: other, Prefix: "we"}, web, false},
		{registry.Selector{Prefix: "website"}, web, false},
		{registry.Selector{Prefix: "we"}, registry.Key{Registry: "r", Name: "WEB"}, false},
		{registry.Selector{Prefix: "we"}, registry.Key{Registry: "dns", Name: "WEB"}, true},
	} {
		table := newTable()
		position := table.Next()
		table.RaiseWide(row.selector, registry.ModeHard, position)
		table.Next()
		if got := table.ModeSince(row.key, tags, position-1); (got == registry.ModeHard) != row.covered {
			t.Errorf("%+v gives %v the mode %s", row.selector, row.key, got)
		}
		if got := table.ModeSince(row.key, tags, position); got != registry.ModeNone {
			t.Errorf("%+v gives a later fetch of %v the mode %s", row.selector, row.key, got)
		}
	}
}

func TestTheStrictestModeSinceAFetchCounts(t *testing.T) {
	table := newTable()
	table.RaiseKey(web, registry.ModeHard, table.Next())
	table.RaiseWide(registry.Selector{Tag: "blue"}, registry.ModeVerify, table.Next())
	table.RaiseKey(web, registry.ModeSoft, table.Next())
	for asOf, want := range []registry.Mode{registry.ModeHard, registry.ModeVerify, registry.ModeSoft, registry.ModeNone} {
		if got := table.ModeSince(web, tags, registry.Position(asOf)); got != want {
			t.Errorf("as of %d: %s, want %s", asOf, got, want)
		}
	}
}

func TestAForgottenKeyStillCoversEarlierFetches(t *testing.T) {
	table := newTable()
	table.SetLimits(1, 1)
	table.RaiseKey(web, registry.ModeHard, table.Next())
	table.RaiseKey(registry.Key{Registry: "r", Name: "api"}, registry.ModeSoft, table.Next())
	if known, worst := table.ModeSince(web, nil, 0), table.WorstModeSince(web, nil, 0); known != registry.ModeNone || worst != registry.ModeHard {
		t.Errorf("the known mode is %s and the worst %s, want none and hard", known, worst)
	}
	if got := table.WorstModeSince(web, nil, 1); got != registry.ModeNone {
		t.Errorf("a later fetch has the mode %s", got)
	}
}

func TestForgottenTagsCoverFetchesUnderWayAndAnUnmarkedDisk(t *testing.T) {
	for onDisk, forget := range map[registry.Mode]func(*generation.Table, registry.Position){
		registry.ModeNone:   (*generation.Table).ForgetWide,
		registry.ModeVerify: (*generation.Table).ForgetWideUnmarked,
	} {
		table, blue := newTable(), registry.Selector{Tag: "blue"}
		table.SetLimits(1, 1)
		table.RaiseWide(blue, registry.ModeVerify, table.Next())
		table.RaiseWide(registry.Selector{Prefix: "w"}, registry.ModeHard, table.Next())
		full, upTo, began := table.Full(), table.Median(), table.Position()
		old := table.CopyWide(upTo)
		forget(table, upTo)
		if !full || table.Full() || !slices.Equal(old.WideSelectors(), []registry.Selector{blue}) {
			t.Errorf("full before: %t, after: %t; forgot %v", full, table.Full(), old.WideSelectors())
		}
		if got := old.WideGeneration(web, tags); got != (registry.Generation{registry.ModeVerify: 1}) {
			t.Errorf("the copy has the generation %v", got)
		}
		if got := table.ForgottenModeSince(began); got != registry.ModeVerify {
			t.Errorf("a fetch that was under way has the mode %s", got)
		}
		if got := table.UnmarkedModeSince(began); got != onDisk {
			t.Errorf("an entry on disk has the mode %s, want %s", got, onDisk)
		}
	}
}

func TestComparingANormalFormAllocatesNothing(t *testing.T) {
	testkit.WithoutRace(t)
	table := generation.NewTable(0, func(dst []byte, k registry.Key) []byte { return mirror.AppendNormal(dst, k.Name) })
	key := registry.Key{Registry: "m", Name: strings.Repeat("%c3%bc", 20) + "#"}
	table.RaiseWide(registry.Selector{Prefix: mirror.Normal(key.Name)}, registry.ModeHard, table.Next())
	var mode registry.Mode
	if allocations := testing.AllocsPerRun(10, func() { mode = table.ModeSince(key, nil, 0) }); allocations != 0 || mode != registry.ModeHard {
		t.Errorf("%v allocations, and the mode %s", allocations, mode)
	}
}
