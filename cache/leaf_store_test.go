package cache_test

import (
	"math"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// pushAhead has the leaf store a push that was sent after an answer, before it stores that answer.
func (p *nearParent) pushAhead(a *ask.Answer) {
	leaf := p.leaf.Load()
	push, _, _ := p.parent.Held(a.Key, nil)
	push.AsOf, _ = leaf.Began(func(_, _ uint64) uint64 { return math.MaxUint64 })
	push.Order = a.Order + 1
	leaf.Pushed(push)
}

func TestAPushThatOvertakesAStaleAnswerDoesNotMakeItFresh(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, parent *cache.Cache, o *httpOrigin) {
		o.failsWith(errRefused)
		leaf, link := leafOf(t, parent)
		link.onTheWay.Store(new(link.pushAhead))
		a, err := leaf.Lookup(t.Context(), request(page))
		if err != nil || !a.Stale || a.Details&registry.DetailSIE == 0 {
			t.Errorf("stale: %t, stored: %t, details: %v, error: %v", a.Stale, a.Stored, a.Details, err)
		}
	})
}

func TestAPushThatOvertakesTheAnswerToAFirstLookupDoesNotMakeItStale(t *testing.T) {
	withAndWithoutList(t, func(t *testing.T, _ *registrytest.Fake, r cache.Registry) {
		leaf, link := leafOf(t, open(t, nil, r))
		time.Sleep(20 * time.Minute)
		link.onTheWay.Store(new(link.pushAhead))
		if a, err := leaf.Lookup(t.Context(), query(nth(0))); err != nil || a.Stale {
			t.Error(describe(a, err))
		}
	})
}

func TestAnEarlierResponseThatEndsLaterReplacesNothingOnALeaf(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, parent *cache.Cache, o *httpOrigin) {
		leaf, link := leafOf(t, parent)
		mustGet(t, leaf, page, "one after 1ms")
		o.needs(3 * time.Second)
		before := together(t, leaf, page, "")
		time.Sleep(2 * time.Second) // the parent's clock is one second ahead, and nearParent does not convert times
		o.set(func(s *originState) { s.body, s.takes = "two", 0 })
		mustGet(t, leaf, page, "two after 1ms")
		if got := before()[0]; got != "one after 3.001s" {
			t.Errorf("the earlier lookup got %q", got)
		}
		link.cutOff.Store(true)
		if got := response(t.Context(), leaf, request(page)); !strings.HasPrefix(got, "two stale") {
			t.Errorf("without its parent, the leaf serves %q", got)
		}
	})
}

func TestAStaleAnswerInAnotherLanguageLeavesTheLeafsCopy(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, parent *cache.Cache, o *httpOrigin) {
		leaf, link := leafOf(t, parent)
		parentSends := func(language string) {
			link.onTheWay.Store(new(func(a *ask.Answer) {
				header := http.Header{"Vary": {"Accept-Language"}}
				mirror.MarkSelection(header, mirror.SelectionOf(header["Vary"], mirror.Fields{{Name: "Accept-Language", Value: language}}))
				rec := new(mirror.Options).NewRecord(page, http.StatusOK, header, []byte(language), 0)
				rec.Key, rec.Kind, rec.Wishes = a.Key, registry.KindResponse, o.directives
				rec.Seal(parent.NextIndex())
				a.Record, a.Same = rec, false
			}))
		}
		expect := func(want string) {
			t.Helper()
			if got := response(t.Context(), leaf, request(page)); !strings.HasPrefix(got, want) {
				t.Fatalf("got %q, want %q", got, want)
			}
			time.Sleep(2 * time.Second)
		}
		parentSends("es")
		expect("es")
		mustGet(t, parent, page, "one") // so the next answer is confirmed later
		o.failsWith(errRefused)
		parentSends("de")
		expect("de stale")
		link.onTheWay.Store(nil)
		link.cutOff.Store(true)
		expect("es stale")
	})
}

func TestAPushThatOvertakesAFreshCopyDoesNotHideTheOutage(t *testing.T) {
	withMirror(t, time.Hour, func(t *testing.T, parent *cache.Cache, o *httpOrigin) {
		leaf, link := leafOf(t, parent)
		time.Sleep(10 * time.Second)
		o.failsWith(errRefused)
		link.onTheWay.Store(new(link.pushAhead))
		q := request(page)
		q.MaxAge = 0
		if a, err := leaf.Lookup(t.Context(), q); err != nil || a.Details&registry.DetailSIE == 0 {
			t.Errorf("details: %v, error: %v", a.Details, err)
		}
	})
}
