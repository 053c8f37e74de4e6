package http_test

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

func TestAWatchSendsAnUnfilteredServiceAgainWhenTheFilterWorks(t *testing.T) {
	t.Parallel()
	var works atomic.Bool
	n, _ := openFiltered(t, registry.NamedFilter{Name: "zone", Filter: registry.FilterFunc(func(a registry.Attrs, rec *registry.Record, sel *registry.Selection) error {
		if !works.Load() {
			return errors.New("trap")
		}
		return zoneFilter{zone: "a"}.Filter(a, rec, sel)
	})})
	f := follow(t, n.Addr(), "/v1/watch?service=web")
	if data := f.expect("reset", "upsert web").data; !strings.HasPrefix(data, `{"unfiltered":["zone"],`) || !strings.Contains(data, "web-1") {
		t.Errorf("while the filter fails: %s", data)
	}
	f.expect("synced")
	works.Store(true)
	if data := f.expect("upsert web").data; strings.Contains(data, "unfiltered") || strings.Contains(data, "web-1") {
		t.Errorf("when it works: %s", data)
	}
}
