package filter

import (
	"runtime"
	"testing"
	"time"

	"github.com/edgecache/edgecache/plugins/guest"
)

func TestUnusedInstancesAreClosed(t *testing.T) {
	warm := runtime.GOMAXPROCS(0)
	g := newGen(t, "moody", warm+3)
	defer g.close()
	var last *instance
	for range 3 {
		var err error
		if last, err = g.another(); err != nil {
			t.Fatal(err)
		}
		g.pool.put(last)
	}
	began := time.Now()
	g.closeUnused(began)
	i := g.pool.takeFrom(last.at)
	i.Calls++
	g.pool.put(i)
	if g.closeUnused(began.Add(guest.UnusedFor - 1)); g.pool.count() != warm+3 {
		t.Errorf("too soon: %d instances, want %d", g.pool.count(), warm+3)
	}
	if g.closeUnused(began.Add(guest.UnusedFor)); g.pool.count() != warm || g.pool.places[last.at].instance != last {
		t.Errorf("%d instances, want %d with the one that has worked", g.pool.count(), warm)
	}
}
