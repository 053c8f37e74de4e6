package lease_test

import (
	"context"
	"encoding/hex"
	"errors"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/fleet/lease"
	"github.com/edgecache/edgecache/fleet/lease/core"
	"github.com/edgecache/edgecache/fleet/link"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

func TestARecordTakesOnlyTheDelayOfEachLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, site, shop := openMember(t, newJournal(1), term), openLeaf(t, nil), openLeaf(t, nil)
		site.connect(t, m.Parent, mayAll)
		shop.connect(t, site.Parent(), mayAll)
		shop.cache.saw(t, "verify everything")
		m.cache.send(t, registry.ModeHard, named("a/web"))
		pass(2 * delay)
		shop.cache.saw(t, "hard a/web")
		if s := shop.Status(); !s.Synced || s.Delay != 2*delay || s.Lease != term {
			t.Errorf("%+v", s)
		}
	})
}

func TestALeafHearsOnlyOfWhatItsTokenMayRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, l := openMember(t, newJournal(1), term), openLeaf(t, nil)
		line := l.connect(t, m.Parent, reading(t, "a/team/*"))
		l.cache.saw(t, "verify everything")
		m.cache.send(t, registry.ModeHard, named("a/secret"), named("a/team/web"), named("b/team/web"))
		m.cache.send(t, registry.ModeSoft, named("/secret"), registry.Selector{Prefix: "secret/"}, named("b/"))
		m.cache.send(t, registry.ModeVerify, registry.Selector{Key: registry.Key{Registry: "a"}, Tag: "secret"})
		m.cache.send(t, registry.ModeVerify, registry.Selector{Prefix: "team/secret"})
		pass(delay)
		l.cache.saw(t, "hard a/team/web", "soft", "verify a/", "verify /")

		line.Close()
		line = l.connect(t, m.Parent, reading(t, "a/team/*"))
		l.cache.saw(t)
		line.Close()
		l.connect(t, m.Parent, reading(t, "a/other/*"))
		l.cache.saw(t, "verify everything")
	})
}

func TestAWriteStaysAutomaticOnItsWayUpAndDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, writer, limited := openMember(t, newJournal(1), term), openLeaf(t, nil), openLeaf(t, nil)
		writer.connect(t, m.Parent, mayAll)
		limited.connect(t, m.Parent, reading(t, "a/web"))
		limited.cache.forget()
		if err := writer.cache.Invalidate(t.Context(), &registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{named("a/web"), named("a/db")}, Automatic: true}); err != nil {
			t.Fatal(err)
		}
		pass(3 * delay)
		limited.cache.saw(t, "hard automatic a/web")
	})
}

func TestASlowLeafIsDroppedAndCatchesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, l := openMember(t, newJournal(1), term), openLeaf(t, nil)
		line := l.connect(t, m.Parent, mayAll)
		l.cache.saw(t, "verify everything")
		line.Stall(true)
		noise := make([]byte, 64<<10) // it fills the line, although frames are compressed
		rand.NewChaCha8([32]byte{}).Read(noise)
		m.cache.send(t, registry.ModeSoft, registry.Selector{Tag: hex.EncodeToString(noise)})
		synctest.Wait()
		for range 12 { // more than a log keeps
			m.cache.send(t, registry.ModeHard, registry.Selector{Tag: strings.Repeat("x", 1<<20)})
			synctest.Wait()
		}
		pass(6 * time.Second)
		ended := line.AtParent.Context()
		if line.Close(); !errors.Is(context.Cause(ended), core.ErrSlow) {
			t.Fatalf("the connection has ended with %v", context.Cause(ended))
		}
		l.connect(t, m.Parent, mayAll)
		if s := l.Status(); !s.Synced || s.Raises != 1 || l.cache.seen[0] != "hard everything" {
			t.Errorf("%+v after %.20q", s, l.cache.seen)
		}
	})
}

func TestACopyIsPlacedBeforeARecordThatHasOvertakenIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, l := openMember(t, newJournal(1), term), openLeaf(t, nil)
		line := l.connect(t, m.Parent, mayAll)
		early := m.Stamp(line.AtParent)
		before, _ := l.Position(early)
		m.cache.send(t, registry.ModeSoft, named("a/web"))
		late := m.Stamp(line.AtParent)
		pass(delay)
		first, _ := l.Position(early)
		if second, ok := l.Position(late); first != before || second != before+1 || !ok {
			t.Errorf("positions %d and %d after %d", first, second, before)
		}
	})
}

// connectSlowly connects a leaf at 256 kbit/s, with a round trip of 2 s.
func (l *leaf) connectSlowly(t *testing.T, parent *lease.Parent, rights link.Rights) *link.Line {
	peer := link.Peer{Name: "shop", Minor: link.Minor}
	line := link.Pipe(link.PipeOptions{Parent: parent, Leaf: l.Leaf, LeafPeer: peer, ParentPeer: peer, Rights: rights, Delay: time.Second, Rate: 32_000})
	t.Cleanup(line.Close)
	return line
}

// noise returns a selector of about so many bytes, which does not compress.
func noise(from *rand.ChaCha8, bytes int) registry.Selector {
	tag := make([]byte, bytes)
	from.Read(tag)
	return registry.Selector{Tag: string(tag)}
}

func TestALeafOnASlowLinkCatchesUpOnAFullLogThatGoesOnGrowing(t *testing.T) {
	testkit.WithoutRace(t)
	for burst, raises := range map[int]uint64{0: 0, 100: 1} {
		synctest.Test(t, func(t *testing.T) {
			m, l, random := openMember(t, newJournal(1), core.DefaultLease), openLeaf(t, nil), rand.NewChaCha8([32]byte{})
			l.connect(t, m.Parent, mayAll).Close()
			send := func(count int) {
				for range count {
					m.cache.send(t, registry.ModeSoft, noise(random, 30_000))
				}
			}
			send(260)
			line := l.connectSlowly(t, m.Parent, mayAll)
			pass(20 * time.Second)
			send(burst)
			for range 30 {
				send(1)
				if pass(10 * time.Second); l.Starves() {
					t.Fatal("the leaf would begin again with another parent")
				}
			}
			if s := l.Status(); line.AtParent.Context().Err() != nil || !s.Synced || s.Raises != raises {
				t.Errorf("%+v, %v", s, context.Cause(line.AtParent.Context()))
			}
		})
	}
}

func TestAFullOutboxCostsNoLeaseOnASlowLink(t *testing.T) {
	for _, size := range []int{3000, 500_000} {
		synctest.Test(t, func(t *testing.T) {
			m, l, random := openMember(t, newJournal(1), core.DefaultLease), openLeaf(t, nil), rand.NewChaCha8([32]byte{})
			// The records of these requests come down without their text, as for a token with rules.
			rights := reading(t, "a")
			rights.Invalidate = true
			l.connectSlowly(t, m.Parent, rights)
			pass(10 * time.Second)
			for range 1_500_000 / size {
				inv := &registry.Invalidation{Mode: registry.ModeSoft, Selectors: []registry.Selector{noise(random, size)}}
				if err := l.cache.Cache.Invalidate(t.Context(), inv); err != nil {
					t.Fatal(err)
				}
			}
			for i := range 80 {
				if pass(time.Second); !l.Synced() {
					t.Fatalf("requests of %d bytes: unsynced after %d s", size, i)
				}
			}
			if s := l.Status(); s.Outbox != 0 || s.Refused != 0 {
				t.Errorf("%+v", s)
			}
		})
	}
}
