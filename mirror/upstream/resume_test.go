package upstream_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/bodies"
)

func TestOnlyTheRestOfTheSameBodyIsResumed(t *testing.T) {
	const early, late = "Mon, 01 Jan 2024 00:00:00 GMT", "Mon, 01 Jan 2024 00:00:01 GMT"
	r := newRig(t, nil)
	for _, c := range []struct {
		held          http.Header
		tag, body     string
		ignoresRanges bool
		before        string
		want          string
	}{
		{held: http.Header{"Etag": {`"1"`}}, tag: `"1"`, body: "abcdef", want: "def"},
		{held: http.Header{"Last-Modified": {early}, "Date": {late}}, body: "abcdef", want: "def"},
		{held: http.Header{"Last-Modified": {early}, "Date": {early}}, body: "abcdef"},
		{held: http.Header{"Etag": {`"1"`}}, tag: `"2"`, body: "ABCDEF"},
		{held: http.Header{"Etag": {`"1"`}}, tag: `"1"`, body: "abcdefg"},
		{held: http.Header{"Etag": {`W/"1"`}}, tag: `W/"1"`, body: "abcdef"},
		{held: http.Header{"Etag": {`"1"`}}, tag: `"1"`, body: "abcdef", ignoresRanges: true, want: "def"},
		{held: http.Header{"Etag": {`"1"`}}, tag: `"2"`, body: "ABCDEF", ignoresRanges: true},
		{held: http.Header{"Etag": {`"1"`}}, tag: `"1"`, body: "abCdef", ignoresRanges: true, before: "abc"},
		{held: http.Header{"Etag": {`"1"`}}, tag: `"1"`, body: "abcdef", ignoresRanges: true, before: "abc", want: "def"},
		{held: http.Header{}, body: "abcdef", before: "abc", want: "def"},
		{held: http.Header{}, body: "abCdef", before: "abc"},
		{held: http.Header{}, body: "abcdefg", before: "abc"},
	} {
		r.handle(func(w http.ResponseWriter, req *http.Request) {
			req.Header.Del("If-Range") // many origins ignore it
			if w.Header().Set("Etag", c.tag); c.ignoresRanges {
				req.Header.Del("Range")
			}
			modified, _ := time.Parse(http.TimeFormat, early)
			http.ServeContent(w, req, "", modified, strings.NewReader(c.body))
		})
		rec := mirror.WithBody(r.options.NewRecord("a#", 200, c.held, nil, 0), mirror.Body{ID: bodies.NewID(), Length: 6})
		var got []byte
		var before io.Reader
		if c.before != "" {
			before = strings.NewReader(c.before)
		}
		if rest, err := r.Resume(t.Context(), rec, 3, before); err == nil {
			got, _ = io.ReadAll(rest)
			rest.Close()
		}
		if string(got) != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
