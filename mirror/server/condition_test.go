package server_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestConditionsAndRangesAreAnsweredFromTheWholeRecord(t *testing.T) {
	const modified, earlier, all = "Mon, 01 Jan 2024 00:00:00 GMT", "Sun, 31 Dec 2023 00:00:00 GMT", "0123456789"
	n := start(t, answers(all, forAnHour, `ETag: "a,b"`, "Last-Modified: "+modified))
	for _, row := range []struct {
		headers    string
		status     int
		body, span string
	}{
		{"Range: bytes=2-4", 206, "234", "bytes 2-4/10"}, {"Range: bytes=7-", 206, "789", "bytes 7-9/10"},
		{"Range: bytes=-2", 206, "89", "bytes 8-9/10"}, {"Range: bytes=-20", 206, all, "bytes 0-9/10"},
		{"Range: bytes=9-99999999999999999999", 206, "9", "bytes 9-9/10"},
		{"Range: bytes=10-", 416, "", "bytes */10"}, {"Range: bytes=10-11", 416, "", "bytes */10"}, {"Range: bytes=-0", 416, "", "bytes */10"},
		{"Range: bytes=0-1,10-", 206, "01", "bytes 0-1/10"}, {"Range: bytes=10-,20-", 416, "", "bytes */10"}, {"Range: bytes=4-2", 200, all, ""},
		{`Range: bytes=0-0|If-Range: "a,b"`, 206, "0", "bytes 0-0/10"}, {"Range: bytes=0-0|If-Range: " + modified, 206, "0", "bytes 0-0/10"},
		{`Range: bytes=0-0|If-Range: W/"a,b"`, 200, all, ""}, {`Range: bytes=0-0|If-Range: "c"`, 200, all, ""},
		{"Range: bytes=0-0|If-Range: " + earlier, 200, all, ""},
		{`If-None-Match: "c", W/"a,b"`, 304, "", ""}, {"If-None-Match: *|Range: bytes=0-0", 304, "", ""},
		{`If-None-Match: "a"|If-Modified-Since: ` + modified, 200, all, ""},
		{"If-Modified-Since: " + modified, 304, "", ""}, {"If-Modified-Since: " + earlier, 200, all, ""}, {"If-Modified-Since: now", 200, all, ""},
	} {
		r := n.expect(row.status, "GET /a", strings.Split(row.headers, "|")...)
		if r.body != row.body || r.Header.Get("Content-Range") != row.span || row.status != 416 && r.Header.Get("Etag") != `"a,b"` {
			t.Errorf("%s: %s", row.headers, r)
		}
	}
	if calls := n.calls(); len(calls) != 1 || calls[0].Header["Range"] != nil {
		t.Errorf("the origin got %v", calls)
	}
}

func TestARangeOfAResponseThatIsNotStoredCostsOneRequest(t *testing.T) {
	const all = "0123456789"
	n := start(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Etag", `"1"`)
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(all))
	}, func(c *config) { c.mirror.MaxBody = 5 })
	for i, row := range []struct {
		path, headers string
		status        int
		body, span    string
		atOrigin      bool // the origin cuts the range, so that the node need not read up to it
	}{
		{"/", "Range: bytes=2-4", 206, "234", "bytes 2-4/10", false},
		{"/", `Range: bytes=5-|If-Range: "1"`, 206, "56789", "bytes 5-9/10", false},
		{"/", `Range: bytes=5-|If-Range: "0"`, 200, all, "", false},
		{"/", `Range: bytes=5-|If-None-Match: "1"`, 304, "", "", false},
		{"/", "Range: bytes=6-7", 206, "67", "bytes 6-7/10", true},
		{"/", "Range: bytes=-2", 206, "89", "bytes 8-9/10", true},
	} {
		r := n.expect(row.status, fmt.Sprint("GET ", row.path, "?", i), strings.Split(row.headers, "|")...)
		calls, atOrigin := len(n.calls()), n.lastCall().Header["Range"] != nil
		if r.body != row.body || r.Header.Get("Content-Range") != row.span || calls != i+1 || atOrigin != row.atOrigin {
			t.Fatalf("%s: %s after %d requests at the origin, want %d; the last had Range: %t", row.headers, r, calls, i+1, atOrigin)
		}
	}
}

func TestARangeBeyondAPrivateResponseIsNotSatisfiable(t *testing.T) {
	n := start(t, answers("hello", "Cache-Control: private"))
	if r := n.expect(416, "GET /a", "Range: bytes=5-"); r.Header.Get("Content-Range") != "bytes */5" || len(n.calls()) != 1 {
		t.Errorf("%s after %d requests at the origin", r, len(n.calls()))
	}
}

func TestARangeHasNoChecksumOfTheWholeBody(t *testing.T) {
	const name = "X-Amz-Checksum-Crc32"
	for _, lifetime := range []string{forAnHour, "Cache-Control: private"} {
		n := start(t, answers("hello", lifetime, name+": NhCmhg=="))
		if part, whole := n.expect(206, "GET /a", "Range: bytes=0-1"), n.expect(200, "GET /a"); part.Header[name] != nil || whole.Header[name] == nil {
			t.Errorf("%s: %s, and then %s", lifetime, part, whole)
		}
	}
}
