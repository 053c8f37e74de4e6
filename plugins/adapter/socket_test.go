package adapter_test

import (
	"context"
	"errors"
	"io"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/plugins"
	"github.com/edgecache/edgecache/plugins/adapter"
	"github.com/edgecache/edgecache/registry"
)

// wiredOptions returns the options of testdata/adapter/wired.c.
func wiredOptions(allow ...string) adapter.Options {
	o := echoOptions("")
	o.Plugin, o.Config, o.Allow = filepath.Join("..", "testdata", "adapter", "wired.wasm"), nil, allow
	return o
}

// obey makes the wired guest obey commands, and returns what it has read last.
func obey(ctx context.Context, a *adapter.Adapter, commands ...string) (string, error) {
	rec, err := a.Lookup(ctx, "web", &registry.Record{Revision: registry.Revision{Token: strings.Join(commands, "\n") + "\n"}})
	if err != nil || strings.HasPrefix(rec.Revision.Token, "sha256:") { // the host's version stands for an empty one
		return "", err
	}
	return rec.Revision.Token, nil
}

func reads(t *testing.T, a *adapter.Adapter, want string, commands ...string) {
	t.Helper()
	if got, err := obey(t.Context(), a, commands...); got != want || err != nil {
		t.Errorf("%q: %q, %v; want %q", commands, got, err, want)
	}
}

func refuses(t *testing.T, a *adapter.Adapter, want string, commands ...string) *registry.UpstreamError {
	t.Helper()
	_, err := obey(t.Context(), a, commands...)
	up, ok := errors.AsType[*registry.UpstreamError](err)
	if !ok || !strings.Contains(err.Error(), want) {
		t.Fatalf("%q: %v; want %q", commands, err, want)
	}
	return up
}

// A socketServer counts its connections.
type socketServer struct {
	url          string
	opened, open atomic.Int32
}

func listen(t *testing.T, network, address string, handle func(net.Conn)) *socketServer {
	t.Helper()
	l, err := net.Listen(network, address)
	if err != nil {
		t.Fatal(err)
	}
	s := &socketServer{url: network + "://" + l.Addr().String()}
	var running sync.WaitGroup
	running.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			s.open.Add(1)
			s.opened.Add(1)
			running.Go(func() {
				defer s.open.Add(-1)
				defer conn.Close()
				defer context.AfterFunc(t.Context(), func() { conn.Close() })()
				handle(conn)
			})
		}
	})
	t.Cleanup(func() { l.Close(); running.Wait() })
	return s
}

func echoes(conn net.Conn) { _, _ = io.Copy(conn, conn) }

func TestASocketOutlivesItsCallAndEndsWithTheAdapter(t *testing.T) {
	t.Parallel()
	for network, address := range map[string]string{"tcp": "127.0.0.1:0", "unix": filepath.Join(t.TempDir(), "s")} {
		s := listen(t, network, address, echoes)
		h := adapterHost(t, plugins.HostOptions{})
		a, err := h.OpenAdapter(wiredOptions(s.url))
		if err != nil {
			t.Fatal(err)
		}
		reads(t, a, "plain", "k "+s.url, "w plain", "r 0")
		reads(t, a, "by WASI", "k "+s.url, "x by WASI")
		if n := s.opened.Load(); n != 1 {
			t.Errorf("%s: %d connections", network, n)
		}
		a.Close()
		h.Close()
		testkit.Until(t, "the connection is closed", func() bool { return s.open.Load() == 0 })
	}
}

func TestAGuestCannotTurnADenialIntoAnAbsence(t *testing.T) {
	socket := listen(t, "tcp", "127.0.0.1:0", echoes).url
	named := strings.Replace(socket, "127.0.0.1", "localhost", 1) // is granted, but its address is not
	web := strings.NewReplacer("tcp", "http").Replace
	for _, command := range []string{"o " + socket, "o " + named, "h GET " + web(socket), "h GET " + web(named), "q 01 a.test"} {
		a := openEcho(t, wiredOptions(named, web(named)), plugins.HostOptions{})
		refuses(t, a, "DENIED: it answered although the registry did not", "N "+command)
	}
}

func TestAGuestOpensOnlyWhatIsGranted(t *testing.T) {
	granted, other := listen(t, "tcp", "127.0.0.1:0", echoes), listen(t, "tcp", "127.0.0.1:0", echoes)
	unix := listen(t, "unix", filepath.Join(t.TempDir(), "s"), echoes)
	named := strings.Replace(other.url, "127.0.0.1", "localhost", 1)
	o := wiredOptions(granted.url, named, strings.Replace(other.url, "tcp", "tls", 1), strings.Replace(other.url, "tcp", "http", 1))
	a := openEcho(t, o, plugins.HostOptions{})
	refuses(t, a, `allow: ["`+other.url+`"] would`, "o "+other.url)
	refuses(t, a, "which no entry of allow grants", "o "+named)
	refuses(t, a, "DENIED", "o "+unix.url)
	refuses(t, a, "tcp://host:port, tls://host:port or unix:///absolute/path expected", "o udp://127.0.0.1:1")
	if n := a.Status().Denied; n != 3 {
		t.Errorf("%d denials", n)
	}

	o.Manifest = writing(t, "m.yaml", "name: echo\nkind: adapter\nabi: \"1.3\"\nhttp: [\"*\"]\n")
	refuses(t, openEcho(t, o, plugins.HostOptions{}), "sockets: [tcp] would", "o "+granted.url)
	if n := granted.opened.Load() + other.opened.Load() + unix.opened.Load(); n > 0 {
		t.Errorf("%d connections", n)
	}

	h := adapterHost(t, plugins.HostOptions{})
	defer h.Close()
	if _, err := h.OpenAdapter(wiredOptions("http://127.0.0.1:1")); err == nil || !strings.Contains(err.Error(), `allow: ["tcp://HOST:PORT"] would`) {
		t.Errorf("without a grant: %v", err)
	}
}

func TestAGuestThatHoardsSocketsLosesThem(t *testing.T) {
	t.Parallel()
	s := listen(t, "tcp", "127.0.0.1:0", echoes)
	a := openEcho(t, wiredOptions(s.url), plugins.HostOptions{})
	refuses(t, a, "8 sockets are open; close those", strings.Repeat("o "+s.url+"\n", 8)+"o "+s.url)
	testkit.Until(t, "all are closed", func() bool { return s.opened.Load() == 8 && s.open.Load() == 0 })
	for range 20 { // each call leaks one
		reads(t, a, "a", "o "+s.url, "x a")
	}
	testkit.Until(t, "the leaked ones are closed", func() bool { return s.open.Load() == 4 })
}

func TestALookupIsRepeatedIfTheServerHasClosedItsConnection(t *testing.T) {
	s := listen(t, "tcp", "127.0.0.1:0", func(conn net.Conn) { _, _ = io.CopyN(conn, conn, 1) })
	a := openEcho(t, wiredOptions(s.url), plugins.HostOptions{})
	for _, text := range []string{"a", "b", "c"} {
		reads(t, a, text, "k "+s.url, "x "+text)
	}
	if status := a.Status(); status.Running.Failed != 0 || s.opened.Load() != 3 {
		t.Errorf("%d connections, %+v", s.opened.Load(), status.Running)
	}
}

func TestALateAnswerIsNotThatOfTheNextLookup(t *testing.T) {
	s := listen(t, "tcp", "127.0.0.1:0", echoes)
	a := openEcho(t, wiredOptions(s.url), plugins.HostOptions{})
	refuses(t, a, "TOO_LARGE", "k "+s.url, "w first", "f 6")
	reads(t, a, "second", "k "+s.url, "w second", "r 0")
}

func TestAServerThatSaysNothingIsAnOutage(t *testing.T) {
	t.Parallel()
	closes := listen(t, "tcp", "127.0.0.1:0", func(net.Conn) {})
	hangs := listen(t, "tcp", "127.0.0.1:0", func(conn net.Conn) { _, _ = io.Copy(io.Discard, conn) })
	a := openEcho(t, wiredOptions(closes.url, hangs.url), plugins.HostOptions{})
	refuses(t, a, "it answered although the registry did not", "o "+closes.url, "n")
	if up := refuses(t, a, "UNAVAILABLE", "o "+closes.url, "x hello"); up.NameOnly {
		t.Errorf("a library's error passes for that of one name: %v", up)
	}
	if up := refuses(t, a, "nothing came in time", "o "+hangs.url, "r 1"); !up.Timeout {
		t.Errorf("no timeout: %v", up)
	}
	for _, waits := range []string{"r 0", "x hello", "n"} {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		_, err := obey(ctx, a, "o "+hangs.url, waits)
		cancel()
		if up, ok := errors.AsType[*registry.UpstreamError](err); !ok || !up.Timeout {
			t.Errorf("%s: %v", waits, err)
		}
	}
	testkit.Until(t, "all are closed", func() bool { return hangs.open.Load() == 0 })
}
