package mirror_test

import (
	"log/slog"
	"path/filepath"
	"slices"
	"testing"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

func TestOnlyAWriteThatHasNotEndedIsRecoveredAndOnlyOnce(t *testing.T) {
	p := mirror.PendingWrites{Dir: filepath.Join(t.TempDir(), "writes"), Log: slog.New(slog.DiscardHandler)}
	api := registry.Key{Registry: "api"}
	open := []registry.Selector{{Key: api, Prefix: "a?b=<c>#"}, {Key: api}}
	p.Begin(open)
	p.Begin([]registry.Selector{{Key: api, Prefix: "ended#"}})()
	var got []registry.Selector
	for range 2 {
		p.Recover(func(changed []registry.Selector) error { got = append(got, changed...); return nil })
	}
	if !slices.Equal(got, open) {
		t.Errorf("got %v, want %v", got, open)
	}
}
