package main

import (
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

func TestAShortBoundIsToldToTheSecond(t *testing.T) {
	for ms, want := range map[int64]string{25_400: "for 25s, ", 116_400: "for 1m56s, ", 86_000_000: "for 23h, "} {
		if got := boundText(&registry.Bound{LeftMS: ms, By: "watch"}); !strings.HasPrefix(got, want) {
			t.Errorf("%d ms: %q, want %q first", ms, got, want)
		}
	}
}
