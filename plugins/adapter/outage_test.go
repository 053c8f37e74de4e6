package adapter_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/fault"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/httpjson"
)

// pipedHTTP returns a connection to a server that runs in the test's bubble, and answers one request.
func pipedHTTP(handler http.HandlerFunc) net.Conn {
	return piped(func(conn net.Conn) {
		r, err := http.ReadRequest(bufio.NewReader(conn))
		if err != nil {
			return
		}
		_, _ = io.Copy(io.Discard, r.Body)
		ctx, closed := context.WithCancel(context.Background())
		go func() {
			_, _ = io.Copy(io.Discard, conn)
			closed()
		}()
		w := httptest.NewRecorder()
		w.Header().Set("Connection", "close")
		if handler(w, r.WithContext(ctx)); ctx.Err() == nil {
			_ = w.Result().Write(conn)
		}
	})
}

func answering(status int, body string, header ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		for i := 0; i < len(header); i += 2 {
			w.Header().Set(header[i], header[i+1])
		}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}
}

func hanging(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

// outages has the ways in which a registry fails. nil refuses connections.
var outages = map[string]http.HandlerFunc{
	"400":                  answering(400, "{}"),
	"401":                  answering(401, "{}"),
	"403":                  answering(403, "denied"),
	"429 with Retry-After": answering(429, "{}", "Retry-After", "60"),
	"a spent quota":        answering(403, "{}", "X-RateLimit-Remaining", "0", "X-RateLimit-Reset", "60"),
	"500":                  answering(500, "<html>"),
	"503":                  answering(503, "<html>"),
	"503 with Retry-After": answering(503, "{}", "Retry-After", "60"),
	"refused":              nil,
	"hang":                 hanging,
	"a login page":         answering(200, "<html>", "Content-Type", "text/html"),
}

// nativeError returns how httpjson fails in an outage.
func nativeError(t *testing.T, name string) error {
	var o httpjson.Options
	o.Name, o.Path, o.Timeout, o.Address = "r", "/{name}", testkit.Patience, registry.Strings{httpServer}
	if outages[name] != nil {
		o.Address = registry.Strings{serve(t, outages[name])}
	}
	if name == "hang" {
		o.Timeout = time.Millisecond
	}
	source, err := httpjson.New(o)
	if err != nil {
		t.Fatal(err)
	}
	defer source.Close()
	_, err = source.Lookup(t.Context(), "web", nil)
	return err
}

// classOf returns all that the cache reads in an error.
func classOf(err error) string {
	up, ok := errors.AsType[*registry.UpstreamError](err)
	if !ok {
		return fmt.Sprintf("no failure: %v", err)
	}
	return fmt.Sprintf("status %d, pause %s, timeout %t, harmless %t, of one name %t, cause %q", up.Status, up.RetryAfter, up.Timeout, up.Harmless, up.NameOnly, fault.CauseOf(err))
}

// course returns what a cache makes of a failure of its first names. A registry that
// works has none of them. look asks a working registry, or a failing one.
func course(t *testing.T, failing int, look func(ctx context.Context, name string, fails bool) error) string {
	var broken atomic.Bool
	var calls atomic.Int64
	names := []string{"a", "b", "c", "d", "e", "f"}
	o := cache.Defaults()
	o.Registries = []cache.Registry{{Name: "r", Kind: registry.KindService, Retries: 1, Source: registry.SourceFunc(func(ctx context.Context, name string, _ *registry.Record) (*registry.Record, error) {
		calls.Add(1)
		return nil, look(ctx, name, broken.Load() && (failing == len(names) || name == names[0]))
	})}}
	c, err := cache.New(o)
	if err == nil {
		err = c.Open()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	rounds := func(n int, pause time.Duration) string {
		for range n {
			for _, name := range names {
				_, _ = c.Lookup(t.Context(), &registry.Query{Name: name, MaxAge: 0})
			}
			time.Sleep(pause)
		}
		state := c.Registries()[0].State
		for _, f := range c.Faults() {
			state += fmt.Sprintf(" %s/%s", f.Kind, f.Cause)
		}
		return state
	}
	before := rounds(1, time.Second)
	broken.Store(true)
	calls.Store(0)
	_, _ = c.Lookup(t.Context(), &registry.Query{Name: names[0], MaxAge: 0})
	first := fmt.Sprint(calls.Load(), " calls for the first lookup")
	during := rounds(8, 2*time.Second)
	broken.Store(false)
	return fmt.Sprintf("before: %s; %s; during: %s; after: %s", before, first, during, rounds(3, time.Minute))
}

// ordinaryScript forgets to check the status for the name "careless".
const ordinaryScript = `/* edgecache {name: plain, kind: adapter} */
export async function lookup(name) {
  const response = await fetch(config.url + "/" + name);
  if (response.status === 404) return null;
  if (!response.ok && name !== "careless") throw new Error("no");
  return response.json();
}`

func script(t *testing.T, code string) adapter.Options {
	testkit.WithoutRace(t) // it would slow the engine's compilation tenfold
	o := builtin("script", map[string]any{"url": httpServer})
	o.Plugin = writing(t, "plain.js", code)
	return o
}

func TestAnOutageBehindAnAdapterIsThatOfABuiltInType(t *testing.T) {
	native := map[string]error{}
	for name := range outages {
		native[name] = nativeError(t, name)
	}
	type row struct {
		outage  string
		failing int
	}
	want := map[row]string{}
	synctest.Test(t, func(t *testing.T) {
		for name, failure := range native {
			for _, failing := range []int{1, 6} {
				want[row{name, failing}] = course(t, failing, func(ctx context.Context, _ string, fails bool) error {
					if !fails {
						return registry.ErrNotFound
					}
					if name == "hang" {
						ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
						defer cancel()
						<-ctx.Done()
					}
					return failure
				})
			}
		}
	})
	if got := want[row{"401", 6}]; !strings.HasSuffix(got, "1 calls for the first lookup; during: down registry_down/credential; after: up") {
		t.Errorf("httpjson with 401: %s", got)
	}

	url, absent := map[string]any{"url": httpServer}, answering(404, "")
	for _, language := range []struct {
		name    string
		options func(*testing.T) adapter.Options
		works   http.HandlerFunc
	}{
		{"JavaScript", func(t *testing.T) adapter.Options { return script(t, ordinaryScript) }, absent},
		{"Go", func(t *testing.T) adapter.Options {
			testkit.Costly(t)
			return builtin("eureka", url)
		}, func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(map[bool]int{true: 403, false: 404}[strings.HasSuffix(r.URL.Path, "/delta")])
		}},
		{"Rust", func(*testing.T) adapter.Options {
			return builtin("json-over-http", map[string]any{"url": httpServer, "lookup": "{url}/{name}"})
		}, absent},
		{"C", func(*testing.T) adapter.Options { return builtin("skydns-etcd", url) }, answering(200, `{"header":{"cluster_id":"1","revision":"1"}}`)},
		{"AssemblyScript", func(*testing.T) adapter.Options { return builtin("npm", url) }, absent},
	} {
		t.Run(language.name, func(t *testing.T) {
			o := language.options(t)
			synctest.Test(t, func(t *testing.T) {
				h := adapterHost(t, plugins.HostOptions{})
				defer h.Close()
				var current atomic.Pointer[http.HandlerFunc]
				var requests atomic.Int64
				open := func(name string, serves func() http.HandlerFunc) *adapter.Adapter {
					o.Name = name
					a, err := h.OpenAdapter(o)
					if err != nil {
						t.Fatal(err)
					}
					adapter.ConnectTo(a, func(string) net.Conn {
						if handler := serves(); handler != nil {
							return pipedHTTP(handler)
						}
						return nil
					})
					return a
				}
				working := open("working", func() http.HandlerFunc { return language.works })
				defer working.Close()
				failing := open("failing", func() http.HandlerFunc {
					requests.Add(1)
					return *current.Load()
				})
				defer failing.Close()
				for name, handler := range outages {
					current.Store(&handler)
					requests.Store(0)
					_, err := failing.Lookup(t.Context(), "web", nil)
					if got, want := classOf(err), classOf(native[name]); got != want || requests.Load() != 1 {
						t.Errorf("%s: %v, after %d requests\n got %s\nwant %s", name, err, requests.Load(), got, want)
					}
					if _, err := failing.Lookup(t.Context(), "careless", nil); classOf(err) != classOf(native[name]) && name != "400" {
						t.Errorf("%s, overlooked: %v: %s", name, err, classOf(err))
					}
					if s := failing.Status(); s.State != registry.PluginOK && name != "400" {
						t.Errorf("%s: the plugin is %s: %s", name, s.State, s.LastFailure)
					}
					for _, n := range []int{1, 6} {
						got := course(t, n, func(ctx context.Context, name string, fails bool) error {
							_, err := map[bool]*adapter.Adapter{true: failing, false: working}[fails].Lookup(ctx, name, nil)
							return err
						})
						if got != want[row{name, n}] {
							t.Errorf("%s for %d names:\n got %s\nwant %s", name, n, got, want[row{name, n}])
						}
					}
					current.Store(&language.works)
					if _, err := failing.Lookup(t.Context(), "web", nil); !errors.Is(err, registry.ErrNotFound) {
						t.Errorf("after %s: %v", name, err)
					}
				}
			})
		})
	}
}

func TestACodeSaysWhyARegistryWithoutHTTPHasFailed(t *testing.T) {
	t.Parallel()
	a := openEcho(t, echoOptions(httpServer), plugins.HostOptions{})
	for _, row := range []struct {
		code   int
		status int
		cause  fault.Cause
	}{{4, 401, fault.Credential}, {2, 503, fault.ServerError}, {9, 429, fault.Throttled}, {7, 0, fault.Plugin}} {
		_, err := a.Lookup(t.Context(), fmt.Sprint("x-code:", row.code), nil)
		up, ok := errors.AsType[*registry.UpstreamError](err)
		if !ok || up.Status != row.status || fault.CauseOf(err) != row.cause || strings.Contains(err.Error(), "HTTP") {
			t.Errorf("code -%d: %v: %s", row.code, err, classOf(err))
		}
		if s := a.Status(); (s.State == registry.PluginOK) != (row.status != 0) {
			t.Errorf("code -%d: the plugin is %s", row.code, s.State)
		}
	}
}

func TestADenialOfTheHostIsNoRefusedCredential(t *testing.T) {
	t.Parallel()
	o := builtin("npm", map[string]any{"url": "http://127.0.0.1:2"})
	a := openEcho(t, o, plugins.HostOptions{})
	_, err := a.Lookup(t.Context(), "web", nil)
	if err == nil || !strings.Contains(err.Error(), "DENIED") || fault.CauseOf(err) != fault.Plugin || a.Status().State != registry.PluginFailing {
		t.Errorf("%v: %s, and the plugin is %s", err, classOf(err), a.Status().State)
	}
}
