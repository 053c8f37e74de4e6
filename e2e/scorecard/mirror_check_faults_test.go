//go:build linux

package scorecard_test

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// carelessCache serves its first response for ever and to everybody, unless a request has
// Pragma. It repeats the Cache-Status of the request.
func carelessCache(o *origin) http.HandlerFunc {
	var once sync.Once
	first := httptest.NewRecorder()
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Pragma") != "" {
			o.ServeHTTP(w, r)
			return
		}
		once.Do(func() { o.ServeHTTP(first, r) })
		maps.Copy(w.Header(), first.Header())
		w.Header().Set("Cache-Status", r.Header.Get("Cache-Status"))
		_, _ = w.Write(first.Body.Bytes()) // the checker notices a failure
	}
}

func TestTheCheckerFindsEachKindOfWrongAnswer(t *testing.T) {
	thing := resource{path: "/thing", size: 100, cacheControl: "public, max-age=3600, immutable"}
	o := newOrigin([]resource{thing}, "X-Tenant-Id")
	c := newChecker(testkit.NewServer(t, carelessCache(o)).URL, o)
	expect := func(want verdict, r read, header ...string) {
		t.Helper()
		r.resource, r.header = thing, header
		if got := c.check(r, testkit.Patience); got != want {
			t.Errorf("the answer is %s, want %s", got, want)
		}
	}
	expect(current, read{})
	expect(current, read{method: http.MethodHead})
	expect(current, read{from: 10, upTo: 20}, "Pragma: no-cache")
	expect(foreign, read{}, "X-Tenant-Id: blue")
	expect(foreign, read{method: http.MethodHead}, "X-Tenant-Id: blue")
	expect(foreign, read{query: "page=2"})
	expect(foreign, read{from: 10, upTo: 20})

	o.change(thing)
	o.skipTime(time.Minute)
	expect(outdated, read{})
	o.skipTime(time.Hour)
	expect(outdated, read{}, "Cache-Status: careless; hit; ttl=-60")
	expect(calledFresh, read{}, "Cache-Status: careless; hit; ttl=60")

	o.withdraw(thing)
	expect(notFound, read{}, "Pragma: no-cache")
	expect(withdrawn, read{}, "Cache-Status: careless; hit; ttl=-60")
	if len(c.wrong) != 6 {
		t.Errorf("%d wrong answers are counted, want 6: %q", len(c.wrong), c.wrong)
	}
}
