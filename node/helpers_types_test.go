package node

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/node/config"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/registry"
)

// samples has, for each type of registry or feed, the least keys with which it
// asks the server at ADDR for the name web, beginning with a TLS handshake. The
// types that make no connections have "".
var samples = map[string]string{
	"a2a":        `agents: [{name: web, url: "https://ADDR"}]`,
	"consul":     `address: "https://ADDR"`,
	"etcd":       `address: "https://ADDR", layout: kratos`,
	"file":       "",
	"http":       `address: "https://ADDR", listen: "127.0.0.1:0"`,
	"httpjson":   `address: "https://ADDR", path: "/{name}"`,
	"kafka":      `address: "tls://ADDR", topic: changes`,
	"kubernetes": `address: "https://ADDR"`,
	"mcp":        `address: "https://ADDR"`,
	"merge":      "",
	"nacos":      `address: "https://ADDR", transport: http`,
	"nats":       `address: "wss://ADDR", stream: changes`,
	"redis":      `address: "ADDR"`,
	"tools":      `servers: [{name: web, url: "https://ADDR"}]`,
	"wasm":       `plugin: ../plugins/testdata/adapter/echo.wasm, config: {url: "https://ADDR"}, allow: "https://ADDR"`,
}

// A sample is a type of registry or feed that makes connections.
type sample struct {
	typ, list string   // list is registries or feeds
	keys      []string // of an entry; those in sections have dots
}

// eachSample runs a subtest for each such type in the program's tables.
func eachSample(t *testing.T, test func(t *testing.T, s sample)) {
	lists := map[string]string{}
	for typ := range config.RegistryKinds() {
		lists[typ] = "registries"
	}
	for _, typ := range config.FeedTypes() {
		lists[typ] = "feeds"
	}
	for _, typ := range slices.Sorted(maps.Keys(lists)) {
		if keys, known := samples[typ]; !known {
			t.Errorf("the type %s needs an entry in samples", typ)
		} else if keys != "" {
			t.Run(typ, func(t *testing.T) { test(t, newSample(t, typ, lists[typ])) })
		}
	}
}

func newSample(t *testing.T, typ, list string) sample {
	s := sample{typ: typ, list: list}
	cfg, err := config.Decode("edgecache.yaml", []byte(s.text("127.0.0.1:1", "")))
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range cfg.Keys() {
		if key, ok := strings.CutPrefix(key, list+".it."); ok {
			s.keys = append(s.keys, key)
		}
	}
	return s
}

// entry returns a list with one entry of this type, and more keys in it.
func (s sample) entry(address, more string) string {
	return fmt.Sprintf("%s: [{name: it, type: %s, %s, %s}]", s.list, s.typ, strings.ReplaceAll(samples[s.typ], "ADDR", address), more)
}

// text returns a whole configuration with that list.
func (s sample) text(address, more string) string {
	text := s.entry(address, more)
	if s.typ == "http" { // a mirror lends its login only to clients with a token
		text += fmt.Sprintf("\nhttp: {tokens: [{name: a, sha256: %q, scopes: [read]}]}", strings.Repeat("0f", 32))
	}
	return text
}

func (s sample) parse(address, more string) (*config.Config, []string, error) {
	return config.Source{File: "edgecache.yaml"}.Parse([]byte(s.text(address, more)))
}

// keepAsking makes an entry of this type ask its server until the test ends.
func (s sample) keepAsking(t *testing.T, address, more string) {
	t.Helper()
	cfg, _, err := s.parse(address, more)
	if err != nil {
		t.Fatal(err)
	}
	open := openSampleRegistry
	if s.list == "feeds" {
		open = openSampleFeed
	}
	ask := open(t, cfg)
	var asking sync.WaitGroup
	t.Cleanup(asking.Wait)
	asking.Go(func() {
		for pause := time.Duration(0); retry.Sleep(t.Context(), pause) == nil; pause = 100 * time.Millisecond {
			ask(t.Context())
		}
	})
}

func openSampleRegistry(t *testing.T, cfg *config.Config) (ask func(context.Context)) {
	host, err := plugins.NewHost(nil, plugins.HostOptions{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(host.Close)
	r := &cfg.Registries[0]
	source, err := openAdapter(r, parts{log: slog.New(slog.DiscardHandler), plugins: host})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = source.Close() })
	return func(ctx context.Context) {
		for _, name := range []string{"web", "default/web", "web#"} { // some types have namespaces, and a mirror has requests
			_, _ = source.Lookup(ctx, name, nil)
		}
	}
}

func openSampleFeed(t *testing.T, cfg *config.Config) (ask func(context.Context)) {
	f := &cfg.Feeds[0]
	mapper, err := f.Compile()
	if err != nil {
		t.Fatal(err)
	}
	feed, err := openTopic(f, mapper, parts{})
	if err != nil {
		t.Fatal(err)
	}
	return func(ctx context.Context) {
		_ = feed.Follow(ctx, func(registry.Batch) (bool, error) { return true, nil })
	}
}
