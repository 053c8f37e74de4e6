package server_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/base/silence"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAReadThatPassesInASilenceGoesOnAsATry(t *testing.T) {
	t.Parallel()
	back := make(chan struct{})
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Range") != "" {
			select {
			case <-back:
			case <-t.Context().Done():
			}
		}
		answers("hello")(w, r)
	}, func(c *config) { c.mirror.Timeout = time.Hour })
	n.expect(200, "GET /a")
	meter := n.cache.Silence("api")
	lastsAnHour := func() bool { return meter.Length(n.cache.Time()+time.Hour) > 0 }

	first := meter.Begin(n.cache.Time() - silence.DefaultTimeout)
	n.expectBody("lo", "GET /a", "Range: bytes=-2", "Accept: text/*")
	testkit.Until(t, "its call", func() bool { return len(n.calls()) == 2 })
	if meter.Forget(first); !lastsAnHour() {
		t.Error("the silence lapses, so a later client waits long again")
	}
	close(back)
	testkit.Until(t, "the late answer ends the silence", func() bool { return !lastsAnHour() })

	meter.Begin(n.cache.Time() - silence.DefaultTimeout)
	n.expectBody("hello", "GET /without-a-copy", "Range: bytes=-2")
}
