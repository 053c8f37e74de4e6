// Package acmetest runs Pebble, the certificate authority that Let's Encrypt makes for tests. It asks
// only a resolver of its own, which knows no address but the loopback.
package acmetest

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/edgecache/edgecache/internal/testkit"
)

// An Authority is a process of Pebble. It forgets its accounts and its root when it is killed.
type Authority struct {
	*testkit.Process
	Directory, CA string // for acme.directory and acme.ca

	t          testing.TB
	management string
	client     *http.Client
}

// Start runs an authority whose certificates last for life. It looks for the responses to its challenges at
// an address of 127.0.0.1, and finds no other names than these. They must end in .example, so that a node
// without [Authority.Directory] asks nobody.
func Start(t testing.TB, challenges string, life time.Duration, names ...string) *Authority {
	t.Helper()
	program := testkit.Installed(t, "pebble", "pebble")
	if slices.ContainsFunc(names, func(name string) bool { return !strings.HasSuffix(name, ".example") }) {
		t.Fatalf("%q: names in .example expected", names)
	}
	own, listen, management := testkit.NewAuthority(t, "pebble"), testkit.Address(t), testkit.Address(t)
	_, port, _ := net.SplitHostPort(challenges)
	a := &Authority{
		Process:   testkit.NewProcess(t, program, "-config", "pebble.json", "-strict", "-dnsserver", resolve(t, names)),
		Directory: "https://" + listen + "/dir", CA: own.CertFile, t: t, management: "https://" + management,
		client: &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: own.Pool()}, DisableKeepAlives: true}, Timeout: testkit.Patience},
	}
	a.Env = append(a.Env, "PEBBLE_VA_NOSLEEP=1", "PEBBLE_AUTHZREUSE=0") // so each order has a challenge
	testkit.WriteFile(t, filepath.Join(a.Dir, "pebble.json"), fmt.Sprintf(`{"pebble": {"listenAddress": %q, "managementListenAddress": %q,
		"certificate": %q, "privateKey": %q, "httpPort": %s, "keyAlgorithm": "ecdsa", "profiles": {"default": {"validityPeriod": %d}}}}`,
		listen, management, own.CertFile, own.KeyFile, port, int(life.Seconds())))
	a.Start()
	return a
}

// Start starts the authority, also after it was killed, and waits until it answers.
func (a *Authority) Start() {
	a.t.Helper()
	a.Process.Start()
	for _, url := range []string{a.Directory, a.management + "/roots/0"} {
		a.Await("GET "+url, func() error {
			_, err := bodyOf(a.client.Get(url))
			return err
		})
	}
}

// Roots returns what clients must trust.
func (a *Authority) Roots() *x509.CertPool {
	a.t.Helper()
	text, err := bodyOf(a.client.Get(a.management + "/roots/0"))
	pool := x509.NewCertPool()
	if err != nil || !pool.AppendCertsFromPEM(text) {
		a.t.Fatalf("the root is %q: %v", text, err)
	}
	return pool
}

// Orders returns how many it has taken in all its starts.
func (a *Authority) Orders() int { return strings.Count(a.Output(), "Added order") }

// WantRenewal makes the authority answer that a certificate should have been replaced by now.
func (a *Authority) WantRenewal(leaf *x509.Certificate) {
	a.t.Helper()
	request, _ := json.Marshal(map[string]string{ // strings cannot fail
		"Certificate": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: leaf.Raw})),
		"ARIResponse": `{"suggestedWindow": {"start": "2020-01-01T00:00:00Z", "end": "2020-01-02T00:00:00Z"}}`,
	})
	if _, err := bodyOf(a.client.Post(a.management+"/set-renewal-info/", "application/json", bytes.NewReader(request))); err != nil {
		a.t.Fatal(err)
	}
}

func bodyOf(res *http.Response, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if res.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", res.Status, body)
	}
	return body, err
}

// resolve runs a DNS server that gives the names 127.0.0.1, and returns its address. Pebble asks over TCP.
func resolve(t testing.TB, names []string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	started := make(chan struct{})
	server := &dns.Server{Listener: l, NotifyStartedFunc: func() { close(started) }}
	server.Handler = dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) {
		answer, q := new(dns.Msg).SetReply(query), query.Question[0]
		if q.Qtype == dns.TypeA && slices.Contains(names, strings.TrimSuffix(q.Name, ".")) {
			answer.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: q.Name, Rrtype: dns.TypeA, Class: dns.ClassINET}, A: net.IPv4(127, 0, 0, 1)}}
		}
		_ = w.WriteMsg(answer) // Pebble may be gone
	})
	go func() { _ = server.ActivateAndServe() }() // it ends with Shutdown
	<-started
	t.Cleanup(func() { _ = server.Shutdown() })
	return l.Addr().String()
}
