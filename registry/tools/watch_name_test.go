package tools_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/nameserver"
	"github.com/edgecache/edgecache/registry/tools"
)

func TestAStreamFollowsTheHostName(t *testing.T) {
	testkit.Costly(t)
	address := func(tool string) string {
		weather := server(nil, tool)
		t.Cleanup(func() {
			for session := range weather.Sessions() { // the old server is not told of the end of its session
				_ = session.Close()
			}
		})
		handler := transports["streamable HTTP with sessions"](weather)
		return strings.TrimSuffix(serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.Host = "localhost" // on the loopback, the SDK refuses other names
			handler.ServeHTTP(w, r)
		})), "/mcp")
	}
	move := nameserver.StartMove(t, address("forecast"), address("radar"))
	events := follow(t, open(t, nil, tools.Server{Name: "weather", URL: "http://" + move.Address + "/mcp"}), "weather")
	awaitTools(t, events, "forecast")
	move.Now()
	awaitTools(t, events, "radar")
}
