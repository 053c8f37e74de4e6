package transport_test

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/gossip/transport"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestRefused(t *testing.T) {
	ours, theirs := testkit.NewAuthority(t, "ours"), testkit.NewAuthority(t, "theirs")
	a, b, foreign := filesOf(t, ours, t.TempDir()), filesOf(t, ours, t.TempDir()), filesOf(t, theirs, t.TempDir())
	type O = transport.Options
	for _, c := range []struct {
		name             string
		dialer, listener O
		want             error  // nil: let in
		says             string // in the log besides
	}{
		{"nothing on loopback", O{}, O{}, nil, ""},
		{"one key", O{Keys: keys("k")}, O{Keys: keys("k")}, nil, ""},
		{"another key", O{Keys: keys("k")}, O{Keys: keys("l")}, transport.ErrKeys, "the peer has another one"},
		{"only the dialer has a key", O{Keys: keys("k")}, O{}, transport.ErrKeys, "this node has none"},
		{"only the listener has a key", O{}, O{Keys: keys("k")}, transport.ErrKeys, "the peer has none"},
		{"one label", O{Label: "x"}, O{Label: "x"}, nil, ""},
		{"another label", O{Label: "x"}, O{Label: "y"}, transport.ErrLabel, ""},
		{"another label and key", O{Label: "x", Keys: keys("k")}, O{Keys: keys("l")}, transport.ErrLabel, ""},
		{"files", O{TLS: a}, O{TLS: b}, nil, ""},
		{"files and keys", O{TLS: a, Keys: keys("k")}, O{TLS: b, Keys: keys("l", "k")}, nil, ""},
		{"files and another key", O{TLS: a, Keys: keys("k")}, O{TLS: b, Keys: keys("l")}, transport.ErrKeys, "the peer has another one"},
		{"another CA", O{TLS: a}, O{TLS: foreign}, transport.ErrCertificate, ""},
		{"only the dialer has files", O{TLS: a, Keys: keys("k")}, O{Keys: keys("k")}, transport.ErrCertificate, ""},
		{"only the listener has files", O{Keys: keys("k")}, O{TLS: b, Keys: keys("k")}, transport.ErrCertificate, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			log := newSink()
			c.listener.Logger = log.logger() // the dialer's caller gets an error to log
			d, l := start(t, c.dialer), start(t, c.listener)
			err := dial(t, d, l.Addr().String())
			if !errors.Is(err, c.want) {
				t.Fatalf("dial: %v, want %v", err, c.want)
			}
			if c.want == nil {
				await(t, l.opened)
				return
			}
			if !transport.NodeAnswered(err) {
				t.Errorf("no node answered: %v", err)
			}
			if line := await(t, log.lines); !strings.Contains(line, c.want.Error()) || !strings.Contains(line, c.says) {
				t.Errorf("logged %q, want %q and %q", line, c.want, c.says)
			}
			dial(t, d, l.Addr().String())
			l.Close() // waits until the handshake has ended
			if n := len(log.lines); n != 0 {
				t.Errorf("%d more lines were logged within a minute", n)
			}
		})
	}
}

func TestARefusalSaysWhetherThePeerHasACluster(t *testing.T) {
	for _, none := range []bool{true, false} {
		l := start(t, transport.Options{Keys: keys("k"), Unattached: func() bool { return none }})
		for _, dialer := range []transport.Options{{Keys: keys("l")}, {Keys: keys("k"), Label: "x"}} {
			err := dial(t, start(t, dialer), l.Addr().String())
			if !transport.NodeAnswered(err) || errors.Is(err, transport.ErrUnattached) != none {
				t.Errorf("unattached %t: %v", none, err)
			}
		}
	}
}

func TestKeyRotation(t *testing.T) {
	var mu sync.Mutex
	rings := [2]func() [][]byte{keys("a"), keys("a")}
	ring := func(i int) func() [][]byte {
		return func() [][]byte {
			mu.Lock()
			defer mu.Unlock()
			return rings[i]()
		}
	}
	first := start(t, transport.Options{Keys: ring(0)})
	second := start(t, transport.Options{Keys: ring(1)})
	for _, step := range [][]string{{"a"}, {"a", "b"}, {"b", "a"}, {"b"}} {
		for i := range rings { // one node gets the keys before the other
			mu.Lock()
			rings[i] = keys(step...)
			mu.Unlock()
			connect(t, first, second)
			connect(t, second, first)
		}
	}
	nonMember := start(t, transport.Options{Keys: keys("a")})
	if err := dial(t, nonMember, first.Addr().String()); !errors.Is(err, transport.ErrKeys) {
		t.Errorf("with the removed key: %v, want %v", err, transport.ErrKeys)
	}
}

// An attacker who ends the TLS sessions of both nodes can pass on everything
// that they say. Both refuse him.
func TestManInTheMiddle(t *testing.T) {
	log := newSink()
	a := start(t, transport.Options{Keys: keys("k")})
	b := start(t, transport.Options{Keys: keys("k"), Logger: log.logger()})
	server := httptest.NewUnstartedServer(nil)
	server.StartTLS()
	defer server.Close()
	config := &tls.Config{
		Certificates: server.TLS.Certificates, InsecureSkipVerify: true, NextProtos: []string{"edgecache-peer/1"},
	}
	listener, err := tls.Listen("tcp", "127.0.0.1:0", config)
	if err != nil {
		t.Fatal(err)
	}
	var relay sync.WaitGroup
	defer relay.Wait()
	defer listener.Close()
	relay.Go(func() {
		from, err := listener.Accept()
		if err != nil {
			return
		}
		defer from.Close()
		to, err := tls.Dial("tcp", b.Addr().String(), config)
		if err != nil {
			t.Error(err)
			return
		}
		relay.Go(func() { io.Copy(to, from); to.Close() })
		io.Copy(from, to)
	})
	defer b.Close()
	defer a.Close()
	if err := dial(t, a, listener.Addr().String()); !errors.Is(err, transport.ErrKeys) {
		t.Fatalf("dial: %v, want %v", err, transport.ErrKeys)
	}
	if line := await(t, log.lines); !strings.Contains(line, transport.ErrKeys.Error()) {
		t.Errorf("logged %q", line)
	}
}

func TestNonMembersThatDial(t *testing.T) {
	log := newSink()
	n := start(t, transport.Options{Logger: log.logger()})
	conn, err := net.Dial("tcp", n.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	io.WriteString(conn, "GET / HTTP/1.1\r\nHost: x\r\n\r\n")
	if line := await(t, log.lines); !strings.Contains(line, "does not speak TLS") {
		t.Errorf("logged %q", line)
	}
	if b, _ := io.ReadAll(conn); bytes.Contains(b, []byte("HTTP")) {
		t.Errorf("answered %q", b)
	}
}

func TestAHealthCheckOfThePortForGuestsIsNotLogged(t *testing.T) {
	log := newSink()
	n := start(t, transport.Options{Logger: log.logger(), Guests: transport.Guests{Protocol: "guest", Serve: func(c net.Conn) { c.Close() }}})
	for _, request := range []string{"", "GET / HTTP/1.1\r\n\r\n"} {
		conn, err := net.Dial("tcp", n.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		io.WriteString(conn, request)
		conn.(*net.TCPConn).CloseWrite()
		io.ReadAll(conn)
		conn.Close()
	}
	if line := await(t, log.lines); !strings.Contains(line, "does not speak TLS") {
		t.Errorf("logged %q", line)
	}
}

func TestAProgramThatIsNoNodeDoesNotCountAsOne(t *testing.T) {
	plain, encrypted := httptest.NewServer(nil), httptest.NewTLSServer(nil)
	defer plain.Close()
	defer encrypted.Close()
	for _, server := range []*httptest.Server{plain, encrypted} {
		err := dial(t, start(t, transport.Options{}), server.Listener.Addr().String())
		if !errors.Is(err, transport.ErrNotAPeer) || transport.NodeAnswered(err) {
			t.Errorf("%s: a node answered %t: %v", server.URL, transport.NodeAnswered(err), err)
		}
	}
}

func TestOldTLSIsRefused(t *testing.T) {
	n := start(t, transport.Options{})
	conn, err := tls.Dial("tcp", n.Addr().String(), &tls.Config{
		InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12, NextProtos: []string{"edgecache-peer/1"},
	})
	if err == nil {
		conn.Close()
		t.Error("TLS 1.2 was let in")
	}
}

func TestBothEndsKnowWhichKeysTheyShare(t *testing.T) {
	a, b := start(t, transport.Options{Keys: keys("k", "l", "m")}), start(t, transport.Options{Keys: keys("x", "m", "l")})
	dialed, accepted := connect(t, a, b)
	for _, s := range []*transport.Stream{dialed, accepted} {
		got := strings.Split(string(bytes.Join(s.Keys(), []byte(" "))), " ")
		slices.Sort(got)
		if !slices.Equal(got, []string{"l", "m"}) {
			t.Errorf("dialed %t: the keys in common are %q", s.Dialed(), got)
		}
	}
}
