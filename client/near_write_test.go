package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/client"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// patient keeps a node from giving up a lookup on a busy machine.
func patient(c *cache.Options, h *httpd.Options, _ *registry.Answerer) {
	c.Registries[0].Timeout, h.Timeout = testkit.Patience, testkit.Patience
}

func openWriter(t *testing.T) (*client.Near[string], *registrytest.FakeWriter) {
	w := registrytest.NewFakeWriter("users")
	return openNear[string](t, startNode(t, "127.0.0.1:0", w, patient).addr, client.NearOptions{}), w
}

// reads fails unless Get returns want, fresh or stale. "none" stands for no value.
func reads(t *testing.T, n *client.Near[string], name, want string) {
	t.Helper()
	got, fresh, err := n.Get(t.Context(), name)
	if errors.Is(err, client.ErrNotFound) {
		got, err = "none", nil
	}
	if got != want || err != nil {
		t.Errorf("%s is %q, %+v, %v; want %q", name, got, fresh, err, want)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestNearReadsItsOwnWrites(t *testing.T) {
	t.Parallel()
	n, w := openWriter(t)
	var writers sync.WaitGroup
	for i := range 4 {
		writers.Go(func() {
			name := fmt.Sprint("user:", i)
			var readers sync.WaitGroup
			defer readers.Wait()
			for round := range 20 {
				readers.Go(func() { _, _, _ = n.Get(t.Context(), name) })
				var err error
				value := []string{fmt.Sprint(" \xff", round), "none", fmt.Sprint(round), ""}[round%4]
				switch round % 4 {
				case 1:
					err = n.Delete(t.Context(), name)
				case 2: // no node hears of this one
					put(w.Fake, name, value)
					n.Forget(name)
				default:
					err = n.Set(t.Context(), name, value, 0)
				}
				reads(t, n, name, value)
				if ok, _, failed := n.Exists(t.Context(), name); ok != (value != "none") || err != nil || failed != nil {
					t.Errorf("round %d: exists: %t, %v, %v", round, ok, err, failed)
				}
			}
		})
	}
	writers.Wait()
}

func TestNearIgnoresAnAnswerThatItsWriteHasOvertaken(t *testing.T) {
	t.Parallel()
	w := registrytest.NewFakeWriter("users")
	put(w.Fake, "a", "old")
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: startNode(t, "127.0.0.1:0", w, patient).addr})
	proxy.Transport = &http.Transport{DisableKeepAlives: true}
	var first atomic.Bool
	answered, release := make(chan struct{}), make(chan struct{})
	proxy.ModifyResponse = func(r *http.Response) error {
		if r.Request.URL.Path == "/v1/lookup" && !first.Swap(true) {
			close(answered)
			<-release
		}
		return nil
	}
	front := httptest.NewServer(proxy)
	t.Cleanup(front.Close)
	n := openNear[string](t, front.URL, client.NearOptions{})
	var early sync.WaitGroup
	early.Go(func() { _, _, _ = n.Get(t.Context(), "a") })
	<-answered
	put(w.Fake, "a", "new")
	n.Forget("a")
	reads(t, n, "a", "new")
	close(release)
	early.Wait()
	reads(t, n, "a", "new")
}

// The nodes form no cluster, so the second one calls the old values fresh.
func TestNearReadsItsOwnWritesFromAnotherNode(t *testing.T) {
	t.Parallel()
	w := registrytest.NewFakeWriter("users")
	put(w.Fake, "set", "old")
	put(w.Fake, "deleted", "old")
	first, second := startNode(t, testkit.Address(t), w, patient), startNode(t, "127.0.0.1:0", w, patient)
	other := openNear[string](t, second.addr, client.NearOptions{})
	reads(t, other, "set", "old")
	reads(t, other, "deleted", "old")
	reads(t, other, "added", "none")
	// One entry is too few for the values, and for the times of the writes.
	n := openNear[string](t, first.addr+","+second.addr, client.NearOptions{MaxEntries: 1})
	must(t, errors.Join(n.Set(t.Context(), "set", "new", 0), n.Delete(t.Context(), "deleted"), n.Set(t.Context(), "added", "new", 0)))
	first.stop()
	time.Sleep(client.WriteMargin) // until then, each read goes through to the registry
	reads(t, n, "set", "new")
	reads(t, n, "deleted", "none")
	reads(t, n, "added", "new")
	must(t, n.Set(t.Context(), "set", "newer", 0))
	reads(t, n, "set", "newer")
}

func TestNearHasItsOwnWriteDuringAnOutage(t *testing.T) {
	t.Parallel()
	n, w := openWriter(t)
	var reported atomic.Bool // a late report of these writes would look like that of somebody else's
	n.Notify(func(name string) { reported.CompareAndSwap(false, name == "c") })
	must(t, errors.Join(n.Set(t.Context(), "a", "old", 0), n.Set(t.Context(), "b", "old", 0), n.Set(t.Context(), "c", "old", 0)))
	testkit.Until(t, "the writes are reported", reported.Load)
	for _, name := range []string{"a", "b", "c"} {
		reads(t, n, name, "old")
	}
	must(t, errors.Join(n.Set(t.Context(), "a", "new", 0), n.Delete(t.Context(), "b")))
	w.Around(func(write func() error) error { return errors.Join(write(), registry.ErrWriteUnknown) })
	if err := n.Set(t.Context(), "c", "new", 0); !errors.Is(err, client.ErrWriteUnknown) {
		t.Errorf("a write without an answer: %v", err)
	}
	w.SetError(errors.New("down"))
	w.Around(func(func() error) error { return errors.New("down") })
	if err := n.Set(t.Context(), "a", "failed", 0); err == nil || errors.Is(err, client.ErrWriteUnknown) {
		t.Errorf("a write that failed: %v", err)
	}
	reads(t, n, "a", "new")
	for _, name := range []string{"b", "c"} {
		if got, _, _ := n.Get(t.Context(), name); got == "old" {
			t.Errorf("%s has the value from before the write", name)
		}
	}
}

func TestNearRepeatsAWriteOnlyIfNothingHasChanged(t *testing.T) {
	t.Parallel()
	w := registrytest.NewFakeWriter("users")
	node := startNode(t, "127.0.0.1:0", w, patient)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: node.addr})
	proxy.Transport = &http.Transport{DisableKeepAlives: true}
	front := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPut {
			proxy.ServeHTTP(rw, r)
			return
		}
		_, _ = io.Copy(io.Discard, r.Body)
		switch r.URL.Path {
		case "/v1/values/released":
			rw.WriteHeader(http.StatusMethodNotAllowed)
		case "/v1/values/gateway":
			rw.WriteHeader(http.StatusBadGateway)
		case "/v1/values/cut":
			panic(http.ErrAbortHandler)
		}
	}))
	t.Cleanup(front.Close)
	n := openNear[string](t, front.URL+","+node.addr, client.NearOptions{})
	must(t, n.Set(t.Context(), "released", "new", 0))
	reads(t, n, "released", "new")
	for _, name := range []string{"gateway", "cut", "no-node"} {
		if err := n.Set(t.Context(), name, "new", 0); !errors.Is(err, client.ErrWriteUnknown) {
			t.Errorf("%s: %v, want an unknown outcome", name, err)
		}
		reads(t, n, name, "none")
	}
}

func TestNearWritesNoServices(t *testing.T) {
	t.Parallel()
	w := registrytest.NewFakeWriter("users")
	n := openNear[client.Service](t, startNode(t, "127.0.0.1:0", w, nil).addr, client.NearOptions{})
	if err := n.Set(context.Background(), "web", client.Service{}, 0); err == nil {
		t.Error("a service was written as a value")
	}
}

func TestADeeplyNestedValueCanBeRead(t *testing.T) {
	t.Parallel()
	n, _ := openWriter(t)
	deep := `["\"]]]]",` + strings.Repeat("[", 9998) + strings.Repeat("]", 9999)
	if err := n.Set(t.Context(), "deep", deep, 0); err != nil {
		t.Fatal(err)
	}
	n.Forget("deep")
	if got, _, err := n.Get(t.Context(), "deep"); err != nil || got != deep {
		t.Errorf("%.20s, %v", got, err)
	}
}

func TestTooLargeAValueIsRefusedBeforeItIsSent(t *testing.T) {
	t.Parallel()
	const most = 65 << 10
	node := startNode(t, "127.0.0.1:0", registrytest.NewFakeWriter("users"), func(c *cache.Options, h *httpd.Options, a *registry.Answerer) {
		patient(c, h, a)
		h.Limits.Body = most
	})
	n := openNear[string](t, node.addr, client.NearOptions{})
	if err := n.Set(t.Context(), "a", strings.Repeat("x", most), 0); err != nil {
		t.Fatal(err)
	}
	var asked, invited atomic.Bool
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{
		Wait100Continue: func() { asked.Store(true) }, Got100Continue: func() { invited.Store(true) }})
	err := n.Set(ctx, "a", strings.Repeat("x", most+1), 0)
	if p, ok := errors.AsType[*client.Problem](err); !ok || p.Status != http.StatusRequestEntityTooLarge || errors.Is(err, client.ErrWriteUnknown) || invited.Load() {
		t.Errorf("%v; the node asked for the body: %t", err, invited.Load())
	}
	testkit.Until(t, "the client asks first", asked.Load)
}

func TestNearCanKeepStringsAsJSON(t *testing.T) {
	t.Parallel()
	w := registrytest.NewFakeWriter("users")
	n := openNear[string](t, startNode(t, "127.0.0.1:0", w, patient).addr, client.NearOptions{JSON: true})
	put(w.Fake, "old", `"Ann"`)
	reads(t, n, "old", "Ann")
	must(t, n.Set(t.Context(), "new", "Bea", 0))
	if rec, err := w.Lookup(t.Context(), "new", nil); err != nil || string(rec.Document) != `"Bea"` {
		t.Errorf("the registry has %+v, %v", rec, err)
	}
}

func TestNoOutageBringsBackAValueThatAnotherProcessHasDeleted(t *testing.T) {
	t.Parallel()
	w := registrytest.NewFakeWriter("users")
	node := startNode(t, "127.0.0.1:0", w, patient)
	setter, deleter := openNear[string](t, node.addr, client.NearOptions{}), openNear[string](t, node.addr, client.NearOptions{})
	reported := make(chan string, 100)
	setter.Notify(func(name string) { reported <- name })
	must(t, setter.Set(t.Context(), "a", "old", 0))
	for <-reported != "a" {
	}
	w.SetError(errors.New("down"))
	must(t, deleter.Delete(t.Context(), "a"))
	testkit.Until(t, "the value is gone", func() bool { exists, _, _ := setter.Exists(t.Context(), "a"); return !exists })
}
