package adapter_test

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/registry"
)

func TestACallThatIsNotOfferedCountsAsNotExported(t *testing.T) {
	for _, row := range []struct {
		offers         int
		lists, watches bool
		watchEnds      string
	}{
		{0, false, false, "neither ec_watch nor ec_poll"},
		{1, true, false, "neither ec_watch nor ec_poll"},
		{2, true, true, "canceled"}, // the poll gives the list
		{7, true, true, "ec_watch: UNAVAILABLE"},
	} {
		o := adapter.Defaults()
		o.Name, o.Plugin, o.Config = "partial", filepath.Join("..", "testdata", "adapter", "partial.wasm"), map[string]any{"offers": row.offers}
		a := openEcho(t, o, plugins.HostOptions{})
		if can := a.Can(); can.List != row.lists || can.Watch != row.watches {
			t.Errorf("offers %d: it can %+v", row.offers, can)
		}
		if _, err := a.List(t.Context()); (err == nil) != row.lists {
			t.Errorf("offers %d: the list ended with %v", row.offers, err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		err := a.Watch(ctx, registry.Revision{}, nil, func(registry.Event) { cancel() })
		if cancel(); !strings.Contains(err.Error(), row.watchEnds) {
			t.Errorf("offers %d: the watch ended with %v, want %s", row.offers, err, row.watchEnds)
		}
	}
}
