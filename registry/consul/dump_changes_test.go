package consul_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry/consul"
	"github.com/edgecache/edgecache/registry/consul/consultest"
)

// listChanges reads the list of names, as the engine does, and returns what ListChanges then says and costs.
func listChanges(t *testing.T, s *consultest.Server, src *consul.Source) (names string, requests int64, err error) {
	t.Helper()
	if _, err := src.List(t.Context()); err != nil {
		t.Fatal(err)
	}
	before := s.Calls()
	changed, err := src.ListChanges(t.Context())
	return strings.Join(changed, " "), s.Calls() - before, err
}

func TestTheDumpIsReadOnlyWhileTheCatalogChanges(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	starting := consultest.Instance{Name: "Web", Port: 81, Check: &consultest.Check{CheckID: "ready", Status: consultest.Critical}}
	s.Put(consultest.Instance{Name: "Web", Port: 80}, consultest.Instance{Name: "db", ID: "db1", Port: 80}, consultest.Instance{Name: "db", ID: "db2", Port: 80})
	src := open(t, to(s))
	for _, step := range []struct {
		what     string
		change   func()
		names    string
		requests int64
	}{
		{"the first call", func() {}, "", 1},
		{"at rest", func() {}, "", 0},
		{"a deploy", func() { s.Put(starting) }, "Web", 1},
		{"its check passes", func() { s.SetCheck("ready", consultest.Passing, "") }, "Web", 1},
		{"only the output changes", func() { s.SetCheck("ready", consultest.Passing, "12 ms") }, "", 1},
		{"at rest again", func() {}, "", 0},
		{"an instance leaves", func() { s.Remove("db1") }, "db", 1},
	} {
		step.change()
		names, requests, err := listChanges(t, s, src)
		if err != nil || names != step.names || requests != step.requests {
			t.Errorf("%s: %q after %d requests, %v; want %q after %d", step.what, names, requests, err, step.names, step.requests)
		}
		consul.EndPause(src)
	}
}

func TestAChangeOutlastsAFailedDump(t *testing.T) {
	t.Parallel()
	for status, retries := range map[int]int64{http.StatusServiceUnavailable: 1, http.StatusTooManyRequests: 1, http.StatusForbidden: 0} {
		s := startServer(t)
		s.Put(consultest.Instance{Name: "web", Port: 80})
		src := open(t, to(s))
		next := func() (string, int64, error) {
			defer consul.EndPause(src)
			return listChanges(t, s, src)
		}
		next()
		s.Put(consultest.Instance{Name: "web", Port: 81})
		s.SetFault(onDump(consultest.Status(status, "no"), consultest.Delay(0)))
		if _, _, err := next(); err == nil {
			t.Errorf("status %d is no error", status)
		}
		if _, requests, _ := next(); requests != retries {
			t.Errorf("status %d: %d further requests, want %d", status, requests, retries)
		}
		s.SetFault(nil)
		s.Put(consultest.Instance{Name: "db", Port: 80})
		if names, _, err := next(); names != "db web" {
			t.Errorf("after status %d: %q, %v", status, names, err)
		}
	}
}

func TestTwoSlowDumpsAreFollowedByALongPause(t *testing.T) {
	t.Parallel()
	for _, answer := range []consultest.Fault{consultest.Delay(0), consultest.Status(http.StatusInternalServerError, "no")} {
		s := startServer(t)
		s.SetFault(onDump(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			time.Sleep(time.Second)
			answer(w, r, next)
		}, consultest.Delay(0)))
		src := open(t, to(s))
		for i, want := range []int64{1, 1, 0} {
			s.Put(consultest.Instance{Name: "web", Port: uint16(80 + i)})
			if _, requests, _ := listChanges(t, s, src); requests != want {
				t.Errorf("call %d makes %d requests, want %d", i, requests, want)
			}
		}
	}
}

func TestOnlyAWholeDumpCounts(t *testing.T) {
	t.Parallel()
	for dump, whole := range map[string]bool{`[]`: true, `null`: true, `[{"Node": "a"}]`: true, ``: false, `[`: false, `[{"Node": "a"}`: false, `[7]`: false, `{}`: false, `<html>`: false} {
		s := startServer(t)
		s.SetFault(onDump(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
			w.Header().Set("X-Consul-Index", "9")
			_, _ = io.WriteString(w, dump)
		}, consultest.Delay(0)))
		if _, _, err := listChanges(t, s, open(t, to(s))); (err == nil) != whole {
			t.Errorf("%q: %v", dump, err)
		}
	}
}
