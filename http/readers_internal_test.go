package http

import (
	"testing"

	"github.com/edgecache/edgecache/http/internal/readers"
)

func TestHitsAllocateNothingWhileTheirReadersAreCounted(t *testing.T) {
	if raceEnabled {
		t.Skip("the race detector makes pools drop what they hold")
	}
	p := hitPort(t, false)
	ctx := request(t, "GET /v1/services/web HTTP/1.1")
	serve := func() {
		ctx.Response.Reset()
		p.serve(ctx)
	}
	report, err := p.server.readers.Sample(readers.Query{Service: "web"}, func() {
		for range 1000 { // until each shard of the sample knows the reader
			serve()
		}
		if n := testing.AllocsPerRun(1000, serve); n != 0 {
			t.Errorf("%v allocations, want 0", n)
		}
	})
	if err != nil || len(report.Readers) != 1 {
		t.Errorf("%+v, %v; want one reader", report, err)
	}
	if p.server.readers.Sampling() {
		t.Error("lookups are still counted")
	}
}
