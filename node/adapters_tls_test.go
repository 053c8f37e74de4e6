package node

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
)

// distrusted is the result of a handshake in which the client refuses the server.
const distrusted = "the server is not trusted"

// handshake starts a server that demands a client certificate, and has an entry
// connect to it. It returns the name in that certificate, or distrusted.
func (s sample) handshake(t *testing.T, server tls.Certificate, clients *testkit.Certificate, section string) string {
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{
		Certificates: []tls.Certificate{server}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: clients.Pool(),
	})
	if err != nil {
		t.Fatal(err)
	}
	results := make(chan string, 1)
	var serving sync.WaitGroup
	defer serving.Wait()
	defer l.Close()
	serving.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			if result := shake(conn); result != "" {
				results <- result
				return
			}
		}
	})
	s.keepAsking(t, l.Addr().String(), "tls: {"+section+"}")
	select {
	case result := <-results:
		return result
	case <-time.After(testkit.Patience):
		return "no handshake"
	}
}

// shake returns the result of one handshake, or "" if the client gave up.
func shake(conn net.Conn) string {
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(testkit.Patience))
	secure := conn.(*tls.Conn)
	switch err := secure.Handshake(); {
	case err == nil:
		return secure.ConnectionState().PeerCertificates[0].Subject.CommonName
	case strings.HasPrefix(err.Error(), "remote error: tls: "):
		return distrusted
	case strings.HasPrefix(err.Error(), "tls: "):
		return err.Error()
	}
	return ""
}

// systemAuthority returns a certificate that the system trusts. A process reads
// the system's authorities only once, so the test runs again in a new one, and
// false is returned in this one.
func systemAuthority(t *testing.T) (tls.Certificate, bool) {
	const keyVariable = "TEST_SYSTEM_KEY"
	if key := os.Getenv(keyVariable); key != "" {
		pair, err := tls.LoadX509KeyPair(os.Getenv("SSL_CERT_FILE"), key)
		if err != nil {
			t.Fatal(err)
		}
		return pair, true
	}
	if runtime.GOOS != "linux" {
		t.Skip("this system takes no authorities from SSL_CERT_FILE")
	}
	system := testkit.NewAuthority(t, "system")
	again := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
	again.Env = append(os.Environ(), "SSL_CERT_FILE="+system.CertFile, "SSL_CERT_DIR="+t.TempDir(), keyVariable+"="+system.KeyFile)
	if out, err := again.CombinedOutput(); err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()+" ") {
		t.Errorf("%v\n%s", err, out)
	}
	return tls.Certificate{}, false
}

func TestEveryTypeHasTheSameSectionTLS(t *testing.T) {
	system, ok := systemAuthority(t)
	if !ok {
		return
	}
	ca := testkit.NewAuthority(t, "ca")
	node := ca.Issue(t, "node")
	named := ca.Issue(t, "server", func(c *x509.Certificate) { c.DNSNames, c.IPAddresses = []string{"other.test"}, nil })
	mutual := fmt.Sprintf("cert: %q, key: %q", node.CertFile, node.KeyFile)
	ours := fmt.Sprintf("%s, ca: %q", mutual, ca.CertFile)
	eachSample(t, func(t *testing.T, s sample) {
		t.Parallel()
		released := distrusted
		if s.typ == "a2a" {
			released = "node"
		}
		for _, c := range []struct {
			name          string
			server        tls.Certificate
			section, want string
		}{
			{"own authority", ca.TLS, ours, "node"},
			{"the system's authority", system, mutual, "node"},
			{"the system's beside ca", system, ours, released},
			{"the system's, replaced", system, ours + ", ca_mode: replace", distrusted},
			{"the system's, added to", system, ours + ", ca_mode: add", "node"},
			{"own authority, added", ca.TLS, ours + ", ca_mode: add", "node"},
			{"its server name", named.TLS, ours + ", server_name: other.test", "node"},
			{"another server name", ca.TLS, ours + ", server_name: other.test", distrusted},
		} {
			t.Run(c.name, func(t *testing.T) {
				if got := s.handshake(t, c.server, ca, c.section); got != c.want {
					t.Errorf("got %q, want %q", got, c.want)
				}
			})
		}
	})
}
