package filter

import (
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/edgecache/edgecache/plugins/guest"
	"github.com/edgecache/edgecache/registry"
)

// benchGuests returns the zone filters in those languages that are built here.
func benchGuests(b *testing.B) map[string]string {
	guests := map[string]string{}
	for _, language := range []string{"c", "rust", "as"} {
		path := "../../wasm-examples/zone-affinity/" + language + "/zone.wasm"
		if _, err := os.Stat(path); err != nil {
			b.Logf("%s: not measured: %v", language, err)
			continue
		}
		guests[language] = path
	}
	path := filepath.Join(b.TempDir(), "zone.wasm")
	build := exec.Command("go", "build", "-C", "../../wasm-examples/zone-affinity/go", "-buildmode=c-shared", "-ldflags=-s -w", "-o", path, ".")
	build.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm")
	if out, err := build.CombinedOutput(); err != nil {
		b.Logf("go: not measured: %v: %s", err, out)
		return guests
	}
	guests["go"] = path
	return guests
}

// BenchmarkFilter filters a request with the zone filter, which keeps all
// instances and reorders them. "uncached" asks the guest each time, and
// "memoized" uses the verdict that was kept.
func BenchmarkFilter(b *testing.B) {
	for language, path := range benchGuests(b) {
		m, err := guest.Load(path, "../../wasm-examples/zone-affinity/zone.yaml", "")
		if err != nil {
			b.Fatal(err)
		}
		o := Defaults()
		o.Name = "zone"
		g, err := newGeneration(&o, m, slog.New(slog.DiscardHandler), &guest.Stats{})
		if err != nil {
			b.Fatal(err)
		}
		for _, n := range []int{20, 50} {
			rec := benchRecord(n)
			b.Run(fmt.Sprintf("%s/%d/uncached", language, n), func(b *testing.B) { benchUncached(b, g, rec) })
			b.Run(fmt.Sprintf("%s/%d/memoized", language, n), func(b *testing.B) { benchMemoized(b, g, rec) })
		}
		g.close()
		<-g.over
	}
}

var fresh uint64

func benchUncached(b *testing.B, g *generation, rec *registry.Record) {
	sel := registry.Selection{Picks: make([]int32, 0, len(rec.Instances))}
	b.ReportAllocs()
	for range b.N {
		sel.All, sel.Picks = true, sel.Picks[:0]
		e, k := g.frameOf(rec), g.keyOf(zoned("eu-1b"), &sel)
		fresh++
		k[0] ^= fresh // as if this request had not come before
		if e.memo.get(k) != nil {
			b.Fatal("it was seen")
		}
		if err := g.ask(&question{entry: e, key: k, attrs: zoned("eu-1b"), rec: rec, sel: &sel}); err != nil || len(sel.Picks) != len(rec.Instances) {
			b.Fatal(err, sel.Picks)
		}
	}
}

func benchMemoized(b *testing.B, g *generation, rec *registry.Record) {
	sel := registry.Selection{Picks: make([]int32, 0, len(rec.Instances))}
	b.ReportAllocs()
	for range b.N {
		sel.All, sel.Picks = true, sel.Picks[:0]
		if err := g.run(zoned("eu-1b"), rec, &sel); err != nil || len(sel.Picks) != len(rec.Instances) {
			b.Fatal(err, sel.Picks)
		}
	}
}
