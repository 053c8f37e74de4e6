package consul_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cache"
	httpd "github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/consul"
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/face/facetest"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	adapter "github.com/edgecache/edgecache/registry/consul"
)

// keysOf returns a node with the proxy that caches all keys, and once more those
// below app/. It does not watch, so only its invalidations show a write.
func keysOf(t *testing.T, address string) *facetest.Node {
	stores := []consul.KeyStore{{Registry: "consul.kv", Consul: "consul", Home: true, Prefixes: []string{"", "app/"}}}
	u := &consul.Upstream{Registry: "service", Address: []string{address}, KeyStores: stores}
	if err := u.Open(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(u.Close)
	src, err := adapter.NewKeys(adapter.Options{Address: registry.Strings{address}})
	if err != nil {
		t.Fatal(err)
	}
	f := consul.New(consul.Options{Upstream: func() *consul.Upstream { return u }, KeyStores: func() []consul.KeyStore { return stores }})
	return facetest.Serve(t, []face.Face{f}, func(co *cache.Options, ho *httpd.Options, _ *registry.Answerer) {
		co.Verify, ho.Timeout = testkit.Patience, testkit.Patience
		co.Registries = append(co.Registries, cache.Registry{Name: "consul.kv", Kind: registry.KindKeys, Source: src, Timeout: testkit.Patience})
	})
}

var keyReads = []string{
	"app/pool", "app/pool?raw", "app/Pool?raw", "app%2Fpool", "app/", "app", "app/empty", "app/empty?raw", "app/binary?raw", "app/lock",
	"app/a%20b+%C3%BC%3F%25%3C", "app/missing", "app/missing?raw", "app/missing?recurse", "app/missing?keys", "", "?recurse", "?keys",
	"?keys&separator=/", "app?recurse", "app/?recurse", "app/db/?recurse&raw", "app/po?recurse=false", "app/?keys&recurse",
	"app/?keys&separator=/", "app/?keys&seperator=/", "app?keys&separator=b/", "app/?keys&separator=", "app/pool?index=x",
}

func TestKeysOfARealConsul(t *testing.T) {
	t.Parallel()
	agent := testkit.StartConsul(t)
	real, n := &facetest.Node{URL: agent.URL()}, keysOf(t, agent.URL())
	write := func(request, body string) string {
		t.Helper()
		status, said := send(t, n, request, body)
		if status != 200 || strings.TrimSpace(said) == "false" {
			t.Fatalf("%s: %d %s", request, status, said)
		}
		for _, path := range keyReads {
			if got, want := keyReply(t, n, path), keyReply(t, real, path); got != want {
				t.Fatalf("after %s: %s:\n got %q\nwant %q", request, path, got, want)
			}
		}
		return said
	}
	var session struct{ ID string }
	if err := json.Unmarshal([]byte(write("PUT /v1/session/create", "{}")), &session); err != nil {
		t.Fatal(err)
	}
	for key, value := range map[string]string{
		"app/pool?flags=18446744073709551615": "50", "app/Pool": "upper", "app/": "", "app/empty": "", "app/binary": "\x00\xff<html>", "apple": "1",
		"app/a%20b+%C3%BC%3F%25%3C": "odd", "app%2Fdb/host": "db", "app/db/user/name": "me", "app/lock?acquire=" + session.ID: "mine",
	} {
		write("PUT /v1/kv/"+key, value)
	}
	write("PUT /v1/kv/app/pool?cas="+n.Get(t, "/v1/kv/app/pool").Header.Get("X-Consul-Index"), "51")
	write("PUT /v1/session/destroy/"+session.ID, "")
	write("PUT /v1/txn", `[{"KV": {"Verb": "set", "Key": "app/pool", "Value": "NTI="}}]`)
	write("DELETE /v1/kv/app/empty", "")
	write("PUT /v1/txn", `[{"KV": {"Verb": "delete-tree", "Key": "ap"}}]`)
	write("PUT /v1/kv/app/pool", "53")
	write("DELETE /v1/kv/?recurse", "")
	if r := n.Get(t, "/v1/kv/app/pool?consistent"); r.Header.Get("X-Cache") != "" || r.Status != 404 {
		t.Errorf("a consistent read is not Consul's: %d %v", r.Status, r.Header)
	}
	agent.Kill()
	if r := n.Get(t, "/v1/kv/app/never-asked"); r.Status != 404 || r.Body != "" || r.Header.Get("X-Consul-Index") == "" {
		t.Errorf("without Consul: %d %v %s", r.Status, r.Header, r.Body)
	}
}

// keyReply returns what must be equal in the answers of Consul and of a node.
func keyReply(t *testing.T, n *facetest.Node, path string) string {
	r, index := n.Get(t, "/v1/kv/"+path), ""
	var compact bytes.Buffer
	if json.Compact(&compact, []byte(r.Body)) == nil {
		r.Body = compact.String()
	}
	if r.Status == 200 && !strings.Contains(path, "recurse") && !strings.Contains(path, "keys") {
		index = r.Header.Get("X-Consul-Index")
	}
	return fmt.Sprintln(r.Status, index, strings.TrimSpace(r.Body))
}
