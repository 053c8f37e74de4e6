package relay

import (
	"bufio"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"testing"
)

// StartProxy is [Start] for an HTTP proxy that takes CONNECT. It demands the login, which
// is user:password, and connects only to these servers.
func StartProxy(t testing.TB, address, login string, to ...string) *Relay {
	t.Helper()
	wanted := "Basic " + base64.StdEncoding.EncodeToString([]byte(login))
	return start(t, address, to, func(client net.Conn, servers []string) (net.Conn, error) {
		req, err := http.ReadRequest(bufio.NewReader(client)) // a client sends no more before the answer
		switch {
		case err != nil:
			return nil, err
		case req.Header.Get("Proxy-Authorization") != wanted:
			return nil, refuse(client, http.StatusProxyAuthRequired)
		case req.Method != http.MethodConnect || !slices.Contains(servers, req.Host):
			return nil, refuse(client, http.StatusForbidden)
		}
		server, err := net.Dial("tcp", req.Host)
		if err != nil {
			return nil, refuse(client, http.StatusBadGateway)
		}
		fmt.Fprint(client, "HTTP/1.1 200 OK\r\n\r\n")
		return server, nil
	})
}

func refuse(client net.Conn, status int) error {
	fmt.Fprintf(client, "HTTP/1.1 %d %s\r\nProxy-Authenticate: Basic realm=\"relay\"\r\nContent-Length: 0\r\n\r\n", status, http.StatusText(status))
	return errors.New(http.StatusText(status))
}
