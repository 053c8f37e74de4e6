package server

import (
	"bytes"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/netio/socket"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror/bodies"
)

const fewUnsent = 128 << 10

// openSender returns a sender whose client has this long, and a file of 64 MiB.
func openSender(t *testing.T, standard bool, timeout time.Duration) (*fileSender, net.Conn, *os.File) {
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	l, err := socket.Listen("127.0.0.1:0", standard)
	check(err)
	defer l.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	check(err)
	_, _ = client.Write([]byte("x"))
	raw, err := l.Accept()
	check(err)
	_, _ = raw.Read(make([]byte, 1))
	file, err := os.Create(filepath.Join(t.TempDir(), "body"))
	check(err)
	t.Cleanup(func() { _, _, _ = client.Close(), raw.Close(), file.Close() })
	check(file.Truncate(64 << 20))
	check(raw.SetWriteDeadline(time.Now().Add(timeout)))
	s := newFileSender(&conn{buffers: &buffers{responseHead: responseHead{out: []byte("head")}}, server: &Server{}, raw: raw, wire: raw, writeSet: time.Now().Add(never)})
	s.swapLowWater(fewUnsent)
	return s, client, file
}

func TestTheLimitOfUnsentBytesIsLiftedOnlyWhileAProvenClientTakesAFile(t *testing.T) {
	for _, standard := range []bool{false, true} {
		s, client, file := openSender(t, standard, testkit.Patience)
		received := make(chan []byte, 1)
		go func() {
			all, _ := io.ReadAll(client)
			received <- all
		}()
		expect := func(when string, want int) {
			got := s.swapLowWater(0)
			if s.swapLowWater(got); got != want {
				t.Errorf("%s, the limit is %d, want %d", when, got, want)
			}
		}
		_, _ = s.send(bodies.Span{File: file, Length: provenBytes})
		expect("at first", fewUnsent)
		_, _ = s.send(bodies.Span{File: file, At: provenBytes, Length: 1})
		expect("later", 0)
		s.close()
		expect("after the file", fewUnsent)
		_ = s.raw.Close()
		if all := <-received; !bytes.HasPrefix(all, []byte("head")) || len(all) != len("head")+provenBytes+1 {
			t.Errorf("the client has got %d bytes", len(all))
		}
	}
}

func TestAClientThatTakesNoMoreOfAFileLosesItsConnection(t *testing.T) {
	for _, standard := range []bool{false, true} {
		s, _, file := openSender(t, standard, 20*time.Millisecond)
		if sent, _ := s.send(bodies.Span{File: file, Length: 64 << 20}); !s.broken || sent == 64<<20 {
			t.Errorf("%d bytes were sent, and broken is %t", sent, s.broken)
		}
	}
}
