// Package cloudmap_test runs the adapter against moto.
package cloudmap_test

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/moto"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

const poll = 200 * time.Millisecond

// A front stands before moto, and fails as the suite wants it.
type front struct {
	moto  httputil.ReverseProxy
	fault atomic.Value // break, garble, truncate, hang or ""
	calm  sync.RWMutex // a writer holds it, since a change takes several calls of moto
}

func (f *front) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch f.fault.Load() {
	case "hang":
		_, _ = io.Copy(io.Discard, r.Body) // only then does the server notice the client's end
		<-r.Context().Done()
	case "garble":
		_, _ = io.WriteString(w, "<p>garbage")
	case "truncate":
		_, _ = io.WriteString(w, `{"Instances": [`)
	case "break":
		panic(http.ErrAbortHandler)
	default:
		f.calm.RLock()
		defer f.calm.RUnlock()
		f.moto.ServeHTTP(w, r)
	}
}

func options(url string, n *moto.Namespace) adapter.Options {
	o := adapter.Defaults()
	o.Name, o.Plugin, o.Poll, o.Allow = "cloudmap", "builtin:cloudmap", poll, registry.Strings{url}
	o.Config, o.Auth.SigV4 = map[string]any{"url": url, "namespace": moto.Name}, n.SigV4
	return o
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func upstream(t testing.TB, host *plugins.Host, server *moto.Server, n *moto.Namespace) registrytest.Upstream {
	f := &front{}
	f.moto.Transport = &http.Transport{DisableKeepAlives: true}
	f.moto.Rewrite = func(r *httputil.ProxyRequest) { r.Out.URL = &url.URL{Scheme: "http", Host: server.Address, Path: "/"} } // Host is signed
	web := httptest.NewServer(f)
	a, err := host.OpenAdapter(options(web.URL, n))
	must(t, err)
	put := func(name string, instances ...registry.Instance) {
		f.calm.Lock()
		defer f.calm.Unlock()
		var list []moto.Instance
		for _, i := range instances {
			list = append(list, moto.Instance{ID: i.ID, Address: i.Main().Address, Port: i.Main().Port})
		}
		must(t, n.Put(name, list...))
	}
	fail := func(how string) func() {
		return func() {
			f.fault.Store(how)
			web.CloseClientConnections()
		}
	}
	return registrytest.Upstream{
		Source: a, Put: put, PutEmpty: func(name string) { put(name) }, Remove: func(name string) { must(t, n.Remove(name)) },
		Break: fail("break"), Garble: fail("garble"), Truncate: fail("truncate"), Hang: fail("hang"), Repair: fail(""),
		Close: func() {
			must(t, a.Close())
			web.Close()
			must(t, n.Clear())
		},
	}
}

func TestAgainstMoto(t *testing.T) {
	testkit.Integration(t, "moto")
	server := moto.Start(t, testkit.Address(t))
	n, err := server.Namespace("eu-west-1")
	must(t, err)
	host, err := plugins.NewHost(nil, plugins.HostOptions{})
	must(t, err)
	defer host.Close()

	t.Run("conformance", func(t *testing.T) {
		registrytest.Run(t, registrytest.Harness{Alive: 2 * poll, Open: func(t testing.TB) registrytest.Upstream { return upstream(t, host, server, n) }})
	})
	for want, spoil := range map[string]func(*adapter.Options){
		"DENIED":            func(o *adapter.Options) { o.Auth.SigV4.SecretAccessKeyFile = testkit.Files(t, "secret", "wrong") },
		"NamespaceNotFound": func(o *adapter.Options) { o.Config["namespace"] = "other" },
	} {
		o := options("http://"+server.Address, n)
		spoil(&o)
		a, err := host.OpenAdapter(o)
		must(t, err)
		_, err = a.Lookup(t.Context(), "absent", nil)
		if up, ok := errors.AsType[*registry.UpstreamError](err); !ok || up.NameOnly || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want a failure of the registry with %s", err, want)
		}
		must(t, a.Close())
	}
}
