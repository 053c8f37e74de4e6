package server_test

import (
	"bytes"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// Releases up to 0.8 have stored such entries.
func TestAnEntryUnderThePlainNameOfASecretStillServes(t *testing.T) {
	n, say := startSaying(t)
	say(utterance{200, "Cache-Control: max-age=0", "old"})
	for _, name := range []string{"a?api_key=one#", "gone?api_key=one#"} {
		ctx, _ := n.Naming().NewTicket(t.Context(), name, nil)
		must(n.cache.Lookup(ctx, &registry.Query{Registry: "api", Kind: registry.KindResponse, Name: name, Timeout: testkit.Patience}))
	}

	say(unavailable)
	if r := n.expect(200, "GET /a?api_key=one"); r.body != "old" {
		t.Errorf("got %s", r)
	}
	n.expect(503, "GET /a?api_key=two")
	if err := n.cache.Invalidate(t.Context(), &registry.Invalidation{Mode: registry.ModeHard,
		Selectors: []registry.Selector{{Key: registry.Key{Registry: "api"}, Prefix: "gone?api_key=one#"}}}); err != nil {
		t.Fatal(err)
	}
	n.expect(503, "GET /gone?api_key=one")
	n.expect(200, "GET /a?api_key=one")
}

func TestAHitWithASecretAllocatesNothing(t *testing.T) {
	testkit.WithoutRace(t)
	n := start(t, answers("hello$", forAnHour))
	c, buffer, request := n.dial(), make([]byte, 4<<10), []byte(head("GET /a?id=1&access_token=secret"))
	for range 2 {
		c.send(string(request)).reply("GET")
	}
	allocations := testing.AllocsPerRun(200, func() {
		must(c.Write(request))
		for !bytes.HasSuffix(buffer[:must(c.Read(buffer))], []byte("$")) {
		}
	})
	if calls := len(n.calls()); allocations != 0 || calls != 1 {
		t.Errorf("%v allocations for each hit, and %d calls", allocations, calls)
	}
}
