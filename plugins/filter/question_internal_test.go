package filter

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/registry"
)

func TestTheLogSaysThatMinKeepOverrulesAVerdict(t *testing.T) {
	o := Defaults()
	o.Name, o.Plugin, o.Config, o.MinKeep, o.keepUnset = "zone", "builtin:zone-affinity", map[string]any{"strict": true}, 1, false
	f, err := New(o, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := f.Filter(zoned("nowhere"), benchRecord(3), &registry.Selection{All: true}); !errors.Is(err, registry.ErrMinKeep) {
		t.Fatal(err)
	}
	if notices := f.stats.Notices(); len(notices) != 1 || !strings.Contains(notices[0].Text, "min_keep") {
		t.Errorf("%+v", notices)
	}
}
