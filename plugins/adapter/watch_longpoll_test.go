package adapter_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/registry"
)

func TestABlockingQueryIsNoFailureButAHangIs(t *testing.T) {
	for name, row := range map[string]struct {
		options func(*testing.T) adapter.Options
		all     string
	}{
		"JavaScript": {func(t *testing.T) adapter.Options {
			return script(t, `/* edgecache {name: blocks, kind: adapter} */
export const poll = async (index) => ({records: await (await fetch(config.url + "/poll?from=" + (index ?? ""))).json(), cursor: 1, wait_ms: 0});`)
		}, `[{"name": "web"}]`},
		"C": {func(*testing.T) adapter.Options { return echoOptions(httpServer) }, up("web", "a") + "C 1\nW 0\n"},
	} {
		t.Run(name, func(t *testing.T) {
			o := row.options(t)
			synctest.Test(t, func(t *testing.T) {
				a := openEcho(t, o, plugins.HostOptions{})
				var hangs atomic.Bool
				adapter.ConnectTo(a, func(string) net.Conn {
					return pipedHTTP(func(w http.ResponseWriter, r *http.Request) {
						if hangs.Load() || r.FormValue("from") != "" {
							<-r.Context().Done()
						}
						_, _ = io.WriteString(w, row.all)
					})
				})
				staysLive(t, a, &hangs)
			})
		})
	}
}

func TestABlockingQueryOfAStreamIsNoFailureEither(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := echoOptions(firstServer)
		o.Plugin, o.Allow = filepath.Join("..", "testdata", "adapter", "wired.wasm"), append(o.Allow, httpServer)
		o.Manifest = writing(t, "m.yaml", `{name: echo, kind: adapter, abi: "1.3", sockets: [tcp], http: ["*"]}`)
		a := openEcho(t, o, plugins.HostOptions{})
		var hangs atomic.Bool
		adapter.ConnectTo(a, func(url string) net.Conn {
			if url == httpServer {
				return pipedHTTP(hanging)
			}
			return piped(func(conn net.Conn) {
				if !hangs.Load() {
					_, _ = io.WriteString(conn, "U web\nC 1\nh GET "+httpServer+"/changes\n")
				}
				_, _ = io.Copy(io.Discard, conn)
			})
		})
		staysLive(t, a, &hangs)
	})
}

// staysLive watches a registry that has no news for ten minutes, and then hangs.
func staysLive(t *testing.T, a *adapter.Adapter, hangs *atomic.Bool) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	began, heard := time.Now(), time.Now()
	err := a.Watch(ctx, registry.Revision{}, nil, func(e registry.Event) {
		if silent := time.Since(heard); silent > 2*a.Can().Interval || e.Kind == registry.EventDelete {
			t.Errorf("%s after %s", told(e), silent)
		}
		if s := a.Status(); len(s.Failures) > 0 || s.State != registry.PluginOK || s.LatencyUS > 0 { // only waits take time in a bubble
			t.Errorf("the status is %+v", s)
		}
		heard = time.Now()
		hangs.Store(time.Since(began) > 10*time.Minute)
	})
	up, ok := errors.AsType[*registry.UpstreamError](err)
	if !ok || !up.Timeout || !hangs.Load() || time.Since(heard) > 3*time.Minute+time.Second {
		t.Errorf("the watch has ended after %s, %s after its last event: %v", time.Since(began), time.Since(heard), err)
	}
	if s := a.Status(); s.State != registry.PluginOK {
		t.Errorf("after a hang of the registry, the plugin is %s: %s", s.State, s.LastFailure)
	}
}

func TestANameThatVanishesDuringABlockingQueryIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := openEcho(t, echoOptions(httpServer), plugins.HostOptions{})
		answers := make(chan string, 4)
		for _, text := range []string{up("web", "a") + "C 1\nW 0\n", up("db", "a") + "C 2\nW 0\n", "", up("web", "a") + "C 3\nW 0\n"} {
			answers <- text
		}
		close(answers)
		adapter.ConnectTo(a, func(string) net.Conn {
			if text := <-answers; text != "" {
				return pipedHTTP(answering(200, text))
			}
			return pipedHTTP(hanging)
		})
		var events []string
		_ = a.Watch(t.Context(), registry.Revision{}, nil, func(e registry.Event) { events = append(events, told(e)) })
		if got, want := strings.Join(events, ", "), "upsert web a, synced, upsert db a, alive, delete db false, upsert web a, synced"; got != want {
			t.Errorf("%s\nwant %s", got, want)
		}
	})
}
