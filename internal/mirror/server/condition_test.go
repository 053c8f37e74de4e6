package server_test

import (
	"strings"
	"testing"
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
		{"Range: bytes=0-1,3-4", 200, all, ""}, {"Range: bytes=4-2", 200, all, ""}, {"Range: lines=0-1", 200, all, ""},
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
