package mcp_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/mcp/mcptest"
)

func TestTheRealRegistryIsMirrored(t *testing.T) {
	t.Parallel()
	var seed []map[string]any
	for i := range 300 {
		seed = append(seed, map[string]any{"$schema": "https://static.modelcontextprotocol.io/schemas/2025-12-11/server.schema.json",
			"name": fmt.Sprintf("io.github.example/server-%03d", i), "version": "1.0.0", "description": "a <test> of 5 µs",
			"packages": []any{map[string]any{"registryType": "npm", "identifier": "x", "version": "1.0.0", "transport": map[string]any{"type": "stdio"}}}})
	}
	r := mcptest.OpenReal(t, seed)
	dir := t.TempDir()
	source := open(t, r.URL(), dir, nil)
	f := follow(t, source)
	f.untilSynced(t)
	if names, err := source.List(t.Context()); len(names) != 300 || err != nil {
		t.Fatalf("%d names, %v; want 300", len(names), err)
	}
	var page struct{ Servers []json.RawMessage }
	if err := json.Unmarshal(r.Get("/v0.1/servers?limit=1&cursor=io.github.example/server-041:1.0.0"), &page); err != nil || len(page.Servers) != 1 {
		t.Fatal(err, page)
	}
	if rec := f.record("io.github.example/server-042"); rec == nil || !bytes.Equal(rec.Document, page.Servers[0]) {
		t.Errorf("the document is %s, want it as the registry sends it: %s", rec.Document, page.Servers[0])
	}

	name := r.Publish("weather", "1.0.0")
	r.Publish("weather", "1.1.0")
	seen(t, f, name, "1.1.0 active latest, 1.0.0 active")
	r.SetStatus(name, "1.0.0", "deprecated")
	seen(t, f, name, "1.1.0 active latest, 1.0.0 deprecated")
	r.SetStatus(name, "1.1.0", "deleted")
	seen(t, f, name, "1.1.0 deleted, 1.0.0 deprecated latest")

	r.Kill()
	f.stop()
	if err := source.Close(); err != nil {
		t.Error(err)
	}
	source = open(t, r.URL(), dir, nil) // the node restarts while the registry is down
	f = follow(t, source)
	if rec, age, err := aged(source, name); err != nil || rec.Latest() != "1.0.0" || age == 0 {
		t.Errorf("after a restart: %v, %s, %v; want the record with its age", rec, age, err)
	}
	ctx, age := registry.Aging(t.Context())
	if names, err := source.List(ctx); len(names) != 301 || err != nil || age() == 0 {
		t.Errorf("after a restart: %d names, %s old, %v; want all with their age", len(names), age(), err)
	}
	r.Start()
	r.Publish("weather", "1.2.0")
	seen(t, f, name, "1.2.0 active latest, 1.1.0 deleted, 1.0.0 deprecated")
}

// seen waits until the watch shows these versions, of which each document says
// the same as the record.
func seen(t *testing.T, f *follower, name, want string) {
	t.Helper()
	testkit.Eventually(t, name, func() error {
		rec := f.record(name)
		if rec == nil {
			return errors.New("no record")
		}
		got := ""
		for i, v := range rec.Versions {
			if i > 0 {
				got += ", "
			}
			got += v.Version + " " + v.Status
			latest := len(v.Labels) > 0
			if latest {
				got += " latest"
			}
			if v.Status != "deleted" && bytes.Contains(v.Document, []byte(`"isLatest":true`)) != latest {
				got += " (its document says otherwise)"
			}
		}
		if got == want {
			return nil
		}
		return fmt.Errorf("%s; want %s", got, want)
	})
}
