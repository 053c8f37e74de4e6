package e2e_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strconv"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

func (m *mirrored) theOriginIsFixed(t *testing.T) {
	other := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("another server was asked for %s", r.RequestURI)
	}))
	defer other.Close()
	m.origin.Handle("/away", http.RedirectHandler(other.URL, http.StatusFound))
	own, host := m.nodes[0].mirrors[passing], other.Listener.Addr().String()
	for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodConnect} {
		for target, named := range map[string]string{other.URL + "/x": host, other.URL: own, "//" + host + "/x": own, "@" + host + "/x": own, host: host, "/x": host, "/away": own} {
			conn, err := net.Dial("tcp", own)
			if err != nil {
				t.Fatal(err)
			}
			fmt.Fprintf(conn, "%s %s HTTP/1.1\r\nHost: %s\r\nContent-Length: 0\r\nConnection: close\r\n\r\n", method, target, named)
			if res, err := http.ReadResponse(bufio.NewReader(conn), nil); err != nil || res.StatusCode == http.StatusOK {
				t.Errorf("%s %s: %+v, %v", method, target, res, err)
			}
			_ = conn.Close() // nothing is left to write
		}
	}
}

func (m *mirrored) failingURLsHarmNoOthers(t *testing.T) {
	m.page("/failing/").failing.Store(true)
	sound := m.page("/sound/")
	n := m.nodes[0]
	for i := range 60 {
		if got := m.read(n.url(passing, fmt.Sprint("/failing/", i))); got.status != http.StatusServiceUnavailable || got.body != "out of order\n" {
			t.Fatalf("want the origin's own error: %v", got)
		}
	}
	for i := range 6 {
		m.everywhere(t, fmt.Sprint("/sound/", i), sound.body(""))
	}
}

func (m *mirrored) halfABodyIsAnError(t *testing.T) {
	s := &stamper{manners: map[string]manner{}}
	m.origin.Handle("/torn/", s)
	n := m.nodes[0]
	for i, how := range []manner{{size: 3000}, {size: 3000, chunked: true}, {size: 3000, chunked: true, gzip: true}, {size: 4 * mirrorMaxBody}, {size: 4 * mirrorMaxBody, chunked: true}} {
		target := fmt.Sprint("/torn/", i)
		read := func(torn bool) delivery {
			how.torn = torn
			s.locked(func() { s.manners[target] = how })
			return m.read(n.url(passing, target))
		}
		if got := read(true); got.err == nil && got.status == http.StatusOK {
			t.Errorf("%+v: %d bytes count as the whole", how, len(got.body))
		}
		var whole delivery
		testkit.Eventually(t, "the whole body comes", func() error {
			if whole = read(false); whole.status != http.StatusOK || len(whole.body) != how.size/stampSize*stampSize {
				return fmt.Errorf("%+v: %v", how, whole)
			}
			return nil
		})
		if got := read(true); how.size < mirrorMaxBody && (got.err != nil || got.body != whole.body) {
			t.Errorf("%+v: %v, want the older copy", how, got)
		}
	}
}

// The origin sends the rest only once the client has the beginning.
func (m *mirrored) largeBodiesStream(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the node's memory is read from /proc")
	}
	const size, piece = 64 << 20, 256 << 10
	begun, block := make(chan struct{}), make([]byte, piece)
	m.origin.HandleFunc("/archive", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "max-age=3600")
		w.Header().Set("Content-Length", strconv.Itoa(size))
		for range size / piece {
			_, _ = w.Write(block) // the node may have left
			select {
			case <-begun:
			case <-r.Context().Done():
				return
			}
		}
	})
	n := m.nodes[0]
	before := n.rss()
	res, err := m.open(t.Context(), http.MethodGet, n.url(passing, "/archive"), http.Header{}, "")
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if _, err := io.CopyN(io.Discard, res.Body, piece/2); err != nil {
		t.Fatal(err)
	}
	close(begun)
	if rest, err := io.Copy(io.Discard, res.Body); err != nil || rest != size-piece/2 {
		t.Fatalf("%d more bytes, %v", rest, err)
	}
	if after := n.rss(); after-before > size/2 {
		t.Errorf("the node's memory grew from %d to %d MiB", before>>20, after>>20)
	}
}

func (m *mirrored) entriesSurviveACrash(t *testing.T) {
	pages := map[string]*page{
		"/kept/archive": m.page("/kept/archive", "Cache-Control", "max-age=3600"),
		"/kept/list":    m.page("/kept/list"),
		"/kept/checked": m.page("/kept/checked", "Cache-Control", "max-age=0, must-revalidate"),
	}
	readAll := func() {
		t.Helper()
		for target, p := range pages {
			m.everywhere(t, target, p.body(""))
			m.everywhere(t, target, p.body(""), "Cache-Control", "max-age=0")
		}
	}
	readAll()
	m.origin.down()
	readAll()
	for _, n := range m.nodes {
		n.awaitWritten(1)
	}
	m.crash()
	readAll()
	m.origin.up()
	m.awaitOrigin(t)
}
