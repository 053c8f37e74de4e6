package server_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func TestTheOriginNeverTakesABadUploadForWhole(t *testing.T) {
	var whole atomic.Int32
	origin := func(w http.ResponseWriter, r *http.Request) {
		if _, err := io.ReadAll(r.Body); err == nil {
			whole.Add(1)
		}
	}
	n := start(t, origin, func(c *config) { c.mirror.MaxUpload = 4 })
	chunked := head("PUT /a", "Transfer-Encoding: chunked")
	for text, status := range map[string]int{
		head("PUT /a", "Content-Length: 5", "Expect: 100-continue"): 413, chunked + "3\r\nabc\r\n2\r\nde\r\n0\r\n\r\n": 413,
		head("PUT /a", "Content-Length: 4") + "abc": 400, chunked + "1\r\na\r\n": 400, chunked + "1\r\na\r\n0\r\n": 400,
		chunked + "1\na\r\n0\r\n\r\n": 400, chunked + "1\r\nab\r\n0\r\n\r\n": 400, chunked + "0\r\nA: b\r\n\r\n": 400,
	} {
		c := n.dial().send(text)
		_ = c.Conn.(*net.TCPConn).CloseWrite()
		if r := c.reply("PUT"); r.StatusCode != status || !r.Close {
			t.Errorf("%q: %s, want %d", text, r, status)
		}
	}
	slow := start(t, origin, func(c *config) { c.http.Limits.Read = 20 * time.Millisecond })
	if r := slow.dial().send(head("PUT /a", "Content-Length: 4") + "abc").reply("PUT"); r.StatusCode != 408 || !strings.Contains(r.body, "http.limits.read") {
		t.Errorf("a client that stops: %s", r)
	}
	c := n.dial().send(head("PUT /a", "Content-Length: 4", "Expect: 100-continue"))
	if first, second := c.reply("PUT"), c.send("abcd").reply("PUT"); first.StatusCode != 100 || second.StatusCode != 200 || whole.Load() != 1 {
		t.Errorf("%s, %s; the origin took %d uploads for whole", first, second, whole.Load())
	}
}

func TestTheRestOfABodyIsNoRequestAfterAnEarlyAnswer(t *testing.T) {
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Connection", "close")
		w.WriteHeader(http.StatusForbidden)
	})
	c := n.dial().send(head("PUT /a", "Content-Length: 1000000") + strings.Repeat("a", 8000))
	r := c.reply("PUT")
	_, _ = io.WriteString(c, head("GET /hidden"))
	if r.StatusCode != 403 || !r.Close || !c.ended() || len(n.calls()) != 1 {
		t.Errorf("%s, and %d calls", r, len(n.calls()))
	}
}

func TestAVisitorMayPauseAnUploadForTheTimeoutOfAWebsite(t *testing.T) {
	n := start(t, func(_ http.ResponseWriter, r *http.Request) { _, _ = io.ReadAll(r.Body) }, website, func(c *config) {
		c.http.Limits.Read, c.mirror.Timeout = 20*time.Millisecond, time.Hour
	})
	c := n.dial().send(head("PUT /a", "Content-Length: 4") + "abc")
	<-time.After(100 * time.Millisecond)
	if r := c.send("d").reply("PUT"); r.StatusCode != http.StatusOK {
		t.Error(r)
	}
}

func TestAClientThatReadsOnlyAfterItsUploadGetsTheRefusal(t *testing.T) {
	t.Parallel()
	const piece, pieces = 64 << 10, 30
	n := start(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Connection", "close")
		w.WriteHeader(http.StatusRequestEntityTooLarge)
	})
	c := n.dial().send(head("PUT /a", fmt.Sprint("Content-Length: ", piece*pieces)))
	for range pieces {
		c.send(strings.Repeat("a", piece))
		<-time.After(40 * time.Millisecond)
	}
	if r := c.reply("PUT"); r.StatusCode != http.StatusRequestEntityTooLarge {
		t.Error(r)
	}
}
