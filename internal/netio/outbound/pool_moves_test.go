package outbound_test

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/internal/netio/certs"
	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/nameserver"
)

// answers returns an error unless the body at a URL is this text.
func answers(client *http.Client, url, want string) error {
	resp, err := client.Get(url)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if got, _ := io.ReadAll(resp.Body); string(got) != want {
		return fmt.Errorf("got %q, want %q", got, want)
	}
	return nil
}

func TestRequestsFollowTheHostNameAndThoseUnderWayFinish(t *testing.T) {
	ca := testkit.NewAuthority(t, "ca")
	shown := ca.Issue(t, "server", func(c *x509.Certificate) { c.DNSNames = []string{nameserver.Host} })
	secure := load(t, outbound.TLS{CA: ca.CertFile})
	finish := make(chan struct{})
	server := func(name string, h2 bool) string {
		s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/slow" {
				w.(http.Flusher).Flush()
				select {
				case <-finish:
				case <-r.Context().Done():
				}
			}
			fmt.Fprint(w, name, r.ProtoMajor)
		}))
		s.EnableHTTP2, s.TLS = h2, &tls.Config{Certificates: []tls.Certificate{shown.TLS}}
		s.StartTLS()
		t.Cleanup(s.Close)
		return s.URL
	}
	open := func() *http.Transport { return outbound.Transport(outbound.TransportOptions{}) }
	type way struct {
		name, major, url string
		client           *http.Client
		slow             io.ReadCloser
	}
	ways := []*way{{name: "HTTP/1.1", major: "1"}, {name: "HTTP/2", major: "2"}, {name: "inline", major: "1"}, {name: "relay", major: "1"}}
	var moves []*nameserver.Move
	for _, w := range ways { // side by side, because each waits for the clock
		move := nameserver.StartMove(t, server("old", w.major == "2"), server("new", w.major == "2"))
		moves = append(moves, move)
		w.url, w.client = "https://"+move.Address, &http.Client{Transport: outbound.NewPool(open(), secure)}
		switch origin, _ := url.Parse(w.url); w.name {
		case "inline":
			w.client.Transport = outbound.NewInline(outbound.NewPool(open(), secure), origin)
		case "relay":
			w.client.Transport = outbound.NewRelayPool(open, secure)
		}
		defer w.client.CloseIdleConnections()
		resp, err := w.client.Get(w.url + "/slow")
		if err != nil {
			t.Fatal(w.name, err)
		}
		defer resp.Body.Close()
		w.slow = resp.Body
		if err := answers(w.client, w.url, "old"+w.major); err != nil {
			t.Fatal(w.name, err)
		}
	}
	for _, move := range moves {
		move.Now()
	}
	for _, w := range ways {
		testkit.Eventually(t, w.name, func() error { return answers(w.client, w.url, "new"+w.major) })
	}
	close(finish)
	for _, w := range ways {
		if got, err := io.ReadAll(w.slow); err != nil || string(got) != "old"+w.major {
			t.Errorf("%s: the response under way is %q, %v", w.name, got, err)
		}
		if err := answers(w.client, w.url, "new"+w.major); err != nil {
			t.Errorf("%s: after that response: %v", w.name, err)
		}
	}
}

func TestNewConnectionsTakeTheLastAddressesWhileDNSFails(t *testing.T) {
	s := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Connection", "close")
		fmt.Fprint(w, "here")
	}))
	move := nameserver.StartMove(t, s.URL, s.URL)
	var forbidden atomic.Bool
	errForbidden := errors.New("forbidden")
	admit := func(host, address string) error {
		if forbidden.Load() || host != move.Address || !strings.HasPrefix(address, nameserver.OldIP+":") {
			return errForbidden
		}
		return nil
	}
	client := &http.Client{Transport: outbound.NewPool(outbound.Transport(outbound.TransportOptions{Admit: admit}), certs.Client{})}
	ask := func() error { return answers(client, "http://"+move.Address, "here") }
	if err := ask(); err != nil {
		t.Fatal(err)
	}
	move.Fail()
	if err := ask(); err != nil {
		t.Errorf("while DNS fails: %v", err)
	}
	forbidden.Store(true)
	if err := ask(); !errors.Is(err, errForbidden) {
		t.Errorf("a remembered address was not checked: %v", err)
	}
	forbidden.Store(false)
	move.Now()
	testkit.Until(t, "the new address is checked", func() bool { return errors.Is(ask(), errForbidden) })
	move.Set()
	testkit.Until(t, "a name that is gone has no addresses", func() bool {
		dns, ok := errors.AsType[*net.DNSError](ask())
		return ok && dns.IsNotFound
	})
}

func TestRequestsGoOnWhileDNSHangs(t *testing.T) {
	server := func(name string) string {
		return testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/close" {
				w.Header().Set("Connection", "close")
			}
			fmt.Fprint(w, name)
		})).URL
	}
	move := nameserver.StartMove(t, server("old"), server("new"))
	client := &http.Client{Transport: outbound.NewPool(outbound.Transport(outbound.TransportOptions{}), certs.Client{})}
	defer client.CloseIdleConnections()
	base := "http://" + move.Address
	if err := answers(client, base, "old"); err != nil {
		t.Fatal(err)
	}
	move.Hang()
	for _, path := range []string{"/", "/close", "/close", "/close", "/", "/"} {
		if err := answers(client, base+path, "old"); err != nil {
			t.Fatalf("%s while DNS hangs: %v", path, err)
		}
	}
	move.Now()
	testkit.Eventually(t, "the move after the hang", func() error { return answers(client, base, "new") })
}

func TestAnIPAddressAsksNoDNS(t *testing.T) {
	dns := nameserver.Start(t)
	s := testkit.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) }))
	client := &http.Client{Transport: outbound.NewPool(outbound.Transport(outbound.TransportOptions{}), certs.Client{})}
	defer client.CloseIdleConnections()
	if err := answers(client, s.URL, ""); err != nil || dns.Questions() > 0 {
		t.Errorf("%d questions, and %v", dns.Questions(), err)
	}
}
