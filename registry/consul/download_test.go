package consul_test

import (
	"bytes"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/consul"
	"github.com/edgecache/edgecache/registry/consul/consultest"
)

// startWithMany returns a server with many services, and a source that has listed them.
func startWithMany(t *testing.T, change func(*consul.Options)) (*consultest.Server, *consul.Source, []string) {
	s, names := startWithNeighbours(t), serviceNames(100)
	for _, name := range names {
		s.Put(consultest.Instance{Name: name, Node: "many", Port: 80, Check: &consultest.Check{Status: consultest.Passing}})
	}
	o := to(s)
	if o.Documents = true; change != nil {
		change(&o)
	}
	src := open(t, o)
	if _, err := src.List(t.Context()); err != nil {
		t.Fatal(err)
	}
	return s, src, names
}

func mustDownload(t *testing.T, src *consul.Source) registry.SourceFunc {
	t.Helper()
	all, err := src.Download(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// answersAsLookups checks that a download has what a lookup of each name brings.
func answersAsLookups(t *testing.T, src *consul.Source, all registry.Source, names []string) {
	t.Helper()
	for _, name := range names {
		want, got := mustLookup(t, src, name), mustLookup(t, all, name)
		if !bytes.Equal(got.Document, want.Document) || got.ContentHash() != want.ContentHash() {
			t.Errorf("%s: the download has\n%s\nand Consul says\n%s", name, got.Document, want.Document)
		}
		if _, err := all.Lookup(t.Context(), name, want); !errors.Is(err, registry.ErrNotModified) {
			t.Errorf("%s is not confirmed: %v", name, err)
		}
	}
}

func TestADownloadAnswersForAllServicesWithThreeRequests(t *testing.T) {
	t.Parallel()
	s, src, names := startWithMany(t, nil)
	before := s.Calls()
	all := mustDownload(t, src)
	if calls := s.Calls() - before; calls != 3 {
		t.Errorf("%d requests", calls)
	}
	answersAsLookups(t, src, all, append(names, "WEB"))

	undecided := func(name string, have *registry.Record) {
		t.Helper()
		if _, err := all.Lookup(t.Context(), name, have); err == nil || errors.Is(err, registry.ErrNotFound) || errors.Is(err, registry.ErrNotModified) {
			t.Errorf("%s: %v, but only Consul can tell", name, err)
		}
	}
	undecided("unknown", nil)
	s.Put(web("web-2", 81))
	undecided("web", mustLookup(t, src, "web"))
}

func TestADownloadThatCannotBeBelievedIsNotTriedAgain(t *testing.T) {
	t.Parallel()
	for what, fault := range map[string]consultest.Fault{
		"it is blocked": consultest.Status(http.StatusForbidden, "blocked"),
		"it is cut":     consultest.Garbage(`[{"Node":"many"}`),
		"it is cached":  consultest.Headers(map[string]string{"Cache-Status": "edgecache; hit"}),
		"it has another form": func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			answer := httptest.NewRecorder()
			next.ServeHTTP(answer, r)
			w.Header().Set("X-Consul-Index", answer.Header().Get("X-Consul-Index"))
			_, _ = w.Write(bytes.ReplaceAll(answer.Body.Bytes(), []byte(`"Port":`), []byte(`"New":1,"Port":`)))
		},
	} {
		s, src, _ := startWithMany(t, nil)
		s.SetFault(onDump(fault, consultest.Delay(0)))
		if src.BreakEven() == 0 {
			t.Fatal("no download is offered")
		}
		if _, err := src.Download(t.Context()); err == nil || src.BreakEven() != 0 {
			t.Errorf("%s: %v, and the next would come after %d lookups", what, err, src.BreakEven())
		}
	}
	if _, src, _ := startWithMany(t, func(o *consul.Options) { o.Near = "_agent" }); src.BreakEven() != 0 {
		t.Error("a download is offered although it cannot sort by distance")
	}
}

// Consul fills in the Port of a service with Ports for /v1/health/service, but not for the dump.
func TestADownloadLeavesOutAServiceWithAFieldOfItsOwn(t *testing.T) {
	t.Parallel()
	s, src, names := startWithMany(t, nil)
	s.Put(consultest.Instance{Name: "a-ports", Node: "many", Port: 8080, Check: &consultest.Check{Status: consultest.Passing}}) // it would be the first sample
	s.Put(consultest.Instance{Name: "z-ports", Node: "many", Port: 8080})
	s.SetFault(onDump(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		answer := httptest.NewRecorder()
		next.ServeHTTP(answer, r)
		w.Header().Set("X-Consul-Index", answer.Header().Get("X-Consul-Index"))
		_, _ = w.Write(bytes.ReplaceAll(answer.Body.Bytes(), []byte(`"Port":8080`), []byte(`"Ports":[{"Name":"http","Port":8080,"Default":true}]`)))
	}, consultest.Delay(0)))
	all := mustDownload(t, src)
	for _, name := range []string{"a-ports", "z-ports"} {
		if rec, err := all.Lookup(t.Context(), name, nil); err == nil || errors.Is(err, registry.ErrNotFound) {
			t.Errorf("%s: %v, %v, but only Consul can tell", name, rec, err)
		}
	}
	answersAsLookups(t, src, all, names)
}

func TestADownloadLeavesOutANodeThatChangesMeanwhile(t *testing.T) {
	t.Parallel()
	s, src, names := startWithMany(t, nil)
	s.SetFault(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if r.URL.Path != "/v1/catalog/nodes" {
			next.ServeHTTP(w, r)
			return
		}
		answer := httptest.NewRecorder()
		next.ServeHTTP(answer, r)
		w.Header().Set("X-Consul-Index", answer.Header().Get("X-Consul-Index"))
		_, _ = w.Write(bytes.ReplaceAll(answer.Body.Bytes(), []byte(`"Node":"many"`), []byte(`"Node":"renamed"`)))
	})
	all := mustDownload(t, src)
	answersAsLookups(t, src, all, []string{"web"})
	if rec, err := all.Lookup(t.Context(), names[0], nil); err == nil {
		t.Errorf("got %s", rec.Document)
	}
}

func TestADeregistrationIsKnownAfterADownload(t *testing.T) {
	for _, c := range removals {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s, src, _ := startWithMany(t, nil)
			have := mustLookup(t, mustDownload(t, src), "web")
			c.remove(s)
			_, err := src.Lookup(t.Context(), "web", have)
			if !errors.Is(err, registry.ErrNotFound) || errors.Is(err, registry.ErrDeleted) != c.deliberate {
				t.Errorf("%v, want deliberate: %t", err, c.deliberate)
			}
		})
	}
}

func TestWatchesThatBeginTogetherShareADownload(t *testing.T) {
	t.Parallel()
	s, src, names := startWithMany(t, func(o *consul.Options) { o.Blocking = 1 })
	var counted reads
	counted.take()
	asked := make(chan struct{})
	open := sync.OnceFunc(func() { close(asked) })
	s.SetFault(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if r.URL.Path == dumpPath {
			open()
		} else if strings.HasPrefix(r.URL.Path, "/v1/health/") { // the first ones wait, as they would for the rate
			select {
			case <-asked:
			case <-r.Context().Done():
			}
		}
		counted.fault(w, r, next)
	})
	r := watch(t, src, registry.Revision{}, names...)
	defer r.close()
	r.changes(0)
	of, _ := counted.take()
	if len(of) > len(names)/2 {
		t.Fatalf("%d services were read one by one", len(of))
	}
	for i := 0; ; i++ {
		if name := names[i]; of[name] == 0 {
			s.Remove(name)
			if e := r.changes(1)[0]; e.Kind != registry.EventDelete || e.Name != name || !e.Deliberate {
				t.Errorf("the deregistration of %s is reported as %+v", name, e)
			}
			return
		}
	}
}
