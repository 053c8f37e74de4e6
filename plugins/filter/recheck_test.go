package filter_test

import (
	"fmt"
	"log/slog"
	"os"
	"testing"

	"github.com/edgecache/edgecache/plugins/filter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

func TestARecheckCountsWhatTheFormerVersionAnswers(t *testing.T) {
	former := hostile("touchy")
	former.Manifest, former.May = "../testdata/hostile/touchy.yaml", []guest.May{guest.MayDrop, guest.MayRewrite}
	running := former
	running.Plugin = hostile("verdict-error").Plugin
	running.Manifest = t.TempDir() + "/m.yaml"
	if err := os.WriteFile(running.Manifest, []byte("{name: m, kind: filter, abi: '1.2', needs: {headers: [x-mood]}, may: [drop]}"), 0o600); err != nil {
		t.Fatal(err)
	}
	cache := &guest.Cache{}
	m, err := cache.Load(former.Plugin, former.Manifest, "")
	if err != nil {
		t.Fatal(err)
	}
	c := filter.NewChain(cache, slog.New(slog.DiscardHandler))
	defer c.Close()
	changes, err := c.Prepare([]filter.Options{running})
	if err != nil {
		t.Fatal(err)
	}
	changes.Commit()
	for _, row := range []struct {
		mood        string
		calls, want int
	}{{"error", 100, 0}, {"fine", 3, 3}, {"trap", 2, 3}, {"fine", 100, 103}} {
		for n := range row.calls {
			rec := registry.StandIn(registry.Key{Registry: "r", Name: "s"}, registry.KindService) // opens no breaker
			_ = c.Running()[0].Filter.Filter(inMood(fmt.Sprint(row.mood, n)), rec, &registry.Selection{All: true})
		}
		if got, err := c.Recheck(t.Context(), former, m); int(got) != row.want || err != nil {
			t.Errorf("after %d of %s: %d, %v, want %d", row.calls, row.mood, got, err, row.want)
		}
	}
}
