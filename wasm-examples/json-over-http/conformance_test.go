package jsonoverhttp_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

type object = map[string]any

// A list is a registry that can only send all its services at once.
type list struct {
	services sync.Map // of objects, by name
	broken   atomic.Bool
	sent     atomic.Int64
}

func (l *list) put(name string, instances ...registry.Instance) {
	all := []object{}
	for _, in := range instances {
		all = append(all, object{"id": in.ID, "address": in.Main().Address, "port": in.Main().Port})
	}
	l.services.Store(name, object{"name": name, "instances": all})
}

func (l *list) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	if l.broken.Load() {
		panic(http.ErrAbortHandler)
	}
	all := []any{}
	for _, service := range l.services.Range {
		all = append(all, service)
	}
	body, _ := json.Marshal(all) // it has only texts and numbers
	l.sent.Add(int64(len(body)))
	_, _ = w.Write(body) // the client may be gone
}

func TestConformsWithOnlyAList(t *testing.T) {
	compiled := filepath.Join(t.TempDir(), "compiled")
	registrytest.Run(t, registrytest.Harness{AnyName: true, Open: func(t testing.TB) registrytest.Upstream {
		host, err := plugins.NewHost(nil, plugins.HostOptions{Dir: compiled})
		if err != nil {
			t.Fatal(err)
		}
		l := &list{}
		server := httptest.NewServer(l)
		o := adapter.Defaults()
		o.Name, o.Plugin, o.Allow, o.Timeout = "apps", "builtin:json-over-http", registry.Strings{server.URL}, testkit.Patience
		o.Config = object{"url": server.URL, "list": "{url}/", "instances": "/instances"}
		a, err := host.OpenAdapter(o)
		if err != nil {
			t.Fatal(err)
		}
		return registrytest.Upstream{
			Source: unpolled{a, a}, Put: l.put, Remove: func(name string) { l.services.Delete(name) }, Sent: l.sent.Load,
			Break: func() { l.broken.Store(true) }, Repair: func() { l.broken.Store(false) },
			Close: func() {
				if err := a.Close(); err != nil {
					t.Error(err)
				}
				host.Close()
				server.Close()
			},
		}
	}})
}

// An unpolled source hides the watch, which the plugin declines without poll_ms.
type unpolled struct {
	registry.Source
	registry.Lister
}

func (unpolled) Can() registry.Capabilities { return registry.Capabilities{List: true} }

func (u unpolled) LeftOut() (int, error) { return u.Source.(*adapter.Adapter).LeftOut() }
