//go:build linux

package promises_test

import (
	"slices"
	"testing"

	httpd "github.com/edgecache/edgecache/http"
	edgecache "github.com/edgecache/edgecache/internal/node"
)

func TestEveryTypeOfRegistryHasADriver(t *testing.T) {
	for name, kinds := range edgecache.RegistryKinds() {
		for _, kind := range kinds {
			if !slices.ContainsFunc(drivers, func(d *driver) bool { return d.registry == name && d.kind == kind && d.feed == "" }) {
				t.Errorf("the type %s with the kind %s needs a row in drivers", name, kind)
			}
		}
	}
}

func TestEveryTypeOfFeedHasADriver(t *testing.T) {
	for _, name := range edgecache.FeedTypes() {
		if !slices.ContainsFunc(drivers, func(d *driver) bool { return d.feed == name }) {
			t.Errorf("the feed %s needs a row in drivers", name)
		}
	}
}

func TestEveryFaceIsRead(t *testing.T) {
	for _, name := range httpd.FaceNames {
		read := func(p *protocol) bool {
			return p.face == name && slices.ContainsFunc(drivers, func(d *driver) bool { return p.serves(d.kind) })
		}
		if !slices.ContainsFunc(protocols, read) {
			t.Errorf("the face %s needs a row in protocols, and a driver of its kind", name)
		}
	}
}

func TestThePlanCoversAllPairsAndItsCasesCanBeNamed(t *testing.T) {
	open, cases := wanted(), planned()
	t.Logf("%d cases cover %d pairs", len(cases), len(open))
	for _, s := range cases {
		again, err := parse(s.String())
		if err != nil || again.String() != s.String() {
			t.Fatalf("%s is read as %v: %v", s, again.faults, err)
		}
		t.Log(s)
		for _, pair := range again.covers() {
			delete(open, pair)
		}
	}
	if len(open) > 0 {
		t.Errorf("no case has %v", open)
	}
	for _, name := range []string{"consul/one/long/join", "httpjson/one/long/dead", "consul/alike/long/dead+dead", "consul"} {
		if _, err := parse(name); err == nil {
			t.Errorf("%s counts as a case", name)
		}
	}
}
