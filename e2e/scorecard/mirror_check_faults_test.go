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
	expect := func(want verdict, header ...string) {
		t.Helper()
		if got := c.check(read{thing, header}, testkit.Patience); got != want {
			t.Errorf("the answer is %s, want %s", got, want)
		}
	}
	expect(current)
	expect(foreign, "X-Tenant-Id: blue")

	o.change(thing)
	o.skipTime(time.Minute)
	expect(outdated)
	o.skipTime(time.Hour)
	expect(outdated, "Cache-Status: careless; hit; ttl=-60")
	expect(calledFresh, "Cache-Status: careless; hit; ttl=60")

	o.withdraw(thing)
	expect(notFound, "Pragma: no-cache")
	expect(withdrawn, "Cache-Status: careless; hit; ttl=-60")
	if len(c.wrong) != 3 {
		t.Errorf("%d wrong answers are counted, want 3: %q", len(c.wrong), c.wrong)
	}
}
