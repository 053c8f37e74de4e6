package main

import (
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
	"github.com/edgecache/edgecache/registry"
)

func TestTopFindsTheBusiestOfManyEntries(t *testing.T) {
	node := newFakeNode(t, map[string]fakeAnswer{
		"GET /v1/status":         {200, `{"node":"edge-1"}`},
		"GET /v1/registries":     {200, `{}`},
		"GET /v1/entries":        {200, `{"entries":[` + strings.Repeat(`{"name":"cold"},`, maxTopEntries) + `{"name":"zebra","hits":9}]}`},
		"GET /v1/entries/search": {200, `{"entries":[{"name":"zebra","hits":9}],"complete":true}`},
	})
	expectRun(t, cli.ExitDone, "zebra", "top", "--once", "--interval", "100ms", "--address", node.URL)
	if asked := node.requests(); !strings.Contains(asked, "/v1/entries/search?limit=1000&sort=-hits") {
		t.Errorf("asked %s", asked)
	}
}

func TestAnEntryThatJoinsTheMostReadIsNotCreditedWithItsEarlierHits(t *testing.T) {
	before := sample{at: time.Unix(0, 0), entries: []registry.EntryRow{{Name: "a", Hits: 500}}, unlistedHits: 500}
	now := sample{at: time.Unix(1, 0), entries: []registry.EntryRow{{Name: "b", Hits: 503}}}
	if got := newFrame(before, now, 1).Entries[0].Rate; got != 3 {
		t.Errorf("%g hits a second, want 3", got)
	}
}
