package tools_test

import (
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry/tools"
)

func TestInitializeFollowsAnyFailureOfTheProbe(t *testing.T) {
	t.Parallel()
	for name, probe := range map[string]http.HandlerFunc{
		"an error without an id": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprint(w, `{"jsonrpc":"2.0","id":null,"error":{"code":-32600,"message":"Not initialized"}}`)
		},
		"202":                 func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusAccepted) },
		"500":                 func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) },
		"a closed connection": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		"silence": func(_ http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body) // only then does the server notice that the client has left
			<-r.Context().Done()
		},
	} {
		older := transports["streamable HTTP with sessions"](server(nil, "forecast"))
		url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Mcp-Method") == "server/discover" {
				probe(w, r)
			} else {
				older.ServeHTTP(w, r)
			}
		}))
		s := open(t, func(o *tools.Options) { o.Timeout = 3 * time.Second }, tools.Server{Name: "w", URL: url})
		testkit.Eventually(t, name, func() error { // a busy machine may need longer than the timeout
			_, err := lookup(t, s, "w")
			return err
		})
	}
}

func TestAFailureDoesNotChangeTheWayOfAServer(t *testing.T) {
	var broken atomic.Bool
	both := transports["streamable HTTP without sessions"](server(nil, "forecast"))
	url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if broken.Swap(false) {
			http.Error(w, "so sad", http.StatusInternalServerError)
			return
		}
		both.ServeHTTP(w, r)
	}))
	s := open(t, func(o *tools.Options) { o.Timeout = testkit.Patience }, tools.Server{Name: "w", URL: url})
	if _, err := lookup(t, s, "w"); err != nil {
		t.Fatal(err)
	}
	broken.Store(true)
	if rec, err := lookup(t, s, "w"); err == nil {
		t.Errorf("after a status 500: %s", rec.Document)
	}
}
