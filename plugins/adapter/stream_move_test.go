package adapter_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/nameserver"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/registry"
)

func TestAStreamFollowsTheHostName(t *testing.T) {
	// reports sends the whole state, and then signs of life.
	reports := func(ctx context.Context, to io.Writer, flush func(), name string) {
		for text := "U " + name + "\nC 1\n"; retry.Sleep(ctx, 50*time.Millisecond) == nil; text = "C 0\n" {
			if _, err := io.WriteString(to, text); err != nil {
				return
			}
			flush()
		}
	}
	for scheme, server := range map[string]func(t *testing.T, name string) string{
		"tcp": func(t *testing.T, name string) string {
			return listen(t, "tcp", "127.0.0.1:0", func(conn net.Conn) { reports(t.Context(), conn, func() {}, name) }).url
		},
		"http": func(t *testing.T, name string) string {
			return serve(t, func(w http.ResponseWriter, r *http.Request) { reports(r.Context(), w, w.(http.Flusher).Flush, name) })
		},
	} {
		t.Run(scheme, func(t *testing.T) {
			move := nameserver.StartMove(t, server(t, "old"), server(t, "new"))
			url := scheme + "://" + move.Address
			o := wiredOptions(url + " 127.0.0.0/8")
			o.Config = map[string]any{"url": url}
			if scheme == "http" {
				o.Manifest, o.Config = manifest(t, `http: ["*"]`), map[string]any{"url": "GET " + url}
			}
			ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
			defer cancel()
			var events []string
			err := openEcho(t, o, plugins.HostOptions{}).Watch(ctx, registry.Revision{}, nil, func(e registry.Event) {
				if e.Kind != registry.EventAlive {
					events = append(events, told(e))
				}
				move.Now()
				if len(events) == 4 {
					cancel()
				}
			})
			if want := []string{"upsert old", "synced", "upsert new", "synced"}; !slices.Equal(events, want) {
				t.Errorf("%q and %v, want %q", events, err, want)
			}
		})
	}
}
