package copies_test

import (
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

const minuteOfBytes = 150 << 10

// incompressible returns a text that keeps five eighths of its length on a link.
func incompressible(length int) string {
	var b strings.Builder
	for b.Len() < length {
		b.WriteString(rand.Text())
	}
	return b.String()[:length]
}

func narrowLeafOf(parent *node) *node {
	n := (&node{t: parent.t, rate: minuteOfBytes * 5 / 8 / 61}).asLeaf()
	n.connect(parent)
	pass(time.Second)
	return n
}

func withLongRecord() *registrytest.Fake {
	f, in := fake(), instance("a")
	in.ID = incompressible(minuteOfBytes)
	f.Put("long", in)
	return f
}

func TestAnAnswerThatTakesAMinuteIsSentOnceAndKept(t *testing.T) {
	for _, mode := range []registry.Mode{registry.ModeNone, registry.ModeSoft, registry.ModeVerify} {
		synctest.Test(t, func(t *testing.T) {
			leaf := narrowLeafOf(member(t, nil, polled("r", withLongRecord())))
			for range 5 {
				_, err := leaf.ask("long")
				if !errors.Is(err, registry.ErrRegistryTimeout) || !strings.Contains(err.Error(), "still on its way") {
					t.Fatalf("got %v", err)
				}
				if pass(5 * time.Second); mode != registry.ModeNone {
					leaf.invalidate(mode, "long")
				}
			}
			a, err := leaf.ask("long", onlyCached)
			for tries := 0; err != nil && tries < 1000; tries++ {
				pass(100 * time.Millisecond)
				a, err = leaf.ask("long", onlyCached)
			}
			if err != nil || mode == registry.ModeNone && (!a.Stale || a.Age < time.Minute) {
				t.Fatalf("%v: %s old, %v", mode, a.Age, err)
			}
			for range 20 {
				a, err = leaf.ask("long")
				pass(10 * time.Second)
			}
			if sent := len(leaf.frames.got()); err != nil || a.Stale || sent > minuteOfBytes*3/2 {
				t.Errorf("%v: stale %v after %d bytes, %v", mode, a.Stale, sent, err)
			}
		})
	}
}

func TestAListThatTakesLongIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fake()
		for _, name := range numbered(500) {
			f.Put(name+incompressible(150), instance("a"))
		}
		leaf := narrowLeafOf(member(t, nil, polled("r", f)))
		if page, err := leaf.Names(t.Context(), &registry.NamesQuery{Limit: 5000}); len(page.Rows) != 500 {
			t.Errorf("%d names, %v", len(page.Rows), err)
		}
	})
}

func TestAParentThatSendsNothingIsNotAwaitedForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leaf := leafOf(member(t, nil, polled("r", fake("web"))))
		leaf.line.Stall(true)
		leaf.says(registry.ErrRegistryTimeout.Error(), "web")
		if _, err := leaf.ask("web", func(q *registry.Query) { q.Timeout = time.Minute }); !strings.Contains(fmt.Sprint(err), "does not answer") {
			t.Errorf("got %v", err)
		}
	})
}

func TestAFarLeafWaitsForTheRoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		names := numbered(3)
		m := member(t, nil, polled("a", fake()), polled("b", fake()), polled("c", fake(names...)))
		leaf := leafOf(farLeafOf(m, time.Second))
		leaf.says("a", names[0])
		leaf.lists(strings.Join(names, " "))
		pass(2 * time.Minute)
		leaf.says("a", names[0], func(q *registry.Query) { q.Registry = "c" })

		leaf.Prefetch([]registry.Key{{Registry: "c", Name: names[1]}, {Registry: "c", Name: names[2]}})
		pass(3 * time.Second)
		for _, name := range names {
			leaf.says("a", name, onlyCached, func(q *registry.Query) { q.Registry = "c" })
		}
	})
}

func TestANewLeafLoadsAThousandServicesOnASlowLinkAndLookupsOvertake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, names := fake("other"), numbered(1000)
		for _, name := range names {
			f.Put(name, instance(incompressible(2000)))
		}
		r := watched("r", f)
		r.Warm = []string{"svc-*"}
		leaf := (&node{t: t, delay: 300 * time.Millisecond, rate: 64_000}).asLeaf()
		leaf.connect(member(t, nil, r))
		pass(5 * time.Second)
		began := time.Now()
		if leaf.says("a", "other"); time.Since(began) > 2*time.Second {
			t.Errorf("a lookup has taken %s", time.Since(began))
		}
		pass(50 * time.Second)
		if got := leaf.Memory().Entries; got <= len(names) {
			t.Errorf("%d entries after a minute", got)
		}
	})
}

func TestAFlightThatIsVoidedBeforeItAsksHoldsUpNoLaterOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		names := numbered(20)
		leaf := farLeafOf(member(t, nil, polled("r", fake(names...))), oneWay)
		for _, name := range names {
			leaf.Prefetch([]registry.Key{{Registry: "r", Name: name}})
			leaf.invalidate(registry.ModeVerify, name)
		}
		pass(time.Minute)
		for _, name := range names {
			leaf.says("a", name)
		}
	})
}
