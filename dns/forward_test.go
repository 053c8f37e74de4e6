package dns_test

import (
	"net"
	"testing"
	"time"

	miekg "github.com/miekg/dns"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/dns"
)

// silent returns the address of a resolver that never answers, and a channel with an
// element for each query that it got.
func silent(t *testing.T) (address string, asked <-chan struct{}) {
	t.Helper()
	c, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	queries := make(chan struct{}, 100)
	go func() {
		for buffer := make([]byte, 4096); ; {
			if _, _, err := c.ReadFrom(buffer); err != nil {
				return
			}
			queries <- struct{}{}
		}
	}()
	return c.LocalAddr().String(), queries
}

func TestADeadResolverHoldsUpOneQuery(t *testing.T) {
	t.Parallel()
	dead, asked := silent(t)
	refusing := start(t, nil)
	resolver := start(t, func(o *dns.Options, _ *cache.Options) { o.Domains = []string{"example.com."} })
	resolver.from.Put("www", instance("a", "192.0.2.1", 80))
	n := start(t, func(o *dns.Options, _ *cache.Options) {
		o.Forward, o.Timeout = []string{dead, refusing.address, resolver.address}, 9*time.Second
	})
	for range 3 {
		if got := describe(n.ask(t, "udp", "www.service.example.com", miekg.TypeA, nil)); got != "192.0.2.1" {
			t.Errorf("got %s", got)
		}
	}
	if len(asked) != 1 {
		t.Errorf("the dead resolver was asked %d times", len(asked))
	}
	if got := describe(n.ask(t, "tcp", "www.example.org", miekg.TypeA, nil)); got != "REFUSED" { // by both that answer
		t.Errorf("what every resolver refuses: %s", got)
	}
}

func TestNonsenseOfAResolverIsNoAnswer(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = c.Read(make([]byte, 4096))
			_, _ = c.Write([]byte{0, 1, 0})
			_ = c.Close()
		}
	}()
	n := start(t, func(o *dns.Options, _ *cache.Options) { o.Forward = []string{l.Addr().String()} })
	if got := describe(n.ask(t, "tcp", "www.example.com", miekg.TypeA, nil)); got != "SERVFAIL" {
		t.Errorf("got %s", got)
	}
}
