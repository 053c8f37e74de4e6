package e2e_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// buildJumping builds a node, once, whose wall clock can be made to jump. The
// machine's clock stays as it is.
var buildJumping = sync.OnceValues(func() (string, error) {
	path := program + "-jumping"
	return path, testkit.BuildJumpingNode(path)
})

// jumping returns the path of a node whose wall clock can be made to jump. A test calls it
// before t.Parallel, so that the compiler stalls no other test.
func jumping(t *testing.T) string {
	t.Helper()
	testkit.WithoutRace(t) // this node never has the detector
	if !testkit.CanJump() {
		t.Skip("the clock that jumps is written for Linux on amd64 and arm64")
	}
	path, err := buildJumping()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

func TestJumpsOfTheWallClockChangeNoAge(t *testing.T) {
	binary := jumping(t)
	t.Parallel()
	u := newUpstream(t)
	u.set("web", "web-1")
	path := filepath.Join(t.TempDir(), "edgecache.yaml")
	testkit.WriteFile(t, path, loopback+`cache: {ttl: 10m, stale_if_error: 30m, negative_ttl: 5m, refresh_ahead: 0%}
registries: [{name: catalog, type: httpjson, address: "`+u.URL+`", path: "/s/{name}"}]
`)
	n := startAt(t, binary, path)
	wall := func() time.Time {
		a := n.get("/healthz")
		at, err := http.ParseTime(a.header.Get("Date"))
		if err != nil {
			t.Fatalf("Date: %v", err)
		}
		return at
	}
	started := time.Now()
	before := n.get("/v1/services/web")
	if a := n.get("/v1/services/ghost"); before.status != 200 || a.status != 404 {
		t.Fatalf("%v, %v", before, a)
	}
	last := before.Index
	for jump, to := range []struct {
		signal syscall.Signal
		off    time.Duration
	}{{syscall.SIGUSR1, time.Hour}, {syscall.SIGUSR2, 0}, {syscall.SIGUSR2, -time.Hour}} {
		n.Signal(to.signal)
		testkit.Eventually(t, "the clock jumped", func() error {
			if off := time.Until(wall()); off < to.off-time.Minute || off > to.off+time.Minute {
				return fmt.Errorf("it is off by %s, want %s", off, to.off)
			}
			return nil
		})
		calls := u.count("/s/web")
		a := n.get("/v1/services/web")
		if a.status != 200 || a.Stale || a.AgeMS < 0 || a.AgeMS > time.Since(started).Milliseconds() || u.count("/s/web") != calls {
			t.Errorf("at %s: %v after %s, with %d calls more", to.off, a, time.Since(started), u.count("/s/web")-calls)
		}
		if a.Index != last {
			t.Errorf("at %s the index went from %d to %d without a change", to.off, last, a.Index)
		}
		if a := n.get("/v1/services/ghost"); a.status != 404 || u.count("/s/ghost") != 1 {
			t.Errorf("at %s: %v after %d calls", to.off, a, u.count("/s/ghost"))
		}
		u.set("web", fmt.Sprintf("web-%d", jump+2))
		if a := n.ask(http.MethodPost, "/v1/refresh", `{"services":[{"name":"web"}]}`); a.status != 200 {
			t.Fatal(a)
		}
		if a = n.get("/v1/services/web"); a.Index <= last || a.Stale || a.AgeMS > time.Since(started).Milliseconds() {
			t.Errorf("at %s, after a change: %v, want an index above %d", to.off, a, last)
		}
		last = a.Index
	}
}
