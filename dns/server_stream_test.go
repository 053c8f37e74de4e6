package dns_test

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	miekg "github.com/miekg/dns"

	"github.com/edgecache/edgecache/dns"
	"github.com/edgecache/edgecache/internal/testkit"
)

// serveStreams starts a server whose clients may be idle for this long. The names
// of addresses need no registry.
func serveStreams(t *testing.T, idle, crowded time.Duration) (address string) {
	t.Helper()
	o := dns.Defaults()
	o.Listen, o.Datacenter = "127.0.0.1:0", "dc1"
	s, err := dns.New(o)
	if err != nil {
		t.Fatal(err)
	}
	dns.SetIdle(s, idle, crowded)
	if err := s.Open(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s.Addr()
}

func dial(t *testing.T, address string) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(testkit.Patience))
	return c
}

func framed(query []byte) []byte {
	return append(binary.BigEndian.AppendUint16(nil, uint16(len(query))), query...)
}

func TestQuestionsInARowAreAllAnswered(t *testing.T) {
	t.Parallel()
	c := dial(t, serveStreams(t, time.Hour, time.Hour))
	const many = 2000
	go func() {
		raw := query(t, "0a000001.addr.consul", miekg.TypeA)
		var all []byte
		for i := range many {
			binary.BigEndian.PutUint16(raw, uint16(i))
			all = append(all, framed(raw)...)
		}
		_, _ = c.Write(all) // an error shows in the answers
	}()
	for i := range many {
		head := make([]byte, 2)
		if _, err := io.ReadFull(c, head); err != nil {
			t.Fatalf("answer %d: %v", i, err)
		}
		reply := make([]byte, binary.BigEndian.Uint16(head))
		if _, err := io.ReadFull(c, reply); err != nil || int(binary.BigEndian.Uint16(reply)) != i || reply[3]&15 != 0 {
			t.Fatalf("answer %d: %x, %v", i, reply, err)
		}
	}
}

func TestASlowClientIsLetGo(t *testing.T) {
	t.Parallel()
	c := dial(t, serveStreams(t, 20*time.Millisecond, 20*time.Millisecond))
	if _, err := c.Write([]byte{0}); err != nil { // half of the length, and nothing more
		t.Fatal(err)
	}
	// On a busy machine, the time is up before the server has read the byte. Its close then resets the connection.
	if _, err := c.Read(make([]byte, 1)); err != io.EOF && !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("got %v, want the end of the connection", err)
	}
}

func TestIdleClientsLockOutNobody(t *testing.T) {
	t.Parallel()
	address := serveStreams(t, time.Hour, 20*time.Millisecond)
	for range dns.MostStreams {
		dial(t, address)
	}
	testkit.Eventually(t, "a further client is answered", func() error {
		c := dial(t, address)
		defer c.Close()
		_, err := c.Write(framed(query(t, "0a000001.addr.consul", miekg.TypeA)))
		if err == nil {
			_, err = io.ReadFull(c, make([]byte, 2))
		}
		return err
	})
}
