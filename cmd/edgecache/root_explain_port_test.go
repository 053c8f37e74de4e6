package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/cmd/edgecache/internal/cli"
)

func expectNoAdminPort(t *testing.T, address, because string, commands ...string) {
	t.Helper()
	for _, args := range commands {
		code, out, errs := command(t, address, strings.Fields(args)...)
		plain := strings.HasPrefix(errs, "edgecache: "+address+" is not a node's admin port") && strings.HasSuffix(errs, cli.NeedsAdminPort+"\n")
		if code != cli.ExitFailed || !plain || !strings.Contains(errs, because) {
			t.Errorf("%s at %s = %d, %q %q, want %q", args, address, code, out, errs, because)
		}
	}
}

func TestAnotherServerIsNotTakenForAnAdminPort(t *testing.T) {
	for answer, because := range map[fakeAnswer]string{
		{403, "Endpoint is blocked"}: "403 Forbidden",
		{404, "<html>"}:              "404 Not Found",
		{502, "<html>"}:              "a proxy does not reach the node",
		{200, "<html>"}:              "",
		{200, `{"ok":true}`}:         "",
	} {
		other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(answer.status)
			io.WriteString(w, answer.body)
		}))
		expectNoAdminPort(t, other.URL, because, "status", "members", "get web", "invalidate web", "refresh web", "reload", "forget edge-2")
		other.Close()
	}
}

func TestTheOtherPortsOfANodeAreNamed(t *testing.T) {
	t.Parallel()
	origin := httptest.NewServer(http.NotFoundHandler())
	defer origin.Close()
	config, ports := withPorts(t, portsFile+fmt.Sprintf(`gossip: {peer_listen: "127.0.0.1:PEER", listen: "127.0.0.1:GOSSIP"}
registries: [{name: api, type: http, address: %q, listen: "127.0.0.1:OTHER"}]
`, origin.URL))
	startServe(t, "--config", config)
	expectNoAdminPort(t, "http://127.0.0.1:"+ports["OTHER"], "a mirror", "status")
	expectNoAdminPort(t, "http://127.0.0.1:"+ports["HTTP"], "it is the data port", "status")
	expectNoAdminPort(t, "https://127.0.0.1:"+ports["PEER"], "for members and leaves", "status")
	expectNoAdminPort(t, "https://127.0.0.1:"+ports["OTHER"], "a mirror", "status")
	expectNoAdminPort(t, "https://127.0.0.1:"+ports["GOSSIP"], "for gossip", "status")
}
