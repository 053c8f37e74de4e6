package server_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/nameserver"
)

func TestAMirrorFollowsTheHostNamesOfItsOriginAndItsSecondHosts(t *testing.T) {
	says := func(name string) string {
		return testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Cache-Control", "no-store")
			fmt.Fprint(w, name)
		})).URL
	}
	old, next := says("old"), says("new")
	second := nameserver.StartMove(t, old, next)
	origin := nameserver.StartMove(t, old, next) // its name server replaces the first
	n := start(t, nil, func(c *config) {
		c.mirror.Address, c.mirror.Hosts = "http://"+origin.Address, []string{"http://" + second.Address}
	})
	requests := []string{"GET /page", "GET /_hosts/" + second.Address + "/file", "PUT /page"}
	for _, request := range requests {
		if r := n.expect(200, request); r.body != "old" {
			t.Fatalf("%s: %s", request, r)
		}
	}
	origin.Now()
	for _, request := range requests {
		testkit.Until(t, request, func() bool { return n.expect(200, request).body == "new" })
	}
}
