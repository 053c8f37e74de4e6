package adapter_test

import (
	"crypto/tls"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins"
)

func TestTLSOnSockets(t *testing.T) {
	ca := testkit.NewAuthority(t, "ca")
	config := &tls.Config{Certificates: []tls.Certificate{ca.Issue(t, "server").TLS}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: ca.Pool()}
	greets := func(greeting string) string {
		return listen(t, "tcp", "127.0.0.1:0", func(conn net.Conn) {
			_, _ = io.WriteString(conn, greeting)
			echoes(tls.Server(conn, config))
		}).url
	}
	direct, starts, injects := strings.Replace(greets(""), "tcp", "tls", 1), greets("S"), greets("Sforged")
	o := wiredOptions(direct, starts, injects)
	refuses(t, openEcho(t, o, plugins.HostOptions{}), "unknown authority", "o "+direct)
	o.TLS.CA = ca.CertFile
	refuses(t, openEcho(t, o, plugins.HostOptions{}), "UNAVAILABLE", "o "+direct, "x hello")

	node := ca.Issue(t, "node")
	o.TLS.Cert, o.TLS.Key = node.CertFile, node.KeyFile
	a := openEcho(t, o, plugins.HostOptions{})
	reads(t, a, "hello", "o "+direct, "x hello")
	reads(t, a, "hello", "o "+starts, "b", "t", "x hello")
	refuses(t, a, "bytes that the plugin has not read", "o "+injects, "b", "t")
	refuses(t, a, "a socket of tcp:// without TLS expected", "o "+direct, "t")
}
