package copies_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// crowd returns the service web, whose 200 instances do not compress well. The first has this port.
func crowd(port uint16) *registry.Record {
	rec := &registry.Record{Key: registry.Key{Name: "web"}, Wishes: registry.NoWishes}
	random, noise := rand.NewChaCha8([32]byte{}), make([]byte, 80)
	for i := range 200 {
		random.Read(noise)
		in := instance(fmt.Sprintf("%03d-%x", i, noise[:16]))
		in.Metadata = registry.Metadata{{Key: "hash", Value: fmt.Sprintf("%x", noise[16:])}}
		rec.Instances = append(rec.Instances, in)
	}
	rec.Instances[0].Endpoints[0].Port = port
	return rec
}

func (n *node) hasPort(want uint16) {
	n.t.Helper()
	a, err := n.ask("web")
	if err != nil || a.Stale {
		n.t.Fatalf("stale: %t, %v", a.Stale, err)
	}
	if got := a.Record.Instances[0].Endpoints[0].Port; got != want {
		n.t.Fatalf("port %d, want %d", got, want)
	}
}

func TestAChangeCrossesEachLinkAsADifference(t *testing.T) {
	for _, registryOf := range []func(string, *registrytest.Fake) cache.Registry{polled, watched} {
		synctest.Test(t, func(t *testing.T) {
			f := fake()
			f.PutRecord(crowd(80))
			m := member(t, nil, registryOf("r", f))
			site := leafOf(m)
			leaf := leafOf(site)
			leaf.hasPort(80)
			for port := uint16(81); port < 85; port++ {
				if port == 83 { // the new connection knows nothing of what the leaf holds
					site.connect(m)
					pass(2 * time.Second)
				}
				before := site.line.Bytes() + leaf.line.Bytes()
				f.PutRecord(crowd(port))
				for _, n := range []*node{m, site, leaf} {
					n.invalidate(registry.ModeVerify, "web")
				}
				leaf.ask("web")
				pass(time.Second)
				if leaf.hasPort(port); site.line.Bytes()+leaf.line.Bytes()-before > 1500 {
					t.Errorf("port %d: %d bytes on two links", port, site.line.Bytes()+leaf.line.Bytes()-before)
				}
			}
		})
	}
}

func TestARecordThatIsPushedAndAskedForCrossesOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fake("web")
		m := member(t, nil, watched("r", f))
		leaf := slowLeafOf(m)
		leaf.says("a", "web")
		pass(time.Second)
		f.PutRecord(noisy("web", "b", 100_000))
		pass(time.Second)
		if leaf.question(m, "web", false); leaf.line.Bytes() > 130_000 {
			t.Errorf("%d bytes", leaf.line.Bytes())
		}
	})
}

func TestALeafThatLacksTheBaseGetsTheWholeRecord(t *testing.T) {
	for _, registryOf := range []func(string, *registrytest.Fake) cache.Registry{polled, watched} {
		synctest.Test(t, func(t *testing.T) {
			f, others := fake(), numbered(4)
			f.PutRecord(crowd(80))
			for _, name := range others {
				f.PutRecord(noisy(name, "a", 5000))
			}
			m := member(t, nil, registryOf("r", f))
			leaf := leafOf(m)
			leaf.hasPort(80)
			for _, name := range others { // they take the places of the recent records
				leaf.says("a", name)
			}
			leaf.forgetful.Store(true)
			f.PutRecord(crowd(81))
			pass(time.Second)
			if _, err := leaf.ask("web", maxAge(0)); err != nil {
				t.Error(err)
			}
			leaf.hasPort(81)
		})
	}
}

func TestADocumentThatRepeatsTheInstancesCostsLittleMore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, rec := fake(), crowd(80)
		rec.Document = fmt.Appendf(nil, "%q", fmt.Sprint(rec.Instances))
		f.PutRecord(rec)
		leaf := leafOf(member(t, nil, polled("r", f)))
		if leaf.hasPort(80); leaf.line.Bytes() > 200*80*3/2 {
			t.Errorf("%d bytes", leaf.line.Bytes())
		}
	})
}
