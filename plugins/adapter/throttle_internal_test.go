package adapter

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

func TestParsingAListForEachNameGetsAQuarterOfACore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		a, g := &Adapter{logger: slog.New(slog.NewTextHandler(&log, nil))}, &generation{}
		a.current.Store(g)
		work := func(seconds int) time.Duration {
			began := time.Now()
			for range seconds {
				time.Sleep(a.Throttle() + time.Second)
				ctx, spared := registry.Sparing(t.Context())
				c := &call{ctx: ctx, requests: 1, reading: &reading{pages: &g.pages, shared: 1}}
				if c.noteLookup(guest.CodeOK, time.Second); !spared() {
					t.Fatal("work on a shared page counts as a call of the registry")
				}
			}
			return time.Since(began)
		}
		if took := work(30); took != 30*time.Second || log.Len() > 0 {
			t.Errorf("the first 30 s of work took %v: %s", took, &log)
		}
		work(30)
		if took := work(100); took != 400*time.Second || strings.Count(log.String(), "poll_ms") != 1 {
			t.Errorf("another 100 s of work took %v: %s", took, &log)
		}
	})
}
