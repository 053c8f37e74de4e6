package face_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/http/face"
	"github.com/edgecache/edgecache/http/face/facetest"
)

func TestClientsGetALongBodyAsItWasAdded(t *testing.T) {
	t.Parallel()
	for lines, packed := range map[int]bool{10: false, 6000: true} {
		var b face.Buffer
		var want []byte
		for i := range lines {
			line := fmt.Appendf(nil, "%d %s\n", i, strings.Repeat("x", 1000))
			b.Add(line)
			want = append(want, line...)
		}
		body := b.Body()
		if (body.Packed != nil) != packed || body.Hash != face.NewBody(want).Hash {
			t.Errorf("%d lines: packed %t, hash %x, want %t and %x", lines, body.Packed != nil, body.Hash, packed, face.NewBody(want).Hash)
		}
		serve := func(c face.Call) error { return c.WriteBody(nil, "application/json", body) }
		n := facetest.Serve(t, []face.Face{{Name: "consul", Routes: []face.Route{{Method: "GET", Pattern: "/long", Serve: serve}}}}, nil)
		r := n.Get(t, "/long")
		if r.Body != string(want) || r.Header.Get("Content-Type") != "application/json" {
			t.Errorf("%d lines: %d bytes with %v, want the %d that were added", lines, len(r.Body), r.Header, len(want))
		}
		if r := n.Get(t, "/long", "If-None-Match: "+r.Header.Get("ETag")); r.Status != 304 {
			t.Errorf("%d lines: status %d for a client that has the body", lines, r.Status)
		}
	}
}
