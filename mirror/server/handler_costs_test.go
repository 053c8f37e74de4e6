package server_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/internal/testkit"
)

func TestAKeptResultOrVerdictAllocatesNothing(t *testing.T) {
	testkit.WithoutRace(t)
	for name, run := range map[string]func(guest) *web.Response{
		"verdict":              checksLogin,
		"verdict with a fetch": func(g guest) *web.Response { g.get("/keys"); return checksLogin(g) },
		"verdict with a mark":  func(guest) *web.Response { return admit(time.Hour, "Authorization:", "From: ann") },
		"passed on":            func(g guest) *web.Response { return g.get("/a") },
		"joined":               joins,
	} {
		if allocs := allocationsBehind(t, cacheable(run), asAnn); allocs > 0 {
			t.Errorf("%s: %v allocations", name, allocs)
		}
	}
}

func TestAHandlerThatPassesAHitOnAllocatesLittle(t *testing.T) {
	testkit.WithoutRace(t)
	const most = 44
	if allocs := allocationsBehind(t, &script{run: guest.forward}, "Accept: */*"); allocs > most {
		t.Errorf("%v allocations, want at most %d", allocs, most)
	}
}

// allocationsBehind returns those of a request whose fetches are hits.
func allocationsBehind(t *testing.T, handler *script, header string) float64 {
	n := start(t, answers("a$", forAnHour), handler.on("api"))
	c, request, answer := n.dial(), []byte(head("GET /a", header)), make([]byte, 4096)
	ask := func() {
		for must(c.Write(request)); answer[must(c.Read(answer))-1] != '$'; {
		}
	}
	for range 8 * traffic.SampleSize { // the forecast's sample takes ever fewer
		ask()
	}
	// The count is that of the whole process, so it includes any background work that falls into
	// a measurement. An allocation of the request shows in all of them.
	allocs := testing.AllocsPerRun(1000, ask)
	for range 4 {
		allocs = min(allocs, testing.AllocsPerRun(1000, ask))
	}
	return allocs
}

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
