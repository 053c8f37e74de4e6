package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// shakeHands listens for TLS, and hangs up after each handshake. It returns its port, the number of
// handshakes that have failed, and the name of the last client that has completed one.
func shakeHands(t *testing.T, greeting string, shown *testkit.Certificate) (port string, failed *atomic.Int32, client *atomic.Value) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	failed, client = new(atomic.Int32), new(atomic.Value)
	config := &tls.Config{Certificates: []tls.Certificate{shown.TLS}, ClientAuth: tls.RequireAnyClientCert}
	var running sync.WaitGroup
	running.Go(func() {
		for raw, err := l.Accept(); err == nil; raw, err = l.Accept() {
			running.Go(func() {
				defer raw.Close()
				_, _ = io.WriteString(raw, greeting) // the handshake fails, too
				if conn := tls.Server(raw, config); conn.HandshakeContext(t.Context()) != nil {
					failed.Add(1)
				} else {
					client.Store(conn.ConnectionState().PeerCertificates[0].Subject.CommonName)
				}
			})
		}
	})
	t.Cleanup(func() { l.Close(); running.Wait() })
	_, port, _ = net.SplitHostPort(l.Addr().String())
	return port, failed, client
}

func TestEachUpstreamFollowsRenewedCertificatesAndAuthorities(t *testing.T) {
	testkit.Costly(t)
	t.Parallel()
	const (
		https = `address: "https://127.0.0.1:PORT", FILES`
		feed  = "registries: [{name: r, type: file, path: EMPTY}]\nfeeds: [{name: f, changes: '{key}', "
	)
	for name, text := range map[string]string{
		"consul":     "registries: [{name: r, type: consul, " + https + "}]",
		"etcd":       "registries: [{name: r, type: etcd, layout: kratos, " + https + "}]",
		"kubernetes": "registries: [{name: r, type: kubernetes, " + https + "}]",
		"kubeconfig": "registries: [{name: r, type: kubernetes, kubeconfig: KUBECONFIG}]",
		"httpjson":   "registries: [{name: r, type: httpjson, path: '/{name}', " + https + "}]",
		"mcp":        "registries: [{name: r, type: mcp, " + https + "}]",
		"nacos":      "registries: [{name: r, type: nacos, grpc_port: PORT, " + https + "}]",
		"redis":      "registries: [{name: r, type: redis, address: '127.0.0.1:PORT', FILES}]",
		"kafka":      feed + "type: kafka, topic: t, address: '127.0.0.1:PORT', FILES}]",
		"nats":       feed + "type: nats, stream: S, address: 'tls://127.0.0.1:PORT', FILES}]",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			old, next := testkit.NewAuthority(t, "old"), testkit.NewAuthority(t, "next")
			first, second := old.Issue(t, "first"), next.Issue(t, "second")
			greeting := map[string]string{"nats": `INFO {"tls_required": true}` + "\r\n"}[name]
			port, failed, client := shakeHands(t, greeting, next.Issue(t, "server"))
			kubeconfig := fmt.Sprintf(`{current-context: c, contexts: [{name: c, context: {cluster: c, user: u}}],
  clusters: [{name: c, cluster: {server: "https://127.0.0.1:%s", certificate-authority: %q}}],
  users: [{name: u, user: {client-certificate: %q, client-key: %q}}]}`, port, old.CertFile, first.CertFile, first.KeyFile)
			n := openFleetNode(t, name, openPort+strings.NewReplacer(
				"PORT", port, "EMPTY", testkit.Files(t, "services.yaml", "services: []\n"), "KUBECONFIG", testkit.Files(t, "kubeconfig", kubeconfig),
				"FILES", fmt.Sprintf("tls: {ca: %q, cert: %q, key: %q}", old.CertFile, first.CertFile, first.KeyFile)).Replace(text))
			lookUp := func() {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				req, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.Addrs().HTTP+"/v1/services/shop/web", nil)
				req.Close = true
				if resp, err := http.DefaultClient.Do(req); err == nil {
					resp.Body.Close()
				}
			}
			testkit.Until(t, "the node refuses the server", func() bool { lookUp(); return failed.Load() > 0 })
			testkit.WriteFile(t, first.CertFile, string(second.CertPEM))
			testkit.WriteFile(t, first.KeyFile, string(second.KeyPEM))
			testkit.WriteFile(t, old.CertFile, string(next.CertPEM))
			testkit.Until(t, "a handshake with the new files", func() bool { lookUp(); return client.Load() == "second" })
		})
	}
}
