package registry_test

import (
	"slices"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

func inSite(prefix, host string) registry.Selector {
	return registry.Selector{Key: registry.Key{Registry: "site"}, Prefix: prefix, Host: host}
}

func binaryFormOf(selectors ...registry.Selector) []byte {
	return registry.AppendInvalidation(nil, &registry.Invalidation{Mode: registry.ModeHard, Selectors: selectors})
}

func TestTheBinaryFormKeepsTheHostOfEachSelector(t *testing.T) {
	want := []registry.Selector{inSite("about#", "a.example"), inSite("about#", "b.example"), inSite("news/", ""), inSite("", "a.example"), {Tag: "t"}}
	inv, err := registry.ParseInvalidation(binaryFormOf(want...))
	if err != nil || !slices.Equal(inv.Selectors, want) {
		t.Errorf("%+v, %v", inv, err)
	}
}

// Release 0.9 knows no hosts, and takes a selector of a kind that it does not know for the whole registry.
func TestAnOlderNodeReadsAURLOfOneHostAsThatURLOfAllHosts(t *testing.T) {
	got, want := binaryFormOf(inSite("about#", "a.example")), binaryFormOf(inSite("about#", ""), inSite(" #host=a.example", ""))
	if !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
	// Such a parent merges equal neighbours, so no mark may follow a selector that is also meant for all hosts.
	got, want = binaryFormOf(inSite("about#", ""), inSite("about#", "a.example")), binaryFormOf(inSite("about#", ""))
	if !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestASelectorOfOneHostCoversTheRecordsThatNameNone(t *testing.T) {
	key, s := registry.Key{Registry: "site", Name: "about#"}, inSite("about#", "a.example")
	for tag, want := range map[string]bool{registry.HostTag("a.example"): true, registry.HostTag("b.example"): false, "news": true} {
		if s.Covers(key, []string{tag}) != want {
			t.Errorf("with the tag %s: want %t", tag, want)
		}
	}
}
