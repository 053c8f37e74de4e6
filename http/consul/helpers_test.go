package consul_test

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"testing"

	"github.com/edgecache/edgecache/cache"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/face/facetest"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	upstream "github.com/edgecache/edgecache/registry/consul"
	"github.com/edgecache/edgecache/registry/consul/consultest"
)

func faces() []face.Face {
	return []face.Face{consul.New(consul.Options{Datacenter: consultest.Datacenter, Node: "edge-1", Version: "1.2.3"})}
}

// before starts a node in front of a Consul, and of any further registries.
func before(t testing.TB, address string, more ...cache.Registry) *facetest.Node {
	t.Helper()
	source, err := upstream.New(upstream.Options{Name: "consul", Address: registry.Strings{address}, Documents: true, Timeout: testkit.Patience})
	if err != nil {
		t.Fatal(err)
	}
	return facetest.Serve(t, faces(), func(o *cache.Options, _ *httpd.Options, _ *registry.Answerer) {
		o.Registries = []cache.Registry{{Name: "consul", Type: "consul", Kind: registry.KindService, Source: source, Watch: true}}
		o.Registries = append(o.Registries, more...)
	})
}

// get returns the status, the headers and the decoded body at a URL.
func get(t testing.TB, url string) (int, http.Header, any) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	var value any
	if json.Unmarshal(body, &value) != nil {
		value = string(body)
	}
	return resp.StatusCode, resp.Header, value
}
