package filter

import (
	"fmt"
	"log/slog"
	"net/netip"
	"testing"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// allMay has everything that a filter can do.
var allMay = []guest.May{guest.MayDrop, guest.MayReorder, guest.MayDeny}

// newGen runs a hostile guest with at most this many instances.
func newGen(t testing.TB, name string, pool int) *generation {
	t.Helper()
	m, err := guest.Load("../testdata/hostile/"+name+".wasm", "../testdata/hostile/hostile.yaml", "")
	if err != nil {
		t.Fatal(err)
	}
	o := Defaults()
	o.Name, o.Pool = name, pool
	g, err := newGeneration(&o, m, slog.New(slog.DiscardHandler), &guest.Stats{})
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// pass filters all instances of a record, for a request without attributes.
func (g *generation) pass(rec *registry.Record) error {
	return g.run(nil, rec, &registry.Selection{All: true})
}

// zoned has the attributes of a request from a zone.
type zoned string

func (z zoned) Header(string) (string, bool) { return "", false }

func (z zoned) Query(string) (string, bool) { return "", false }

func (z zoned) ClientIP() netip.Addr { return netip.Addr{} }

func (z zoned) ClientToken() string { return "" }
func (z zoned) ClientZone() string  { return string(z) }

// addressed has the attributes of a request from an address, with long headers.
type addressed struct {
	zoned
	addr netip.Addr
	long string // the value of each header, of which c is shorter
}

func (a addressed) Header(name string) (string, bool) {
	if name == "c" {
		return a.long[:min(len(a.long), 100)], a.long != ""
	}
	return a.long, a.long != ""
}

func (a addressed) ClientIP() netip.Addr { return a.addr }

// benchRecord returns a record of n instances in three zones.
func benchRecord(n int) *registry.Record {
	rec := &registry.Record{Key: registry.Key{Registry: "r", Name: "web"}}
	for i := range n {
		rec.Instances = append(rec.Instances, registry.Instance{ID: fmt.Sprintf("web-%02d", i), Zone: []string{"eu-1a", "eu-1b", "eu-1c"}[i%3],
			Endpoints: []registry.Endpoint{{Address: fmt.Sprintf("10.0.0.%d", i), Port: 80}}})
	}
	rec.Seal(1)
	return rec
}
