package server_test

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

const largeSize = 3<<20 + 17

func noise(seed byte, size int) string {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(b)
	return string(b)
}

func withDisk(c *config) { c.disk = 256 << 20 }

// A depot is an origin with one body, of which it may hold back or lose the end.
type depot struct {
	body    atomic.Pointer[string]
	headers []string
	chunked bool
	held    int           // bytes at the end that wait for rest; 0: none
	rest    chan struct{} // closed to send them
	cuts    atomic.Bool
}

func newDepot(body string, held int, headers ...string) *depot {
	d := &depot{headers: headers, held: held, rest: make(chan struct{})}
	d.body.Store(&body)
	return d
}

func (d *depot) serve(w http.ResponseWriter, r *http.Request) {
	body := *d.body.Load()
	tag := fmt.Sprintf(`"%x"`, body[:4])
	answers("", append([]string{"Etag: " + tag}, d.headers...)...)(headersOnly{w}, r)
	if r.Header.Get("Range") != "" || r.Header.Get("If-None-Match") == tag {
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(body))
		return
	}
	if !d.chunked {
		w.Header().Set("Content-Length", fmt.Sprint(len(body)))
	}
	_, _ = io.WriteString(w, body[:len(body)-d.held])
	w.(http.Flusher).Flush()
	if d.held > 0 {
		select {
		case <-d.rest:
		case <-r.Context().Done():
		}
	}
	if d.cuts.Load() {
		panic(http.ErrAbortHandler)
	}
	_, _ = io.WriteString(w, body[len(body)-d.held:])
}

type headersOnly struct{ http.ResponseWriter }

func (headersOnly) Write(b []byte) (int, error) { return len(b), nil }

// beginning sends a request, and returns its response after the first byte of the body has come.
func (n *node) beginning(request string) (rest func() (string, error)) {
	n.t.Helper()
	resp, first := n.dial().send(head(request)).begin("GET"), make([]byte, 1)
	if _, err := io.ReadFull(resp.Body, first); err != nil {
		n.t.Fatal(err)
	}
	var body bytes.Buffer
	done := make(chan error, 1)
	go func() {
		_, err := body.ReadFrom(resp.Body)
		done <- err
	}()
	return func() (string, error) {
		err := <-done
		return string(first) + body.String(), err
	}
}

func (n *node) files() []string {
	return must(filepath.Glob(filepath.Join(n.cache.Bodies().Dir, "*")))
}

func (n *node) expectBody(want, request string, headers ...string) reply {
	n.t.Helper()
	r := n.ask(request, headers...)
	if r.body != want || r.err != nil {
		n.t.Errorf("%s %q: status %d, %s, %d bytes, %v; want %d other bytes", request, headers, r.StatusCode, r.how(), len(r.body), r.err, len(want))
	}
	return r
}

func TestReadersJoinABodyThatIsStoredWhileItStreams(t *testing.T) {
	for _, size := range []int{2000, largeSize} {
		for _, chunked := range []bool{false, true} {
			t.Run(fmt.Sprint(size, chunked), func(t *testing.T) {
				t.Parallel()
				body := noise(1, size)
				d := newDepot(body, 1000, forAnHour)
				d.chunked = chunked
				n := start(t, d.serve, withDisk)
				readers := []func() (string, error){n.beginning("GET /a"), n.beginning("GET /a")}
				if !chunked {
					testkit.Until(t, "the download is near", func() bool { return size < bodies.Short || n.cache.Bodies().Stats().Bytes >= int64(size-1000) })
					n.expectBody(body[size-1500:size-1200], "GET /a", fmt.Sprintf("Range: bytes=%d-%d", size-1500, size-1201))
				}
				close(d.rest)
				for _, rest := range readers {
					if got, err := rest(); got != body || err != nil {
						t.Errorf("%d bytes, %v", len(got), err)
					}
				}
				if r := n.expectBody(body, "GET /a"); !r.hit() || r.ContentLength != int64(size) {
					t.Errorf("afterwards: %s, length %d", r.how(), r.ContentLength)
				}
				n.expectBody(body[size-10:], "GET /a", "Range: bytes=-10")
				n.expect(416, "GET /a", fmt.Sprintf("Range: bytes=%d-", size))
				if r := n.expect(200, "HEAD /a"); r.ContentLength != int64(size) {
					t.Errorf("HEAD says %d bytes", r.ContentLength)
				}
				if calls, files := len(n.calls()), len(n.files()); calls != 1 || files != size/largeSize {
					t.Errorf("%d requests at the origin, and %d files", calls, files)
				}
			})
		}
	}
}

func TestWithoutATTLEachReaderAsksButTheBodyComesOnce(t *testing.T) {
	t.Parallel()
	body := noise(1, largeSize)
	d := newDepot(body, 1000)
	n := start(t, d.serve, withDisk)
	readers := []func() (string, error){n.beginning("GET /a"), n.beginning("GET /a")}
	close(d.rest)
	for _, rest := range readers {
		if got, err := rest(); got != body || err != nil {
			t.Errorf("%d bytes, %v", len(got), err)
		}
	}
	n.expectBody(body, "GET /a")
	calls := n.calls()
	if len(calls) != 3 || calls[1].Header.Get("If-None-Match") == "" || calls[2].Header.Get("If-None-Match") == "" {
		t.Errorf("%d requests, of which all but the first must have a condition", len(calls))
	}
}

func TestARangeFarAheadOfADownloadPasses(t *testing.T) {
	t.Parallel()
	body := noise(1, 2*largeSize)
	d := newDepot(body, len(body)-1000, forAnHour)
	n := start(t, d.serve, withDisk)
	rest := n.beginning("GET /a")
	if r := n.expectBody(body[len(body)-10:], "GET /a", "Range: bytes=-10"); !strings.Contains(r.how(), "bypass") {
		t.Error(r.how())
	}
	close(d.rest)
	if got, err := rest(); got != body || err != nil {
		t.Errorf("%d bytes, %v", len(got), err)
	}
}

func TestADownloadThatBreaksOffIsNoBodyAndCostsNoCopy(t *testing.T) {
	for _, chunked := range []bool{false, true} {
		t.Run(fmt.Sprint(chunked), func(t *testing.T) {
			t.Parallel()
			old, next := noise(1, largeSize), noise(2, largeSize)
			first, second := newDepot(old, 0), newDepot(next, 1)
			second.chunked = chunked
			second.cuts.Store(true)
			var origin atomic.Pointer[depot]
			origin.Store(first)
			n := start(t, func(w http.ResponseWriter, r *http.Request) { origin.Load().serve(w, r) }, withDisk)
			n.expectBody(old, "GET /a")
			origin.Store(second)
			rest := n.beginning("GET /a")
			close(second.rest)
			if got, err := rest(); err == nil {
				t.Errorf("%d bytes were passed off as whole", len(got))
			}
			n.origin.Close()
			n.expectBody(old, "GET /a")
			testkit.Until(t, "one file", func() bool { return len(n.files()) == 1 })
		})
	}
}

func TestARangeOfAChangedBodyIsNotJoinedToTheOld(t *testing.T) {
	t.Parallel()
	old, next := noise(1, largeSize), noise(2, largeSize)
	d := newDepot(old, 0)
	n := start(t, d.serve, withDisk)
	tag := n.expectBody(old, "GET /a").Header.Get("Etag")
	d.body.Store(&next)
	if r := n.expectBody(next, "GET /a", "Range: bytes=3000000-", "If-Range: "+tag); r.StatusCode != 200 {
		t.Error(r.Status)
	}
	testkit.Until(t, "the old file is deleted", func() bool { return len(n.files()) == 1 })
}

func TestAPurgeDuringADownloadLeavesNothing(t *testing.T) {
	t.Parallel()
	old, next := noise(1, largeSize), noise(2, 100)
	d := newDepot(old, 10, forAnHour)
	n := start(t, d.serve, withDisk)
	rest := n.beginning("GET /a")
	if err := n.cache.Invalidate(t.Context(), &registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{{All: true}}}); err != nil {
		t.Fatal(err)
	}
	d.body.Store(&next)
	later := n.beginning("GET /a")
	close(d.rest)
	if got, err := rest(); got != old || err != nil {
		t.Errorf("the earlier client got %d bytes, %v", len(got), err)
	}
	if got, err := later(); got != next || err != nil {
		t.Errorf("the later client got %d bytes, %v", len(got), err)
	}
	n.expectBody(next, "GET /a")
	testkit.Until(t, "no file", func() bool { return len(n.files()) == 0 })
}

func TestAFileThatIsCutDamagedOrDeletedIsFetchedAgain(t *testing.T) {
	t.Parallel()
	body := noise(1, largeSize)
	n := start(t, newDepot(body, 0, forAnHour).serve, withDisk)
	n.expectBody(body, "GET /a")
	for _, harm := range []func(path string) error{
		os.Remove,
		func(path string) error { return os.Truncate(path, largeSize-1) },
		func(path string) error {
			data := must(os.ReadFile(path))
			data[largeSize-1]++
			if err := os.WriteFile(path, data, 0o600); err != nil {
				return err
			}
			return os.Chtimes(path, time.Time{}, time.Unix(1, 0)) // the file system's clock may be too coarse to show the change
		},
	} {
		if err := harm(n.files()[0]); err != nil {
			t.Fatal(err)
		}
		calls := len(n.calls())
		n.expectBody(body, "GET /a")
		if r := n.expectBody(body, "GET /a"); !r.hit() || len(n.calls()) != calls+1 || len(n.files()) != 1 {
			t.Errorf("%s, %d further requests, %d files", r.how(), len(n.calls())-calls, len(n.files()))
		}
	}
}

func TestAnEntryWhoseFileWasEvictedIsNotListed(t *testing.T) {
	t.Parallel()
	body := noise(1, 2*largeSize+1<<20)
	n := start(t, newDepot(body, 0, forAnHour).serve, func(c *config) { c.disk = 16 << 20 })
	for _, request := range []string{"GET /a", "GET /b"} {
		c := n.dial()
		c.send(head(request)).reply("GET")
		c.send(head("TRACE /")).reply("TRACE") // by then the file is closed
	}
	if rows, _ := n.cache.Entries(registry.EntriesQuery{Limit: 9}); len(rows) != 1 || rows[0].Name != "b#" {
		t.Errorf("%+v", rows)
	}
}

func TestABodyWithoutRoomStreamsThrough(t *testing.T) {
	body := noise(1, 5*largeSize)
	for name, change := range map[string]func(*config){
		"no disk":   func(*config) {},
		"max_body":  func(c *config) { c.disk, c.mirror.MaxBody = 256<<20, largeSize },
		"max_bytes": func(c *config) { c.disk = 16 << 20 },
	} {
		for _, chunked := range []bool{false, true} {
			t.Run(fmt.Sprint(name, chunked), func(t *testing.T) {
				t.Parallel()
				d := newDepot(body, 0, forAnHour)
				d.chunked = chunked
				n := start(t, d.serve, change)
				began := time.Now()
				n.expectBody(body, "GET /a")
				r := n.expectBody(body, "GET /a")
				markerEnded := time.Since(began) >= mirror.HitForPass("", "").Wishes.TTL // on a busy machine
				if passed := strings.Contains(r.how(), "detail=size"); !passed && !markerEnded || len(n.calls()) != 2 {
					t.Errorf("%s after %d requests", r.how(), len(n.calls()))
				}
				testkit.Until(t, "no file", func() bool { return n.cache.Bodies().Stats() == bodies.Stats{} })
			})
		}
	}
}

func TestASlowClientHoldsUpNoOtherWhenABodyOutgrowsItsLimit(t *testing.T) {
	t.Parallel()
	body := noise(1, 10*largeSize)
	d := newDepot(body, 9*largeSize, forAnHour)
	d.chunked = true
	n := start(t, d.serve, withDisk, func(c *config) { c.mirror.MaxBody = 2 * largeSize })
	slow := n.dial().send(head("GET /a")).begin("GET")
	rest := n.beginning("GET /a")
	close(d.rest)
	if got, err := rest(); got != body || err != nil {
		t.Errorf("the quick client has %d bytes, %v", len(got), err)
	}
	if got, err := io.ReadAll(slow.Body); string(got) != body || err != nil {
		t.Errorf("the slow client has %d bytes, %v", len(got), err)
	}
}

func TestABodyWithoutEndEndsWithItsClient(t *testing.T) {
	t.Parallel()
	left := make(chan struct{})
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		answers("line\n")(w, r)
		w.(http.Flusher).Flush()
		for r.Context().Err() == nil {
			time.Sleep(time.Millisecond)
			_, _ = io.WriteString(w, "line\n")
			w.(http.Flusher).Flush()
		}
		close(left)
	}, withDisk)
	c := n.dial().send(head("GET /a"))
	if _, err := io.ReadFull(c.begin("GET").Body, make([]byte, 10)); err != nil {
		t.Error(err)
	}
	c.Close()
	<-left
}

func TestAFarRangeWithAnotherAcceptIsAHit(t *testing.T) {
	n := start(t, answers(strings.Repeat("x", 2*bodies.Short), forAnHour), func(c *config) {
		c.mirror.Forward, c.mirror.MaxBody = []string{"*"}, 4*bodies.Short
	})
	n.expect(200, "GET /file", "Accept: */*,application/metalink+xml")
	if r := n.expect(206, "GET /file", "Accept: */*", fmt.Sprintf("Range: bytes=%d-", 2*bodies.Short-1)); !r.hit() || len(n.calls()) != 1 {
		t.Errorf("%s after %d calls", r, len(n.calls()))
	}
}

// startFull returns a node whose disk is nearly full of files, and a function that reports whether it still has them all.
// Other paths get so many bytes in chunks, and these headers.
func startFull(t *testing.T, chunked string, headers ...string) (n *node, hasFiles func() bool) {
	file := noise(1, largeSize)
	n = start(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/file" {
			answers(file, forAnHour, fmt.Sprint("Content-Length: ", largeSize))(w, r)
		} else {
			answers(chunked, headers...)(w, r)
		}
	}, func(c *config) { c.disk = 32 << 20 })
	files := int(n.cache.Bodies().Room() / (largeSize + 1<<17))
	for i := range files {
		n.expectBody(file, fmt.Sprint("GET /file?", i))
	}
	return n, func() bool { return n.cache.Bodies().Stats().Evicted == 0 }
}

func TestABodyThatMayBeEndlessEvictsNothing(t *testing.T) {
	t.Parallel()
	frames := noise(2, 12<<20)
	for _, lifetime := range []string{"Cache-Control: no-cache", forAnHour} {
		n, hasFiles := startFull(t, frames, lifetime)
		for i := range 2 {
			n.expectBody(frames, fmt.Sprint("GET /camera?", i))
		}
		if !hasFiles() {
			t.Errorf("%s: %+v", lifetime, n.cache.Bodies().Stats())
		}
	}
}

func TestAFullDiskTakesABodyWithoutLengthThatIsKnownToEnd(t *testing.T) {
	t.Parallel()
	archive := noise(2, 4<<20)
	for _, sign := range []string{`Etag: "1"`, "Content-Disposition: attachment"} {
		n, _ := startFull(t, archive, forAnHour, sign)
		n.expectBody(archive, "GET /a")
		if r := n.expectBody(archive, "GET /a"); !r.hit() {
			t.Errorf("%s: %s", sign, r.how())
		}
	}
	n, _ := startFull(t, archive, forAnHour)
	n.expectBody(archive, "GET /a")
	n.expectBody(archive, "GET /a", "Cache-Control: no-cache") // otherwise it passes while its marker lasts
	if r := n.expectBody(archive, "GET /a"); !r.hit() {
		t.Errorf("after it has ended once: %s", r.how())
	}
}

func TestAStreamOfRecordsWithACopyDoesNotWaitForItsSecondRecord(t *testing.T) {
	for name, row := range map[string]struct{ mediaType, copied, first string }{
		"lines of JSON":       {"application/x-ndjson", "{}\n", "{}\n"},
		"JSON":                {"application/json", "{}\n", `{"type": "ADDED"}` + "\n"},
		"JSON without events": {"application/json", "{}\n{}\n", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var pauses atomic.Bool
			n := start(t, func(w http.ResponseWriter, r *http.Request) {
				sent := row.copied
				if pauses.Load() {
					sent = row.first
				}
				answers(sent, "Content-Type: "+row.mediaType)(w, r)
				w.(http.Flusher).Flush()
				if pauses.Load() {
					<-r.Context().Done()
				}
			}, func(c *config) { c.mirror.Timeout = time.Hour })
			n.expectBody(row.copied, "GET /events")
			pauses.Store(true)
			c := n.dial().send(head("GET /events"))
			defer c.Close()
			resp, got := c.begin("GET"), make([]byte, len(row.first))
			if _, err := io.ReadFull(resp.Body, got); err != nil || string(got) != row.first || resp.ContentLength >= 0 {
				t.Errorf("%v, %q, %v", resp.Header, got, err)
			}
		})
	}
}

func TestADocumentOfJSONThatHangsInItsMiddleGetsItsCopy(t *testing.T) {
	t.Parallel()
	const whole = `{"items": [{}, {}]}`
	var hangs atomic.Bool
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		answers(whole[:13], "Content-Type: application/json")(w, r)
		w.(http.Flusher).Flush()
		if hangs.Load() {
			<-r.Context().Done()
		}
		_, _ = io.WriteString(w, whole[13:])
	}, func(c *config) { c.mirror.Timeout = 2 * time.Second })
	n.expectBody(whole, "GET /items")
	hangs.Store(true)
	n.expectBody(whole, "GET /items")
}
