package adapter_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// A gated is a registry whose path /slow answers only once it is opened.
type gated struct {
	url     string
	open    func()
	waiting atomic.Int32
}

func newGated(t *testing.T) *gated {
	gate := make(chan struct{})
	g := &gated{open: sync.OnceFunc(func() { close(gate) })}
	g.url = serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/old":
			w.Header().Set("Age", "100")
		case "/late":
			_ = retry.Sleep(r.Context(), time.Second)
		case "/cut":
			w.Header().Set("Content-Length", "99")
		case "/large":
			_, _ = w.Write(make([]byte, 20<<20))
		case "/slow":
			g.waiting.Add(1)
			defer g.waiting.Add(-1)
			select {
			case <-gate:
			case <-r.Context().Done():
			}
		}
		_, _ = io.WriteString(w, r.URL.Path+r.Header.Get("Key"))
	})
	t.Cleanup(g.open)
	return g
}

func (g *gated) await(t *testing.T, n int32) {
	t.Helper()
	testkit.Until(t, fmt.Sprint(n, " requests wait"), func() bool { return g.waiting.Load() == n })
}

func (g *gated) options() adapter.Options {
	o := echoOptions(g.url)
	o.Plugin, o.Pool, o.Timeout = "../testdata/adapter/waits.wasm", 2, 10*testkit.Patience
	return o
}

// name returns commands of obeys.h, in which @ stands for a GET of the registry.
func (g *gated) name(commands string) string {
	return strings.ReplaceAll(commands, "@", "GET "+strings.ReplaceAll(g.url, "/", "^"))
}

func (g *gated) expect(ctx context.Context, t *testing.T, a *adapter.Adapter, commands, want string) {
	t.Helper()
	rec, err := a.Lookup(ctx, g.name(commands), nil)
	got := fmt.Sprint(err)
	if err == nil {
		got = rec.Revision.Token
	}
	if !strings.Contains(got, want) {
		t.Errorf("%s: %q, want %q", commands, got, want)
	}
}

func TestStartedRequestsKeepTheRulesOfOthers(t *testing.T) {
	t.Parallel()
	g := newGated(t)
	o := g.options()
	a := openEcho(t, o, plugins.HostOptions{})
	for commands, want := range map[string]string{
		"a@/a|a@/b|t2|l2|b2|t1|r":      "1 2 200 2 /b 200",
		"aGET http://127.0.0.1:1/|e|r": "-4 ",
		"a@/a~Host: h|e|r":             "-5 header Host is the host's",
		"q@/slow|t1|r":                 "1 -3",
		"a@/cut|t1|l1|r":               "1 200 -2",
		"k@/a|t1000|r":                 "1000 200",
		"a@/large|l1|a@/large|l2|e|r":  "20971526 2 -6 too many bytes",
		"a@/large|l1|c1|a@/large|l2|r": "20971526 0 2 20971526",
		"a@/slow|w1|c1|N":              "it answered although the registry did not",
		"a@/slow|N":                    "it answered although the registry did not",
		"a@/a|t1|N":                    registry.ErrNotFound.Error(),
		"a@/slow|c1|n":                 "it waits, and has neither",
	} {
		g.expect(t.Context(), t, a, commands, want)
	}
	g.await(t, 0)
	ctx, meter := registry.MeterAge(t.Context())
	if g.expect(ctx, t, a, "a@/a|a@/old|t1|t2|r", "200 200"); meter.Read().Age() < 100*time.Second {
		t.Errorf("the answer is %s old", meter.Read().Age())
	}
}

func TestAHundredLookupsWaitInTwoInstancesAndOutliveATrap(t *testing.T) {
	t.Parallel()
	g := newGated(t)
	a := openEcho(t, g.options(), plugins.HostOptions{})
	var all sync.WaitGroup
	for n := range 100 {
		all.Go(func() { g.expect(t.Context(), t, a, fmt.Sprintf("a@/slow?%d|t1|l1|b1|r", n), "1 200 5 /slow") })
	}
	if g.await(t, 100); a.Status().Instances != 2 {
		t.Errorf("%d instances", a.Status().Instances)
	}
	g.expect(t.Context(), t, a, "T", "trap")
	g.open()
	if all.Wait(); a.Status().Running.Failed != 1 {
		t.Errorf("%+v", a.Status())
	}
}

func TestALookupThatEndsCancelsItsRequests(t *testing.T) {
	t.Parallel()
	g := newGated(t)
	a := openEcho(t, g.options(), plugins.HostOptions{})
	ctx, cancel := context.WithCancel(t.Context())
	var all sync.WaitGroup
	all.Go(func() { g.expect(ctx, t, a, "a@/slow|a@/slow|t1|r", "context canceled") })
	g.await(t, 2)
	cancel()
	all.Wait()
	g.await(t, 0)
	ctx, cancel = context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	_, err := a.Lookup(ctx, g.name("a@/slow|t1|r"), nil)
	if up, ok := errors.AsType[*registry.UpstreamError](err); !ok || !up.Timeout || up.NameOnly {
		t.Errorf("%+v", err)
	}
}

func TestARecordingLosesTheSameRaces(t *testing.T) {
	g := newGated(t)
	o := g.options()
	m, err := guest.Load(o.Plugin, "", "")
	if err != nil {
		t.Fatal(err)
	}
	// After the first event, the body of the slow request must still wait: an error would be in the log.
	cases := []adapter.Case{{Name: "race", Lookup: g.name("a@/slow|a@/a|t2|l2|b2|w20|b1|r")}, {Name: "timeout", Lookup: g.name("q@/slow?2|t1|r")},
		{Name: "timer", Lookup: g.name("a@/late|w1|b1|t1|r")}}
	f, err := adapter.Record(t.Context(), m, o, cases, lineLog(&strings.Builder{}))
	if err != nil || f.Cases[0].Version != "1 2 200 2 /a -11 " {
		t.Fatal(f, err)
	}
	path := t.TempDir() + "/f.yaml"
	if err := f.Write(path); err != nil {
		t.Fatal(err)
	}
	again, err := adapter.ReadFixture(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, err := range again.Run(m, lineLog(&strings.Builder{})) {
		t.Error(err)
	}
}

func TestAFixtureDelaysAnswersOnItsOwnClock(t *testing.T) {
	m, err := guest.Load("../testdata/adapter/waits.wasm", "", "")
	if err != nil {
		t.Fatal(err)
	}
	f, err := adapter.ReadFixture(writing(t, "f.yaml", `
exchanges:
  - {request: "GET http://h/late", after: 3s, answer: a, chunks: [{after: 2s, answer: b}]}
cases:
  - {name: timer, lookup: "aGET http:^^h/late|w2999|b1|w9999|l1|b1|r", record: {name: "aGET http:^^h/late|w2999|b1|w9999|l1|b1|r"}, version: "1 -11 2 ab "}
  - {name: timeout, lookup: "qGET http:^^h/late|t1|r", record: {name: "qGET http:^^h/late|t1|r"}, version: "1 -3 "}
  - {name: blocks, lookup: "sGET http:^^h/late|b1|r", record: {name: "sGET http:^^h/late|b1|r"}, version: "1 a "}
  - {name: abort, lookup: "aGET http:^^h/late|t1|w1|c1|r", record: {name: "aGET http:^^h/late|t1|w1|c1|r"}, version: "1 200 0 "}
`))
	if err != nil {
		t.Fatal(err)
	}
	for _, err := range f.Run(m, lineLog(&strings.Builder{})) {
		t.Error(err)
	}
}
