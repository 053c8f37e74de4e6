package server_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

func echo(w http.ResponseWriter, r *http.Request) {
	if body, err := io.ReadAll(r.Body); err == nil {
		answers(r.Method+" "+r.RequestURI+" "+string(body))(w, r)
	}
}

func TestAmbiguousRequestsAreRefusedAndEndTheConnection(t *testing.T) {
	n := start(t, echo)
	for name, text := range map[string]string{
		"length and chunks":     head("POST /a", "Content-Length: 5", "Transfer-Encoding: chunked") + "0\r\n\r\n",
		"chunks and length":     head("POST /a", "Transfer-Encoding: chunked", "Content-Length: 5") + "0\r\n\r\n",
		"two lengths":           head("POST /a", "Content-Length: 0", "content-length: 5"),
		"a list of lengths":     head("POST /a", "Content-Length: 0, 0"),
		"a length with a sign":  head("POST /a", "Content-Length: +0"),
		"an empty length":       head("POST /a", "Content-Length:"),
		"another coding":        head("POST /a", "Transfer-Encoding: identity"),
		"two codings":           head("POST /a", "Transfer-Encoding: gzip, chunked") + "0\r\n\r\n",
		"chunks in HTTP/1.0":    "POST /a HTTP/1.0\r\nConnection: keep-alive\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
		"a space before :":      head("POST /a", "Content-Length : 0"),
		"a space in a name":     head("POST /a", "Content Length: 0"),
		"a folded line":         head("POST /a", "A: b", " Content-Length: 5"),
		"LF in the head":        head("POST /a", "A: b\nContent-Length: 0"),
		"LF after the target":   "GET /a HTTP/1.1\nHost: localhost\r\n\r\n",
		"CR in the head":        head("POST /a", "A: b\rContent-Length: 0"),
		"a body on GET":         head("GET /a", "Content-Length: 1") + "a",
		"chunks on HEAD":        head("HEAD /a", "Transfer-Encoding: chunked") + "0\r\n\r\n",
		"two hosts":             head("GET /a", "Host: localhost"),
		"no host":               "GET /a HTTP/1.1\r\n\r\n",
		"two authorizations":    head("GET /a", "Authorization: a", "Authorization: b"),
		"another version":       "GET /a HTTP/2.0\r\nHost: localhost\r\n\r\n",
		"only empty lines":      "\r\n\r\n",
		"a body that is unread": head("POST /a/..", "Content-Length: 36"),
	} {
		c := n.dial().send(text + head("GET /b"))
		if r := c.reply(strings.Fields(text + " GET")[0]); r.StatusCode != 400 || !r.Close || !c.ended() {
			t.Errorf("%s: %s", name, r)
		}
	}
	if calls := n.calls(); len(calls) > 0 {
		t.Errorf("the origin got %v", calls[0])
	}
}

func TestRequestsFollowEachOtherOnAConnection(t *testing.T) {
	c := start(t, echo).dial().send(head("POST /1", "Content-Length: 2") + "ab" + "\r\n" + head("HEAD /2") +
		head("PUT /3", "transfer-encoding: Chunked") + "1;x=y\r\nc\r\n1\r\nd\r\n0\r\n\r\n" +
		"GET /4 HTTP/1.0\r\nHost: localhost\r\nConnection: Keep-Alive\r\n\r\n" + head("GET /5", "Connection: a, Close"))
	for i, want := range []string{"POST /1 ab", "", "PUT /3 cd", "GET /4 ", "GET /5 "} {
		if r := c.reply(strings.Fields(want + " HEAD")[0]); r.body != want || r.Close != (i == 4) {
			t.Errorf("%s, want %q", r, want)
		}
	}
	if !c.ended() {
		t.Error("the connection stays open")
	}
}

func TestHeadsAreBoundedInSizeAndTime(t *testing.T) {
	if r := start(t, echo).expect(431, "GET /a", "A: "+strings.Repeat("b", 41<<10)); !strings.Contains(r.body, "http.limits.mirror_header") {
		t.Error(r)
	}
	slow := start(t, echo, func(c *config) { c.http.Limits.Read = 10 * time.Millisecond }).dial().send("GET /a HTTP/1.1\r\n")
	if r := slow.reply("GET"); r.StatusCode != 408 || !slow.ended() {
		t.Errorf("half a head: %s", r)
	}
	if !start(t, echo, func(c *config) { c.http.Limits.Idle = 10 * time.Millisecond }).dial().ended() {
		t.Error("a silent client keeps its connection")
	}
}
