package mcp_test

import (
	"encoding/json"
	"fmt"
	"io"
	nethttp "net/http"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/mcp"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
	"github.com/edgecache/edgecache/registry/serverjson"
)

// A node is a server with the face, in front of a real cache.
type node struct {
	url   string
	cache *cache.Cache
	http  *nethttp.Client
}

// start starts a node that has loaded all servers of the registries, which are
// named a, b and so on. change may edit the options, or be nil.
func start(t testing.TB, change func(*cache.Options, *http.Options, *http.Deps), sources ...registry.Source) *node {
	t.Helper()
	co, o, admin := cache.Defaults(), http.Defaults(), http.AdminDefaults()
	for i, s := range sources {
		co.Registries = append(co.Registries, cache.Registry{
			Name: string(rune('a' + i)), Type: "fake", Kind: registry.KindMCP, Source: s, WarmAll: true, Watch: s.Can().Watch,
		})
	}
	o.Listen, admin.Listen, o.Drain = "127.0.0.1:0", "127.0.0.1:0", 0
	d := http.Deps{Faces: []face.Face{mcp.New("1.2.3")}, Answerer: &registry.Answerer{}}
	if change != nil {
		change(&co, &o, &d)
	}
	c, err := cache.New(co)
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Open(); err != nil {
		t.Fatal(err)
	}
	d.Answerer.Engine, d.Control, d.Ready = c, c, c.Ready
	s, err := http.New(o, admin, d)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Open(); err != nil {
		t.Fatal(err)
	}
	n := &node{url: "http://" + s.Addr(), cache: c, http: &nethttp.Client{Transport: &nethttp.Transport{}}}
	t.Cleanup(func() {
		n.http.CloseIdleConnections()
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	testkit.Until(t, "the node is ready", func() bool { ready, _ := c.Ready(); return ready })
	return n
}

type reply struct {
	status int
	header nethttp.Header
	body   string
}

func (n *node) get(t testing.TB, path string, header ...string) reply {
	t.Helper()
	req, err := nethttp.NewRequest("GET", n.url+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range header {
		key, value, _ := strings.Cut(line, ": ")
		req.Header.Set(key, value)
	}
	resp, err := n.http.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return reply{resp.StatusCode, resp.Header, string(body)}
}

// A listing is the body of a list.
type listing struct {
	Servers []struct {
		Server struct{ Name, Version string }
		Meta   map[string]map[string]any `json:"_meta"`
	}
	Metadata struct {
		NextCursor string
		Count      int
	}
}

// rows returns the rows of a list, as in "a/x@1.0.0 a/y@1.0.0", and the cursor
// of the next page.
func (n *node) rows(t testing.TB, path string) (rows, next string) {
	t.Helper()
	r := n.get(t, path)
	var l listing
	if err := json.Unmarshal([]byte(r.body), &l); err != nil || r.status != 200 || l.Metadata.Count != len(l.Servers) || l.Servers == nil {
		t.Fatalf("%s: %d %.300s, %v", path, r.status, r.body, err)
	}
	var text []string
	for _, s := range l.Servers {
		text = append(text, s.Server.Name+"@"+s.Server.Version)
	}
	return strings.Join(text, " "), l.Metadata.NextCursor
}

// entry returns an entry as registries write it. The time of its last change is
// that many seconds after the beginning of 2026.
func entry(name, version, status string, changed int, latest bool) string {
	at := time.Date(2026, 1, 1, 0, 0, changed, 0, time.UTC).Format(time.RFC3339)
	return fmt.Sprintf(`{"server": {"name": %q, "description": "A server", "version": %q, "packages": []}, "_meta": {"io.modelcontextprotocol.registry/official": `+
		`{"status": %q, "statusChangedAt": %q, "publishedAt": %[4]q, "updatedAt": %[4]q, "isLatest": %t}}}`, name, version, status, at, latest)
}

// server puts a server into a registry. Each version is written as
// 1.0.0/status, in the order of publication. The last one that is not deleted is
// the latest. A version without a status is active.
func server(t testing.TB, f *registrytest.Fake, name string, versions ...string) {
	t.Helper()
	var elements []serverjson.Element
	for i, v := range versions {
		version, status, ok := strings.Cut(v, "/")
		if !ok {
			status = serverjson.StatusActive
		}
		e, err := serverjson.Parse([]byte(entry(name, version, status, i+1, i == len(versions)-1)))
		if err != nil {
			t.Fatal(err)
		}
		elements = append(elements, e)
	}
	f.PutRecord(serverjson.Record(name, elements))
}
