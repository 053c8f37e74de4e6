package cache_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/cache/cachetest"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/mirror"
)

// listRules say that page is a list, and leave all cache directives as they are.
type listRules struct{ cachetest.Origin }

func (listRules) MayBeList(name string) bool { return name == page }

// A listTrial has one node at which clients read, and an origin.
type listTrial struct {
	*testing.T
	cache  *cache.Cache
	origin *httpOrigin
}

func withMirroredList(t *testing.T, ttl time.Duration, test func(listTrial)) {
	synctest.Test(t, func(t *testing.T) {
		o := newOrigin(ttl)
		r := mirrorOf(o)
		r.Rules = listRules{}
		test(listTrial{t, open(t, nil, r), o})
	})
}

// expect reads a name, and then lets a fetch that goes on come to its end.
func (l listTrial) expect(name, want string) {
	l.Helper()
	if got := getWithTicket(l.Context(), l.cache, name); got != want {
		l.Fatalf("%s: got %q, want %q", name, got, want)
	}
	time.Sleep(time.Minute)
}

// changesLate lets the origin send its second version only after the client has got the first.
func (l listTrial) changesLate(name string) {
	l.Helper()
	l.expect(name, "one")
	l.origin.set(func(s *originState) { s.body, s.takes = "two", 20*time.Second })
	l.expect(name, "one stale after 5s")
	l.origin.needs(0)
}

func TestAnOutageGetsTheLastListThatAClientHasRead(t *testing.T) {
	withMirroredList(t, 0, func(l listTrial) {
		l.changesLate(page)
		l.origin.failsWith(errRefused)
		l.expect(page, "one stale")
		l.origin.has("two")
		l.expect(page, "two")
		l.origin.failsWith(errRefused)
		l.expect(page, "two stale")
	})
}

func TestOtherLateAnswersReplaceTheCopy(t *testing.T) {
	for name, ttl := range map[string]time.Duration{"a.tgz#": 0, page: time.Second} {
		withMirroredList(t, ttl, func(l listTrial) {
			l.changesLate(name)
			l.origin.failsWith(errRefused)
			l.expect(name, "two stale")
		})
	}
	withMirroredList(t, 0, func(l listTrial) {
		l.expect(page, "one")
		l.origin.set(func(s *originState) { s.body, s.takes = "two", time.Second })
		ctx, ticket := new(mirror.Options).NewTicket(l.Context(), page, nil)
		ticket.Purpose = mirror.ToPrefetch
		response(ctx, l.cache, request(page))
		time.Sleep(time.Minute)
		l.origin.set(func(s *originState) { s.err, s.takes = errRefused, 0 })
		l.expect(page, "two stale")
	})
}

func TestAListThatIsRevalidatedInTheBackgroundIsReplaced(t *testing.T) {
	withMirroredList(t, 0, func(l listTrial) {
		l.origin.set(func(s *originState) { s.directives.StaleWhileRevalidate = time.Hour })
		l.expect(page, "one")
		l.origin.set(func(s *originState) { s.body, s.takes = "two", time.Second })
		l.expect(page, "one stale")
		l.expect(page, "two stale")
	})
}

func TestALateRefusalEndsAList(t *testing.T) {
	withMirroredList(t, 0, func(l listTrial) {
		l.expect(page, "one")
		l.origin.set(func(s *originState) { s.body, s.status, s.takes = "gone", 404, 20*time.Second })
		l.expect(page, "one stale after 5s")
		l.origin.set(func(s *originState) { s.err, s.takes = errRefused, 0 })
		l.expect(page, "gone stale")
	})
}

func TestAListThatStaysSlowIsWaitedFor(t *testing.T) {
	withMirroredList(t, 0, func(l listTrial) {
		l.expect(page, "one")
		l.origin.set(func(s *originState) { s.body, s.takes = "two", 25*time.Second })
		for _, want := range []string{"one stale after 5s", "one stale after 8s", "one stale after 16s", "two after 25s"} {
			l.expect(page, want)
		}
	})
}

func TestAListThatHungIsCurrentAfterATryForWhichNobodyWaits(t *testing.T) {
	withMirroredList(t, 0, func(l listTrial) {
		read := func() string {
			defer time.Sleep(2 * time.Second)
			return getWithTicket(l.Context(), l.cache, page)
		}
		read()
		l.origin.needs(time.Hour)
		for range 30 {
			read()
		}
		l.origin.set(func(s *originState) { s.body, s.takes = "two", time.Second })
		if first, second := read(), read(); first != "one stale" || second != "two after 1s" {
			l.Errorf("after the origin's return, got %q and %q", first, second)
		}
	})
}

func TestAListFromAPeerStaysUntilAClientHasReadTheNext(t *testing.T) {
	withMirroredList(t, 0, func(peer listTrial) {
		peer.expect(page, "one")
		cluster := &onePeerCluster{recordingCluster: recordingCluster{synced: true}, peer: peer.cache, way: 2 * time.Millisecond}
		r := mirrorOf(peer.origin)
		r.Rules = listRules{}
		cluster.self = open(peer.T, func(o *cache.Options) { o.Members = cluster }, r)
		l := listTrial{peer.T, cluster.self, peer.origin}

		l.origin.set(func(s *originState) { s.body, s.takes = "two", 7*time.Second })
		l.expect(page, "one stale after 5s")
		cluster.way = time.Millisecond // so the peer's copy, which knows nothing of the slow origin, seems newer
		l.origin.set(func(s *originState) { s.err, s.takes = errRefused, 0 })
		l.expect(page, "one stale")
		l.origin.set(func(s *originState) { s.err, s.takes = nil, 7*time.Second })
		l.expect(page, "two after 7s")
	})
}

func TestNoPeerFetchesAListWhoseClientHasLeft(t *testing.T) {
	for breaksAfter, want := range map[time.Duration]string{time.Second: "two stale", 20 * time.Second: "one stale"} {
		synctest.Test(t, func(t *testing.T) {
			origins := [...]*httpOrigin{newOrigin(0), newOrigin(0)}
			through := func(o *httpOrigin) func(*cache.Registry) {
				return func(r *cache.Registry) { *r = mirrorOf(o); r.Rules = listRules{} }
			}
			mates := newCrew(t, false, through(origins[0]), through(origins[1])).mates
			peer := listTrial{t, mates[0].Cache, origins[0]}
			peer.expect(page, "one")

			origins[0].has("two")
			origins[1].set(func(s *originState) { s.err, s.takes = errRefused, breaksAfter })
			getWithTicket(t.Context(), mates[1].Cache, page)
			time.Sleep(time.Minute)
			origins[0].failsWith(errRefused)
			peer.expect(page, want)
		})
	}
}

func TestALeafKeepsItsListIfTheParentAnswersLate(t *testing.T) {
	withMirroredList(t, 0, func(parent listTrial) {
		link, r := &nearParent{parent: parent.cache}, parent.cache.Bequeath(nil)[0].Registry()
		r.Rules = listRules{}
		link.leaf.Store(open(parent.T, func(o *cache.Options) { o.Parent = link }, r))
		l := listTrial{parent.T, link.leaf.Load(), parent.origin}

		l.expect(page, "one after 1ms")
		l.origin.has("two")
		link.onTheWay.Store(new(func(*ask.Answer) { time.Sleep(20 * time.Second) }))
		l.expect(page, "one stale after 6s")
		link.cutOff.Store(true)
		l.expect(page, "one stale after 1ms")
	})
}
