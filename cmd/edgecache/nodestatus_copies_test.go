package main

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

func TestTheStatusTellsQueuedCopiesFromThoseWithoutRoom(t *testing.T) {
	for want, copies := range map[string]registry.CopiesStatus{
		"copies: settled, 5 received": {Settled: true, Received: 5},
		"copies: 7 queued":            {Queued: 7, WithoutRoom: 3},
		"copies: not yet compared":    {},
		"disk crowded: ":              {Settled: true, Crowded: true},
		"copies without room: 3;":     {Settled: true, WithoutRoom: 3},
	} {
		var out strings.Builder
		printStatus(&out, registry.NodeStatus{Copies: &copies})
		if got := out.String(); !strings.Contains(got, want) || strings.Contains(got, "without room") != (copies.WithoutRoom > 0) {
			t.Errorf("%+v: got %q, want %q", copies, got, want)
		}
	}
}
