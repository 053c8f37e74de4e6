package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/client"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/registry"
)

// A slowNode answers a reload after some time. status returns its status at a time, or "" if it hangs.
type slowNode struct {
	began  time.Time
	takes  time.Duration
	status func(now time.Duration) string
}

func (n slowNode) RoundTrip(r *http.Request) (*http.Response, error) {
	body, wait := `{"reloaded": true}`, n.takes
	if r.URL.Path == "/v1/status" {
		if body, wait = n.status(time.Since(n.began)), 0; body == "" {
			wait = time.Hour
		}
	}
	if retry.Sleep(r.Context(), wait) != nil {
		return nil, context.Cause(r.Context())
	}
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(body))}, nil
}

func TestAReloadWaitsWhileTheNodeCompiles(t *testing.T) {
	const compile = 4 * time.Minute
	compiling := func(since time.Duration) string {
		return fmt.Sprintf(`{"compiling": {"plugin": "nats", "for_ms": %d}}`, since.Milliseconds())
	}
	idle := func(time.Duration) string { return "{}" }
	for name, c := range map[string]struct {
		node     slowNode
		told     string
		timesOut time.Duration // 0: it does not
	}{
		"three modules":                {slowNode{takes: 3 * compile, status: func(now time.Duration) string { return compiling(now % compile) }}, "nats", 0},
		"a node that does not tell":    {slowNode{takes: time.Minute, status: idle}, "", 0},
		"a reload that hangs":          {slowNode{takes: time.Hour, status: idle}, "", 70 * time.Second},
		"a node that hangs":            {slowNode{takes: time.Hour, status: func(time.Duration) string { return "" }}, "", 70 * time.Second},
		"a compiler that is not ended": {slowNode{takes: time.Hour, status: compiling}, "nats", registry.CompileTime + 70*time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				node, err := client.New(client.Options{Address: "127.0.0.1:1"})
				if err != nil {
					t.Fatal(err)
				}
				for _, reload := range []func(context.Context) error{node.ReloadConfig, func(ctx context.Context) error { return node.ReloadPlugin(ctx, "nats") }} {
					c.node.began = time.Now()
					node.SendThrough(c.node)
					told := ""
					err := reload(client.OnCompile(t.Context(), func(now registry.Compilation) { told = now.Plugin }))
					took := time.Since(c.node.began)
					if c.timesOut == 0 && err != nil || c.timesOut > 0 && (!errors.Is(err, context.DeadlineExceeded) || took != c.timesOut) {
						t.Errorf("%v after %v, want a timeout after %v (0s: none)", err, took, c.timesOut)
					}
					if told != c.told {
						t.Errorf("the caller was told of %q, want %q", told, c.told)
					}
				}
			})
		})
	}
}
