package server_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/plugin/web"
)

// BenchmarkHandler has the server's part of a request, without any guest.
func BenchmarkHandler(b *testing.B) {
	edits := func(g guest) *web.Response { return text(strings.ToUpper(textOf(g.forward()))) }
	for _, c := range []struct {
		name    string
		changes []func(*config)
	}{
		{"none", nil},
		{"kept", []func(*config){cacheable(edits).on("api")}},
		{"admitted", []func(*config){(&script{run: func(g guest) *web.Response { g.header("User-Agent"); return admit(time.Hour) }}).on("api")}},
		{"forward", []func(*config){(&script{run: guest.forward}).on("api")}},
	} {
		b.Run(c.name, func(b *testing.B) {
			n := start(b, answers(strings.Repeat("x", 1000)+"$", forAnHour, `Etag: "1"`), c.changes...)
			client, request, answer := n.dial(), []byte(head("GET /x", "User-Agent: a", "Accept: */*")), make([]byte, 4096)
			b.ReportAllocs()
			for b.Loop() {
				must(client.Write(request))
				for !bytes.HasSuffix(answer[:must(client.Read(answer))], []byte("$")) {
				}
			}
		})
	}
}
