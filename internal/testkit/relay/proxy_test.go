//go:build linux

package relay_test

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/relay"
)

func TestAProxyConnectsOnlyWithItsLoginAndToItsServers(t *testing.T) {
	server, dead := greet(t, "hello"), testkit.Address(t)
	proxy := relay.StartProxy(t, testkit.Address(t), "user:right", server, dead)
	for _, c := range []struct {
		login, to string
		status    int
		then      string
	}{
		{"user:right", server, http.StatusOK, "hello"},
		{"user:wrong", server, http.StatusProxyAuthRequired, ""},
		{"user:right", greet(t, "another"), http.StatusForbidden, ""},
		{"user:right", dead, http.StatusBadGateway, ""},
	} {
		conn, err := net.Dial("tcp", proxy.Address)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		fmt.Fprintf(conn, "CONNECT %s HTTP/1.1\r\nHost: %[1]s\r\nProxy-Authorization: Basic %s\r\n\r\n", c.to, base64.StdEncoding.EncodeToString([]byte(c.login)))
		tunnel := bufio.NewReader(conn)
		res, err := http.ReadResponse(tunnel, nil)
		if err != nil {
			t.Fatal(err)
		}
		if then, _ := io.ReadAll(tunnel); res.StatusCode != c.status || string(then) != c.then {
			t.Errorf("%s to %s gets %s and %q, want %d and %q", c.login, c.to, res.Status, then, c.status, c.then)
		}
	}
}
