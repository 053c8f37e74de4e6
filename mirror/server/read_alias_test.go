package server_test

import (
	"fmt"
	"net/http"
	"runtime"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

const (
	ofFirefox = "Accept: text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"
	ofChrome  = "Accept: text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,image/webp,image/apng,*/*;q=0.8,application/signed-exchange;v=b3;q=0.7"
)

func TestAnotherBrowsersHitAllocatesNothing(t *testing.T) {
	testkit.WithoutRace(t)
	if runtime.GOOS != "linux" {
		t.Skip("sockets allocate differently on each system")
	}
	n := startSite(t, answers(endOfBody, aPage, forAnHour), withDisk)
	n.expect(200, "GET /a", ofFirefox)
	c, request, least := n.dial(), head("GET /a", "Accept: */*"), ^uint64(0) // the forecast's sample must first grow for a long name
	for range 40 {
		least = min(least, n.costOf(c, request).allocations)
	}
	if calls := len(n.calls()); least > 0 || calls != 1 {
		t.Errorf("%d allocations, and %d calls", least, calls)
	}
}

func TestAnotherBrowsersHitFollowsLanguagesReloadsAndWrites(t *testing.T) {
	var version atomic.Int32
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		answers(fmt.Sprint(r.Header.Get("Accept-Language"), version.Load()), aPage, forAnHour, "Vary: Accept-Language")(w, r)
	}, website)
	for _, path := range []string{"/language", "/reload", "/write"} {
		n.expect(200, "GET "+path, ofFirefox, "Accept-Language: de")
		if r := n.expectBody("de0", "GET "+path, ofChrome, "Accept-Language: de"); !r.hit() {
			t.Errorf("%s is no hit: %s", path, r)
		}
	}
	version.Store(1)
	n.expectBody("fr1", "GET /language", ofChrome, "Accept-Language: fr")
	n.expectBody("de1", "GET /reload", ofChrome, "Accept-Language: de", "Cache-Control: no-cache")
	n.expect(200, "POST /write")
	for _, path := range []string{"/reload", "/write"} {
		n.expectBody("de1", "GET "+path, ofChrome, "Accept-Language: de")
	}
}
