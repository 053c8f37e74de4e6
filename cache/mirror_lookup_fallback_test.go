package cache_test

import (
	"context"
	"iter"
	"math"
	"net/http"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// A onePeerCluster has one peer, which owns nothing and has all invalidations.
type onePeerCluster struct {
	recordingCluster
	self, peer *cache.Cache
	way        time.Duration // which it adds to the age of a copy
	deafUntil  time.Time     // what it is asked before then gets no answer
}

func (l *onePeerCluster) EachCopy(ctx context.Context, a registry.Ask) iter.Seq2[registry.Copy, registry.Position] {
	return onlyCopy(l.Fetch(ctx, a))
}

// onlyCopy returns the copies of a cluster with one peer.
func onlyCopy(cp registry.Copy, asOf registry.Position, ok bool) iter.Seq2[registry.Copy, registry.Position] {
	return func(yield func(registry.Copy, registry.Position) bool) {
		if ok {
			yield(cp, asOf)
		}
	}
}

func (l *onePeerCluster) Fetch(ctx context.Context, a registry.Ask) (registry.Copy, registry.Position, bool) {
	if a.Any && time.Now().Before(l.deafUntil) {
		<-ctx.Done()
		return registry.Copy{}, 0, false
	}
	cp, ok := l.peer.Copy(a)
	cp.Age += l.way
	asOf, _ := l.self.Began(func(_, _ uint64) uint64 { return math.MaxUint64 })
	return cp, asOf, ok && a.Any
}

func peerOf(t *testing.T, peer *cache.Cache, o *httpOrigin) *cache.Cache {
	return distantPeerOf(t, peer, o, 0)
}

func distantPeerOf(t *testing.T, peer *cache.Cache, o *httpOrigin, way time.Duration) *cache.Cache {
	cluster := &onePeerCluster{recordingCluster: recordingCluster{synced: true}, peer: peer, way: way}
	cluster.self = open(t, func(o *cache.Options) { o.Members = cluster }, mirrorOf(o))
	return cluster.self
}

func TestAPeersCopyIsServedOnlyIfTheOriginIsSilent(t *testing.T) {
	for takes, want := range map[time.Duration]string{4 * time.Second: "two after 4s", time.Hour: "one stale after 5s"} {
		withMirror(t, 0, func(t *testing.T, peer *cache.Cache, o *httpOrigin) {
			o.has("two")
			o.needs(takes)
			mustGet(t, peerOf(t, peer, o), page, want)
		})
	}
}

func TestASearchForACopyThatRanOutOfTimeIsRepeatedWhileTheOriginIsSilent(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, peer *cache.Cache, o *httpOrigin) {
		o.needs(time.Hour)
		cluster := &onePeerCluster{recordingCluster: recordingCluster{synced: true}, peer: peer, deafUntil: time.Now().Add(6 * time.Second)}
		cluster.self = open(t, func(o *cache.Options) { o.Members = cluster }, mirrorOf(o))
		mustGet(t, cluster.self, page, "one stale after 15s")
	})
}

func TestAnOriginSeemsDownFromAVainWaitUntilItsNextAnswer(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
		ifDown := func(want string) {
			t.Helper()
			time.Sleep(time.Millisecond)
			ctx, ticket := new(mirror.Options).NewTicket(t.Context(), page, nil)
			ticket.Purpose = mirror.ToFallBackIfDown
			if got := response(ctx, c, request(page)); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		ifDown("error")
		mustBeAsked(t, o)
		o.needs(time.Hour)
		mustGet(t, c, page, "one stale after 5s")
		ifDown("one stale")
		o.needs(0)
		mustGet(t, c, page, "one")
		ifDown("error")
	})
}

func TestASilentOriginIsReportedBeforeItsCallTimesOut(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
		expectState := func(want string) {
			t.Helper()
			if got := c.Registries()[0]; got.State != want || got.Failures != 0 {
				t.Errorf("%+v, want the state %s", got, want)
			}
		}
		time.Sleep(time.Millisecond)
		o.needs(time.Hour)
		impatient, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		response(impatient, c, request(page))
		expectState("up")
		mustGet(t, c, page, "one stale after 3s")
		expectState("degraded")
		o.needs(0)
		mustGet(t, c, page, "one")
		expectState("up")
	})
}

func TestAnOfferInAnotherLanguageLeavesTheCopy(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
		offer := func(language, body string) {
			time.Sleep(time.Second)
			header := http.Header{"Vary": {"Accept-Language"}}
			mirror.MarkSelection(header, mirror.SelectionOf(header["Vary"], mirror.Fields{{Name: "Accept-Language", Value: language}}))
			rec := new(mirror.Options).NewRecord(page, http.StatusOK, header, []byte(body), 0)
			rec.Key.Registry, rec.Kind, rec.Wishes = "m", registry.KindResponse, o.directives
			rec.Seal(c.NextIndex())
			asOf, _ := c.Began(everythingLogged)
			c.Offer(registry.Copy{Entry: registry.Entry{Key: rec.Key, Record: rec}, Fresh: true}, c.Fingerprint("m"), asOf)
		}
		offer("fr", "un")
		offer("fr", "deux")
		offer("de", "drei")
		if cp, _ := c.Copy(registry.Ask{Key: registry.Key{Registry: "m", Name: page}, Source: c.Fingerprint("m"), Younger: -1}); string(cp.Record.Document) != "deux" {
			t.Errorf("the node holds %q", cp.Record.Document)
		}
	})
}

func TestAfterAWriteOnlyANewerCopyIsFetchedFromAPeer(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, peer *cache.Cache, o *httpOrigin) {
		c := peerOf(t, peer, o)
		mustGet(t, c, page, "one")
		o.failsWith(errRefused)
		invalidate(t, c, registry.ModeHard, pageURL)
		invalidate(t, peer, registry.ModeHard, pageURL)
		mustGet(t, c, page, "error")
		o.has("two")
		mustGet(t, peer, page, "two")
		o.failsWith(errRefused)
		mustGet(t, c, page, "two stale")
	})
}

func TestAPeersCopyWinsIfItIsNewerByMoreThanItsWay(t *testing.T) {
	const way = 5 * time.Millisecond
	for _, name := range []string{page, mirror.Abbreviated("/a//b?q=1")[1:] + "#"} {
		for newerBy, want := range map[time.Duration]string{way - 1: "one stale", way + 1: "two stale"} {
			withMirror(t, 0, func(t *testing.T, peer *cache.Cache, o *httpOrigin) {
				c := distantPeerOf(t, peer, o, way)
				getWithTicket(t.Context(), c, name)
				time.Sleep(newerBy)
				o.has("two")
				getWithTicket(t.Context(), peer, name)
				o.failsWith(errRefused)
				if got := getWithTicket(t.Context(), c, name); got != want {
					t.Errorf("%s, newer by %s: %q, want %q", name, newerBy, got, want)
				}
			})
		}
	}
}
