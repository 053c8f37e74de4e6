package mcp_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/url"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/mcp"
	"github.com/edgecache/edgecache/registry/mcp/mcptest"
)

// realSeed returns 300 versions of servers, for the official registry.
func realSeed() (seed []map[string]any) {
	versions := []string{"1.0.0", "1.10.0", "1.2.0", "2.0.0-rc.1", "2024-01-02", "0.9.0+build.5"}
	for i := 0; len(seed) < 300; i++ {
		name := fmt.Sprintf("%s/Server_%03d", []string{"io.github.example", "com.example", "IO.Test"}[i%3], i)
		for _, version := range versions[i%4 : i%4+1+i%3] {
			s := map[string]any{"$schema": "https://static.modelcontextprotocol.io/schemas/2025-12-11/server.schema.json",
				"name": name, "version": version, "title": "Server", "description": "a <test> of 5 µs"}
			if i%2 == 0 {
				s["packages"] = []any{map[string]any{"registryType": "npm", "identifier": "x", "version": "1.0.0", "transport": map[string]any{"type": "stdio"}}}
			} else {
				s["remotes"] = []any{map[string]any{"type": "sse", "url": fmt.Sprintf("https://s%d.example.com/{tenant}", i), "variables": map[string]any{"tenant": map[string]any{}}}}
			}
			seed = append(seed, s)
		}
	}
	return seed
}

// TestTheOfficialRegistryAnswersTheSame compares this face with the registry that
// it mirrors.
func TestTheOfficialRegistryAnswersTheSame(t *testing.T) {
	t.Parallel()
	real := mcptest.OpenReal(t, realSeed())
	source, err := mcp.New(mcp.Options{Name: "a", Address: registry.Strings{real.URL()}, Interval: 20 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	n := start(t, nil, source)
	t.Cleanup(func() { _ = source.Close() })
	theirs := &node{url: real.URL(), http: n.http}
	since := url.QueryEscape(time.Now().Format(time.RFC3339Nano))
	name := real.Publish("weather", "1.0.0")
	real.Publish("weather", "1.1.0")
	real.SetStatus(name, "1.0.0", "deprecated")
	gone := real.Publish("gone", "1.0.0")
	real.SetStatus(gone, "1.0.0", "deleted")
	real.Publish("half", "1.0.0")
	real.SetStatus(real.Publish("half", "1.1.0"), "1.1.0", "deleted")
	testkit.Until(t, "the node has a list", func() bool { return n.get(t, "/v0.1/servers").status == 200 })
	testkit.Until(t, "the node has all changes", func() bool {
		return reflect.DeepEqual(n.all(t, "&include_deleted=true"), theirs.all(t, "&include_deleted=true"))
	})

	for _, query := range []string{
		"", "&version=latest", "&version=1.10.0", "&version=0.9.0%2Bbuild.5", "&search=SERVER_1", "&search=test/server_0&version=latest", "&search=%25a%25",
		"&include_deleted=true&version=latest", "&updated_since=" + since, "&updated_since=" + since + "&version=latest&search=weather",
		"&updated_since=2099-01-01T00:00:00Z", "&unknown=1&search=&version=&include_deleted=",
	} {
		if got, want := n.all(t, query), theirs.all(t, query); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %d entries %.500s\nwant %d %.500s", query, len(got), got, len(want), want)
		}
	}
	one := url.PathEscape(name)
	for _, path := range []string{
		"servers?limit=0", "servers?limit=101", "servers?limit=x", "servers?search=ab", "servers?search=+ab+", "servers?updated_since=today",
		"servers?include_deleted=maybe", "servers?include_deleted=false&updated_since=" + since, "servers?search=nothing", "ping", "health",
		"servers/" + one + "/versions", "servers/" + one + "/versions/latest", "servers/" + one + "/versions/1.0.0", "servers/" + one + "/versions/2.0.0",
		"servers/" + url.PathEscape(one) + "/versions/latest", "servers/" + one, "servers/none/versions", "servers/none/versions/latest",
		"servers/" + url.PathEscape(gone) + "/versions", "servers/" + url.PathEscape(gone) + "/versions?include_deleted=true",
		"servers/" + url.PathEscape(gone) + "/versions/latest", "servers/" + url.PathEscape(gone) + "/versions/latest?include_deleted=true",
		"servers/" + strings.Replace(one, "weather", "half", 1) + "/versions/latest", "servers/" + strings.Replace(one, "weather", "half", 1) + "/versions?include_deleted=1",
		"servers/" + one + "/versions?include_deleted=maybe",
	} {
		for _, api := range []string{"/v0.1/", "/v0/"} {
			got, want := n.get(t, api+path), theirs.get(t, api+path)
			if got.status != want.status || got.header.Get("Content-Type") != want.header.Get("Content-Type") {
				t.Errorf("%s%s: %d %s, want %d %s", api, path, got.status, got.body, want.status, want.body)
			} else if got.status == 200 && !reflect.DeepEqual(decode(t, got.body), decode(t, want.body)) {
				t.Errorf("%s%s: %s\nwant %s", api, path, got.body, want.body)
			}
		}
	}
}

// all returns the entries of all pages of a list, as they came.
func (n *node) all(t *testing.T, query string) (entries []string) {
	t.Helper()
	for cursor, pages := "", 0; cursor != "" || pages == 0; pages++ {
		r := n.get(t, "/v0.1/servers?limit=70"+query+"&cursor="+url.QueryEscape(cursor))
		var l struct {
			Servers  []json.RawMessage
			Metadata struct{ NextCursor string }
		}
		if err := json.Unmarshal([]byte(r.body), &l); err != nil || r.status != 200 || pages > 20 {
			t.Fatalf("%s: %d %.300s, %v", query, r.status, r.body, err)
		}
		for _, s := range l.Servers {
			entries = append(entries, string(bytes.TrimSpace(s)))
		}
		cursor = l.Metadata.NextCursor
	}
	return entries
}

func decode(t *testing.T, body string) (value any) {
	t.Helper()
	if err := json.Unmarshal([]byte(body), &value); err != nil {
		t.Fatalf("%v: %s", err, body)
	}
	return value
}
