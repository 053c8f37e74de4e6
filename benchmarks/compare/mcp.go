package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/edgecache/edgecache/registry/mcp/mcptest"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// mcpRegistry is a mirror of a registry of MCP servers.
const mcpRegistry = "  - {name: mcp, type: mcp, address: %q, ttl: 1h}\n"

// mcpServers is about as many as the official registry has.
const mcpServers = 20_000

func mcpName(i int) string { return fmt.Sprintf("io.github.example/server-%05d", i) }

// mirror returns a node that holds all servers of a registry.
func (b *bench) mirror(ctx context.Context) (*node, error) {
	return once(b, "mirror", func() (*node, error) {
		r := &mcptest.Server{}
		for i := range mcpServers {
			r.Put(mcptest.Entry{Name: mcpName(i), Version: "1.0.0", Server: map[string]any{"title": "Server", "packages": []any{
				map[string]any{"registryType": "npm", "identifier": "x", "version": "1.0.0", "transport": map[string]any{"type": "stdio"}}}}})
		}
		if err := r.Start(); err != nil {
			return nil, err
		}
		b.stops = append(b.stops, func() error { r.Stop(); return nil })
		n, err := b.startNode(ctx, "mirror", fmt.Sprintf(mcpRegistry, r.URL()))
		if err != nil {
			return nil, err
		}
		_, err = n.hits(ctx, n.latest(mcpServers-1)) // the scan goes in the order of the names
		return n, err
	})
}

// latest returns the URL of a server's latest version.
func (n *node) latest(i int) string {
	return n.data + "/v0.1/servers/io.github.example%2F" + mcpName(i)[len("io.github.example/"):] + "/versions/latest"
}

// mcpHits starts a node whose load asks for a server's latest version, over
// edgecache's own protocol or that of MCP registries. Both give the same bytes.
func mcpHits(native bool) starter {
	return func(ctx context.Context, b *bench) (*entrant, error) {
		n, err := b.mirror(ctx)
		if err != nil {
			return nil, err
		}
		own := n.service(mcpName(7)) + "?kind=mcp&view=document"
		want, err := n.hits(ctx, own)
		if err != nil {
			return nil, err
		}
		if got, err := n.hits(ctx, n.latest(7)); err != nil || string(got) != string(want) {
			return nil, fmt.Errorf("the latest version is %.100q, want %.100q; %w", got, want, err)
		}
		if native {
			return wrkLoad{url: own}.ofNode(b, "/v1", n), nil
		}
		return wrkLoad{url: n.latest(7)}.ofNode(b, "/v0.1", n), nil
	}
}

// mcpPage measures the milliseconds of a page, one after the other over one
// connection.
func mcpPage(ctx context.Context, b *bench) (result, error) {
	n, err := b.mirror(ctx)
	if err != nil {
		return result{}, err
	}
	client := &http.Client{Transport: &http.Transport{DisableCompression: true}}
	defer client.CloseIdleConnections()
	page := func() (float64, error) {
		began := time.Now()
		resp, err := client.Get(n.data + "/v0.1/servers?version=latest&limit=100")
		if err != nil {
			return 0, err
		}
		defer resp.Body.Close()
		if length, err := io.Copy(io.Discard, resp.Body); err != nil || resp.StatusCode != http.StatusOK || length < 10_000 {
			return 0, fmt.Errorf("a page has status %d and %d bytes; %w", resp.StatusCode, length, err)
		}
		return float64(time.Since(began)) / float64(time.Millisecond), ctx.Err()
	}
	var r result
	var rounds []float64
	for range b.rounds {
		var times []float64
		for end := time.Now().Add(b.duration); time.Now().Before(end); {
			took, err := page()
			if err != nil {
				return r, err
			}
			times = append(times, took)
		}
		rounds = append(rounds, quantiles(times, 0.5)[0])
	}
	r.summarise(rounds)
	return r, nil
}

// mcpOfficial compares a mirror with the official registry that it mirrors. It
// compares rates, because PostgreSQL does a part of that registry's work.
func mcpOfficial(ctx context.Context, b *bench) (result, error) {
	var seed []map[string]any
	for i := range 300 {
		seed = append(seed, map[string]any{"$schema": "https://static.modelcontextprotocol.io/schemas/2025-12-11/server.schema.json",
			"name": mcpName(i), "version": "1.0.0", "description": "a server"})
	}
	official, err := b.openReal(seed)
	if err != nil {
		return result{}, err
	}
	n, err := b.startNode(ctx, "official", fmt.Sprintf(mcpRegistry, official.URL()))
	if err != nil {
		return result{}, err
	}
	if _, err := n.hits(ctx, n.latest(299)); err != nil {
		return result{}, err
	}
	theirs := node{data: official.URL()}
	return b.versus(ctx, contender{"edgecache", b.wrk(n.latest(7))}, contender{"the official registry", b.wrk(theirs.latest(7))})
}

// openReal starts the official registry, which runs until the bench is closed.
func (b *bench) openReal(seed []map[string]any) (r *mcptest.Real, err error) {
	defer func() {
		if failed, ok := recover().(halt); ok {
			err = failed.error
		}
	}()
	if err := os.Setenv(registrytest.Servers, registrytest.AsPresent); err != nil {
		return nil, err
	}
	return mcptest.OpenReal(&harness{b: b}, seed), nil
}

// A harness lets a figure use what tests start. Where a test would end, it
// panics with a halt.
type harness struct {
	testing.TB
	b *bench
}

type halt struct{ error }

func (h *harness) Helper() {}

func (h *harness) Cleanup(f func()) {
	h.b.stops = append(h.b.stops, func() error { f(); return nil })
}

func (h *harness) TempDir() string {
	dir, err := os.MkdirTemp(h.b.dir, "harness")
	if err != nil {
		panic(halt{err})
	}
	return dir
}

func (h *harness) Fatal(args ...any) { panic(halt{errors.New(fmt.Sprint(args...))}) }

func (h *harness) Fatalf(format string, args ...any) { panic(halt{fmt.Errorf(format, args...)}) }

func (h *harness) Skip(...any) {
	panic(halt{missing("the official MCP registry", "run scripts/install/mcp-registry")})
}

func (h *harness) Skipf(string, ...any) { h.Skip() }
