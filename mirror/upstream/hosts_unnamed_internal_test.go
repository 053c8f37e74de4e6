package upstream

import (
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
)

// No connection is made here, so the addresses are only text.
func TestAnOriginLeadsNoCloserToTheNodeThanItIs(t *testing.T) {
	const far, near, here, metadata = "203.0.113.7:443", "10.0.0.1:443", "[::1]:443", "169.254.169.254:80"
	for _, row := range []struct {
		dialed  string
		at      []string
		allowed []string
	}{
		{"origin.example:443", []string{far}, []string{far}},
		{"origin.example:443", []string{near}, []string{far, near}},
		{"origin.example:443", []string{here}, []string{far, near, here}},
		{"origin.example:443", []string{here, far, here}, []string{far}},
		{"origin.example:443", []string{metadata}, []string{far, near, here}},
		{"proxy.example:3128", []string{here}, []string{far}},
	} {
		u := &unnamedHosts{log: slog.New(slog.DiscardHandler)}
		for _, address := range row.at {
			u.watchOrigin([]*url.URL{{Host: "Origin.example"}})(row.dialed, address)
		}
		for _, address := range []string{far, near, here, metadata, "[fd00:ec2::254]:80", "0.0.0.0:80"} {
			if err := u.admit("storage.example", address); err == nil != slices.Contains(row.allowed, address) {
				t.Errorf("after %s at %v, %s: %v", row.dialed, row.at, address, err)
			}
		}
	}
}

func TestAPublicOriginSendsTheNodeToNoHostOnTheLoopback(t *testing.T) {
	var reached atomic.Int32
	inner := testkit.NewServer(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { reached.Add(1) }))
	origin := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/blobs/") {
			http.Redirect(w, r, inner.URL, http.StatusFound)
			return
		}
		w.Header().Set("Www-Authenticate", `Bearer realm="`+inner.URL+`/token",service="s"`)
		w.WriteHeader(http.StatusUnauthorized)
	}))
	s, err := New(mirror.Options{Address: origin.URL, Listen: "127.0.0.1:0", ContainerRegistry: true})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	s.hosts.unnamed.farthest.Store(public)
	for _, name := range []string{"v2/a/blobs/1#", "v2/a/manifests/1#"} {
		if _, err := s.Lookup(t.Context(), name, nil); err == nil || !strings.Contains(err.Error(), "add it to hosts") || reached.Load() > 0 {
			t.Errorf("%s: %v, after %d requests", name, err, reached.Load())
		}
	}
}
