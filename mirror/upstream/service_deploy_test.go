package upstream_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/deploydetect"
	"github.com/edgecache/edgecache/registry"
)

func TestDuringADeployAMissingFileIsAskedOfAnotherInstance(t *testing.T) {
	r := newServiceRig(t, "service://web", func(o *mirror.Options) { o.Timeout = time.Hour })
	r.Track(deploydetect.New(deploydetect.State{}, func() uint64 { return 0 }))
	var calls atomic.Int32
	having := func(id, prefix string) registry.Instance {
		s := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			if calls.Add(1); !strings.HasPrefix(req.URL.Path, prefix) {
				w.WriteHeader(http.StatusNotFound)
			}
			w.Write([]byte(id))
		}))
		return instanceAt(id, s.Listener.Addr().String())
	}
	expect := func(method, target string, status int, most int32) {
		t.Helper()
		for range 6 {
			calls.Store(0)
			resp, err := r.Send(t.Context(), mirror.Passed{Method: method, Target: target})
			if err != nil {
				t.Fatal(err)
			}
			if resp.Body.Close(); resp.StatusCode != status || calls.Load() > most {
				t.Fatalf("%s %s: %d after %d calls", method, target, resp.StatusCode, calls.Load())
			}
		}
	}
	a, b, c := having("a", "/old"), having("b", "/old"), having("c", "/new")
	r.cached.Store(recordOf(a, b))
	expect("GET", "/new.js", 404, 1)
	r.cached.Store(recordOf(a, b, c))
	expect("GET", "/new.js", 200, 2)
	expect("HEAD", "/old.css", 200, 2)
	expect("GET", "/none.js", 404, 2)
	expect("GET", "/page", 404, 1)
	expect("POST", "/none.js", 404, 1)
	for range 3 {
		if rec, err := r.Lookup(t.Context(), "new.js#", nil); err != nil || mirror.Status(rec) != 200 {
			t.Fatalf("a fetch: %v, %v", rec, err)
		}
	}
	r.cached.Store(recordOf(a, b, deadInstance()))
	expect("GET", "/new.js", 404, 1)
}
