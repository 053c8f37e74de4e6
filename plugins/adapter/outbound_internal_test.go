package adapter

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/edgecache/edgecache/internal/netio/allowlist"
	"github.com/edgecache/edgecache/plugins/guest"
)

// nameserver answers each question for an address with the addresses that next
// returns.
func nameserver(t *testing.T, next func() []netip.Addr) *net.Resolver {
	t.Helper()
	server, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	t.Cleanup(func() { _ = server.Close(); <-done })
	go func() {
		defer close(done)
		for b := make([]byte, 1500); ; {
			n, from, err := server.ReadFrom(b)
			if err != nil {
				return
			}
			var m dnsmessage.Message
			if m.Unpack(b[:n]) != nil || len(m.Questions) != 1 {
				continue
			}
			q := m.Questions[0]
			m = dnsmessage.Message{Header: dnsmessage.Header{ID: m.ID, Response: true, RecursionAvailable: true}, Questions: m.Questions}
			if q.Type == dnsmessage.TypeA {
				for _, addr := range next() {
					m.Answers = append(m.Answers, dnsmessage.Resource{Header: dnsmessage.ResourceHeader{Name: q.Name, Type: q.Type, Class: q.Class}, Body: &dnsmessage.AResource{A: addr.As4()}})
				}
			}
			if b, err := m.Pack(); err == nil {
				_, _ = server.WriteTo(b, from)
			}
		}
	}()
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "udp", server.LocalAddr().String())
	}}
}

// The address of a name is checked right before each connection, because a name
// can resolve to another address each time.
func TestNamesThatRebind(t *testing.T) {
	var reached, asked atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { reached.Add(1) }))
	defer server.Close()
	at, err := url.Parse(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	grant := "http://rebind.test:" + at.Port()
	resolver := nameserver(t, func() []netip.Addr {
		asked.Add(1)
		return []netip.Addr{netip.MustParseAddr("127.0.0.1")}
	})
	ask := func(allow ...string) error {
		out, err := newSender(&guest.Manifest{HTTP: []string{allowlist.Any}}, &Options{Allow: allow}, &guest.Stats{}, nil)
		if err != nil {
			t.Fatal(err)
		}
		out.transport = out.over(resolver)
		defer out.close()
		r, err := out.request("GET "+grant+"/\n", nil)
		if err != nil {
			return err
		}
		e, err := out.send(t.Context(), r, 10*time.Second)
		if err == nil {
			e.close()
		}
		return err
	}
	if e, ok := errors.AsType[*httpError](ask(grant)); !ok || e.code != guest.CodeDenied || !strings.Contains(e.Error(), "rebind.test is at 127.0.0.1, which no entry of allow grants: \""+grant+" 127.0.0.1/32\" would") {
		t.Errorf("an address that is not granted: %v", e)
	}
	if asked.Load() != 1 || reached.Load() != 0 {
		t.Errorf("asked %d times, reached %d times", asked.Load(), reached.Load())
	}
	if err := ask(grant + " 127.0.0.1/32"); err != nil || reached.Load() != 1 {
		t.Errorf("granted: %v, reached %d times", err, reached.Load())
	}
}
