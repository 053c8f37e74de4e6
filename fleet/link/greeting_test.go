package link_test

import (
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/testkit"
)

const upgradeFirst = "upgrade to 0.9 first"

// Release 0.3 says no minor version, 0.8 says 6, and 0.9 says 7.
var isRefusedWith = map[string]bool{``: true, `,"minor":6`: true, `,"minor":7`: false}

// A logText is a log that a test may read meanwhile.
type logText struct {
	mu   sync.Mutex // protects the field below
	text string
}

func (l *logText) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text += string(b)
	return len(b), nil
}

func (l *logText) has(text string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Contains(l.text, text)
}

// exchange sends a greeting, and returns that of the other end.
func exchange(conn net.Conn, greeting string) (string, error) {
	if _, err := conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(greeting))), greeting...)); err != nil {
		return "", err
	}
	var size uint32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return "", err
	}
	text, err := io.ReadAll(io.LimitReader(conn, int64(size)))
	return string(text), err
}

func TestAParentRefusesALeafBeforeRelease09(t *testing.T) {
	t.Parallel()
	for minor, isRefused := range isRefusedWith {
		var log logText
		p := openParent(t, "core", func(_ *parent, o *link.ParentSetup) { o.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
		conn, err := tls.Dial("tcp", p.Addr(), &tls.Config{NextProtos: []string{link.Protocol}, InsecureSkipVerify: true})
		if err != nil {
			t.Fatal(err)
		}
		welcome, err := exchange(conn, `{"name":"shop"`+minor+`}`)
		if conn.Close(); err != nil || strings.Contains(welcome, `"refused"`) != isRefused {
			t.Errorf("%q gets %s, %v", minor, welcome, err)
		}
		says := []bool{strings.Contains(welcome, upgradeFirst), log.has(upgradeFirst), strings.Contains(p.Status().Reason, upgradeFirst)}
		if fmt.Sprint(says) != fmt.Sprint([]bool{isRefused, isRefused, isRefused}) {
			t.Errorf("%q: the welcome, the log and the status ask for an upgrade: %v", minor, says)
		}
	}
}

// welcoming returns the address of a parent that only greets, and whether a leaf has taken its offer.
func welcoming(t *testing.T, welcome string) (string, *atomic.Bool) {
	files := testkit.NewAuthority(t, "ours").Issue(t, "core")
	cert, err := tls.LoadX509KeyPair(files.CertFile, files.KeyFile)
	if err != nil {
		t.Fatal(err)
	}
	port, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{NextProtos: []string{link.Protocol}, Certificates: []tls.Certificate{cert}})
	if err != nil {
		t.Fatal(err)
	}
	taken := new(atomic.Bool)
	var serving sync.WaitGroup
	serving.Go(func() {
		for conn, err := port.Accept(); err == nil; conn, err = port.Accept() {
			_, _ = exchange(conn, welcome) // the leaf tries again
			if n, _ := conn.Read(make([]byte, 1)); n > 0 {
				taken.Store(true)
			}
			conn.Close()
		}
	})
	t.Cleanup(func() { port.Close(); serving.Wait() })
	return port.Addr().String(), taken
}

func TestALeafRefusesAParentBeforeRelease09(t *testing.T) {
	t.Parallel()
	for minor, isRefused := range isRefusedWith {
		address, taken := welcoming(t, `{"name":"core","place":{"cluster":["0"],"chain":[{"id":"1","name":"core"}],"good":true}`+minor+`}`)
		var log logText
		l := openLeaf(t, "shop", dialing(address), func(o *link.LeafSetup) { o.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
		if isRefused {
			l.awaitProblem(t, upgradeFirst)
			testkit.Until(t, "the line in the log", func() bool { return log.has(upgradeFirst) })
		} else {
			testkit.Until(t, "the leaf takes the offer", taken.Load)
		}
		if l.Close(); taken.Load() == isRefused {
			t.Errorf("%q: the leaf has taken the offer: %t", minor, taken.Load())
		}
	}
}
