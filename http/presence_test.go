package http_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/http"
	"github.com/edgecache/edgecache/internal/testkit"
)

// gone waits until only left connections and requests remain.
func gone(t *testing.T, what string, s *http.Server, left int64) {
	t.Helper()
	testkit.Eventually(t, what, func() error {
		if now := s.Stats(); now.Connections != left || now.Waiters != left {
			return fmt.Errorf("%d connections and %d waiters are left, want %d", now.Connections, now.Waiters, left)
		}
		return nil
	})
}

// requestsThatWait returns requests that are not answered as long as nothing
// changes.
func requestsThatWait(t *testing.T, s *http.Server) map[string]string {
	t.Helper()
	index := get(t, s.Addr(), "/v1/services/web").header["edgecache-index"]
	names := get(t, s.Addr(), "/v1/services").header["edgecache-index"]
	const end = " HTTP/1.1\r\nHost: x\r\n\r\n"
	return map[string]string{
		"lookup": "GET /v1/services/web?wait=10m&index=" + index + end,
		"list":   "GET /v1/services?wait=10m&index=" + names + end,
		"watch":  "GET /v1/watch?service=web" + end,
		"1.0":    "GET /v1/watch?service=web HTTP/1.0\r\n\r\n",
	}
}

func TestClientsThatVanishWhileTheyWaitGiveTheirPlaceBack(t *testing.T) {
	t.Parallel()
	e := newMemoryEngine()
	e.set("web", "a")
	s := serve(t, e, nil)
	requests := requestsThatWait(t, s)
	testkit.Until(t, "the first clients have left", func() bool { return s.Stats().Connections == 0 })
	silent := dial(t, s.Addr())
	silent.send(t, requests["lookup"])
	for name, raw := range requests {
		for _, further := range []string{"", strings.Repeat("GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n", 100)} {
			closed, reset := dial(t, s.Addr()), dial(t, s.Addr())
			closed.send(t, raw+further)
			reset.send(t, raw+further)
			testkit.Until(t, name+" waits", func() bool { return s.Stats().Waiters == 3 })
			closed.Close()
			if err := reset.Conn.(*net.TCPConn).SetLinger(0); err != nil {
				t.Fatal(err)
			}
			reset.Close()
			gone(t, name, s, 1)
		}
	}
	_ = silent.SetDeadline(time.Now().Add(testkit.Patience)) // a busy machine took long for the others
	e.set("web", "b")
	if r, err := silent.read(); err != nil || r.status != 200 || !strings.Contains(r.body, `"zone":"b"`) {
		t.Errorf("the client that stayed: %d %s %v, want the change", r.status, r.body, err)
	}
}

func TestClientsThatVanishBehindTLSGiveTheirPlaceBack(t *testing.T) {
	t.Parallel()
	ca, files := testkit.NewAuthority(t, "ca"), tlsFiles(t)
	writeIssued(t, ca, files, "node")
	e := newMemoryEngine()
	e.set("web", "a")
	s := serve(t, e, func(o *http.Options, _ *http.Deps) { o.TLS = files })
	for _, target := range []string{"/v1/watch?service=web", "/v1/services/web?wait=10m&index="} {
		if strings.HasSuffix(target, "=") {
			target += strconv.FormatUint(e.records["web"].Index, 10)
		}
		c, err := tls.Dial("tcp", s.Addr(), &tls.Config{RootCAs: ca.Pool(), ServerName: "localhost"})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(c, "GET "+target+" HTTP/1.1\r\nHost: x\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		testkit.Until(t, "it waits", func() bool { return s.Stats().Waiters == 1 })
		c.Close()
		gone(t, target, s, 0)
	}
}

// A request may also wait for a registry when its client vanishes.
func TestClientsThatVanishDuringALookupAreNotWaitedFor(t *testing.T) {
	t.Parallel()
	e := newMemoryEngine()
	e.set("web", "a")
	s := serve(t, e, func(o *http.Options, _ *http.Deps) { o.Timeout = 10 * time.Minute })
	defer e.holdLookups()()
	for name, raw := range map[string]string{
		"lookup": "GET /v1/services/web?wait=10m&index=1 HTTP/1.1\r\nHost: x\r\n\r\n",
		"batch": "POST /v1/lookup HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 29\r\n\r\n" +
			`{"services":[{"name":"web"}]}`,
	} {
		before := lookups(e)
		w := dial(t, s.Addr())
		w.send(t, raw)
		testkit.Until(t, name+" is in flight", func() bool { return lookups(e) > before })
		w.Close()
		gone(t, name, s, 0)
	}
}

// The answer to an earlier request of the same client cannot be sent then.
func TestWatchesOfClientsThatVanishedBeforeTheyBeganEnd(t *testing.T) {
	t.Parallel()
	e := newMemoryEngine()
	e.set("web", "a")
	s := serve(t, e, nil)
	for _, protocol := range []string{"HTTP/1.1", "HTTP/1.0"} {
		before, release := lookups(e), e.holdLookups()
		w := dial(t, s.Addr())
		w.send(t, "GET /v1/services/web HTTP/1.1\r\nHost: x\r\n\r\nGET /v1/watch?service=web "+protocol+"\r\nHost: x\r\n\r\n")
		testkit.Until(t, "the lookup is in flight", func() bool { return lookups(e) > before })
		if err := w.Conn.(*net.TCPConn).SetLinger(0); err != nil {
			t.Fatal(err)
		}
		w.Close()
		release()
		gone(t, protocol, s, 0)
	}
}

func lookups(e *memoryEngine) int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.lookups
}
