package a2a

import (
	"fmt"
	"hash/maphash"
	"net/netip"
	"testing"

	"github.com/edgecache/edgecache/internal/model/addresses"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/agentcard"
)

func replicated(t *testing.T, mark addresses.Mark, more string) *registry.Record {
	rec, err := agentcard.Record("trip", []byte(`{"url":"http://a/",`+more+`"additionalInterfaces":[
		{"url":"http://a/"},{"url":"http://b/"},{"url":"http://c/"},{"url":"http://d/","transport":"GRPC"}]}`))
	if err != nil {
		t.Fatal(err)
	}
	mark.Set(rec)
	rec.Seal(7)
	return rec
}

func TestClientsAreSpreadOverRegisteredReplicas(t *testing.T) {
	for name, row := range map[string]struct {
		rec  *registry.Record
		want string
	}{
		"registered": {replicated(t, addresses.Registered, ""), "map[http://a/:4 http://b/:4 http://c/:4]"},
		"published":  {replicated(t, addresses.Fallback, ""), "map[http://a/:4]"},
		"signed":     {replicated(t, addresses.Registered, `"signatures":[{}],`), "map[http://a/:4]"},
	} {
		s := &spreader{seed: maphash.MakeSeed()}
		interfaces := map[string]int{} // by the main address
		for i := range 200 {
			client := netip.AddrFrom4([4]byte{127, 0, 0, byte(i)})
			chosen := s.choose(row.rec, client)
			card, err := agentcard.Record("trip", chosen.Document)
			if err != nil || chosen.Index != 7 || s.choose(row.rec, client) != chosen {
				t.Fatalf("%s: the choice changes, or has the index %d: %v", name, chosen.Index, err)
			}
			interfaces[card.Instances[0].Main().URL] = len(card.Instances)
		}
		if got := fmt.Sprint(interfaces); got != row.want {
			t.Errorf("%s: %s, want %s", name, got, row.want)
		}
		if n := testing.AllocsPerRun(10, func() { s.choose(row.rec, netip.IPv6Loopback()) }); n > 0 && !testkit.Race {
			t.Errorf("%s: %v allocations", name, n)
		}
	}
}
