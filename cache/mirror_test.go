package cache_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/cache/cachetest"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
)

// An httpOrigin is an exact source that has the same body for all names.
type httpOrigin struct {
	mu sync.Mutex // protects the fields below
	originState
	calls []string // the name of each call, and the ticket in its context
}

type originState struct {
	body       string // "": a marker
	status     int    // 0: 200
	directives registry.Freshness
	err        error
	takes      time.Duration
	only       mirror.Audience // "": the record has none
}

type ticketKey struct{}

// privatePage is the name whose response is private, as if to the node's own login.
const privatePage = "me#"

func newOrigin(ttl time.Duration) *httpOrigin {
	return &httpOrigin{originState: originState{body: "one", directives: registry.Freshness{TTL: ttl, StaleIfError: registry.Unsaid}}}
}

func (*httpOrigin) Can() registry.Capabilities { return registry.Capabilities{Exact: true} }

func (o *httpOrigin) Lookup(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
	ticket, _ := ctx.Value(ticketKey{}).(string)
	o.mu.Lock()
	s := o.originState
	o.calls = append(o.calls, name+ticket)
	o.mu.Unlock()
	if err := retry.Sleep(ctx, s.takes); err != nil {
		return nil, err
	}
	switch {
	case s.err != nil:
		return nil, s.err
	case s.body == "":
		return mirror.HitForPass(name, mirror.ReasonPrivate), nil
	case have != nil && s.directives.TTL == 0 && string(have.Document) == s.body:
		return nil, registry.ErrNotModified
	}
	header := http.Header{}
	if name == privatePage {
		header.Set("Cache-Control", "max-age=0, private")
	}
	if strings.HasPrefix(s.body, "\x1f\x8b") {
		header.Set("Content-Encoding", "gzip")
	}
	mirror.MarkSlow(header, s.takes, have, false)
	if s.only != "" {
		new(mirror.Options).MarkAudience(header, s.only, nil)
	}
	rec := new(mirror.Options).NewRecord(name, cmp.Or(s.status, http.StatusOK), header, []byte(s.body), 0)
	rec.Wishes = s.directives
	return rec, nil
}

func (o *httpOrigin) set(change func(*originState)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	change(&o.originState)
}

func (o *httpOrigin) has(body string) { o.set(func(s *originState) { s.body, s.err = body, nil }) }

func (o *httpOrigin) failsWith(err error) { o.set(func(s *originState) { s.err = err }) }

func (o *httpOrigin) needs(d time.Duration) { o.set(func(s *originState) { s.takes = d }) }

// asked returns the calls since the last time.
func (o *httpOrigin) asked() (calls []string) {
	synctest.Wait()
	o.mu.Lock()
	defer o.mu.Unlock()
	calls, o.calls = o.calls, nil
	return calls
}

func mirrorOf(o *httpOrigin) cache.Registry {
	return cache.Registry{Name: "m", Type: "http", Kind: registry.KindResponse, Source: o, Timeout: 30 * time.Second}
}

const (
	page     = "page#"
	personal = "page#@=0123456789abcdef0123456789abcdef"
)

var (
	errRefused     = errors.New("connection refused")
	errUnavailable = &registry.UpstreamError{Status: 503, Err: errors.New("the origin fails")}
	pageURL        = registry.Selector{Key: registry.Key{Registry: "m"}, Prefix: page}
)

func request(name string) *registry.Query {
	return &registry.Query{Registry: "m", Kind: registry.KindResponse, Name: name, MaxAge: -1, Timeout: 40 * time.Second, Private: mirror.IsPrivate(name)}
}

// response returns the body, whether it is stale, and how long the lookup took.
func response(ctx context.Context, c *cache.Cache, q *registry.Query) string {
	began := time.Now()
	a, err := c.Lookup(ctx, q)
	got := "error"
	if err == nil {
		got = cmp.Or(string(a.Record.Document), "pass")
	}
	if a.Stale {
		got += " stale"
	}
	if took := time.Since(began); took > 0 {
		got += " after " + took.String()
	}
	return got
}

func mustGet(t *testing.T, c *cache.Cache, name, want string) {
	t.Helper()
	if got := response(t.Context(), c, request(name)); got != want {
		t.Fatalf("%s: got %q, want %q", name, got, want)
	}
}

func mustBeAsked(t *testing.T, o *httpOrigin, want ...string) {
	t.Helper()
	if got := o.asked(); !slices.Equal(got, want) {
		t.Fatalf("the origin was asked for %q, want %q", got, want)
	}
}

// withMirror runs a test with a cache that holds page.
func withMirror(t *testing.T, ttl time.Duration, test func(*testing.T, *cache.Cache, *httpOrigin)) {
	synctest.Test(t, func(t *testing.T) {
		o := newOrigin(ttl)
		c := open(t, func(o *cache.Options) { o.StaleIfError = 2 * time.Minute }, mirrorOf(o))
		time.Sleep(time.Second)
		mustGet(t, c, page, "one")
		o.asked()
		test(t, c, o)
	})
}

func TestAResponseWithoutATTLIsOnlyForAnOutage(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
		mustGet(t, c, page, "one")
		o.has("two")
		mustGet(t, c, page, "two")
		o.has("three")
		invalidate(t, c, registry.ModeSoft, pageURL)
		mustGet(t, c, page, "three")
		time.Sleep(time.Minute)
		mustBeAsked(t, o, page, page, page)

		o.failsWith(errUnavailable)
		mustGet(t, c, page, "three stale")
		mustGet(t, c, page, "three stale")
		mustBeAsked(t, o, page)
		time.Sleep(time.Minute)
		mustGet(t, c, page, "error")
	})
}

func TestTheTTLOfAResponseHasNoBounds(t *testing.T) {
	for _, ttl := range []time.Duration{100 * time.Millisecond, 5 * time.Minute} {
		withMirror(t, ttl, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
			invalidate(t, c, registry.ModeVerify, pageURL)
			mustGet(t, c, page, "one") // the same answer again is not provisional
			o.has("two")
			time.Sleep(ttl - time.Millisecond)
			mustGet(t, c, page, "one")
			time.Sleep(time.Millisecond)
			mustGet(t, c, page, "two")
			mustBeAsked(t, o, page, page)

			o.failsWith(errUnavailable)
			time.Sleep(ttl + time.Minute)
			mustGet(t, c, page, "two stale")
		})
	}
	withMirror(t, 1000*time.Hour, func(t *testing.T, c *cache.Cache, _ *httpOrigin) {
		if a, _ := c.Lookup(t.Context(), request(page)); a.TTL != 1000*time.Hour {
			t.Fatalf("fresh for %s, want 1000h", a.TTL)
		}
	})
}

func TestAnOriginCanForbidTheCopyAndAllowStaleResponses(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
		o.set(func(s *originState) {
			s.body, s.directives = "two", registry.Freshness{TTL: time.Minute, StaleWhileRevalidate: time.Minute}
		})
		mustGet(t, c, page, "two")
		o.has("three")
		time.Sleep(90 * time.Second)
		mustGet(t, c, page, "two stale")
		synctest.Wait()
		mustGet(t, c, page, "three")

		o.failsWith(errRefused)
		invalidate(t, c, registry.ModeVerify, pageURL)
		mustGet(t, c, page, "error")
	})
}

func TestASlowOriginIsWaitedFor(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
		o.needs(25 * time.Second)
		for _, step := range [][2]string{{"a", "one stale after 5s"}, {"b", "a stale after 8s"}, {"c", "b stale after 16s"}} {
			o.has(step[0])
			mustGet(t, c, page, step[1])
			time.Sleep(time.Minute) // the fetch goes on, and tells how long this URL takes
		}
		for _, body := range []string{"two", "three"} {
			o.has(body)
			mustGet(t, c, page, body+" after 25s")
		}
	})
}

func TestLookupsWithACopyDoNotWaitForTheTimeoutOfASilentOrigin(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
		mustGet(t, c, "b#", "one")
		mustGet(t, c, "c#", "one")
		o.needs(time.Hour)
		mustGet(t, c, page, "one stale after 5s")
		time.Sleep(25 * time.Second)
		synctest.Wait()
		mustGet(t, c, page, "one stale after 1.5s")
		mustGet(t, c, page, "one stale")
		o.set(func(s *originState) { s.body, s.takes = "two", 4*time.Second })
		mustGet(t, c, "b#", "one stale after 1.5s")
		time.Sleep(3 * time.Second)
		mustGet(t, c, "b#", "two after 4s") // that answer has shown that only one URL hangs

		o.needs(time.Hour)
		mustGet(t, c, "other#", "error after 30s")
		synctest.Wait()
		mustGet(t, c, "b#", "two stale after 2.4s")

		o.needs(time.Second)
		mustGet(t, c, "c#", "two after 1s")
	})
}

func TestASlowURLIsWaitedForAgainOnceTheOriginIsBack(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
		o.needs(time.Hour)
		mustGet(t, c, page, "one stale after 5s")
		time.Sleep(25 * time.Second)
		synctest.Wait()
		o.set(func(s *originState) { s.body, s.takes = "two", 4*time.Second })
		mustGet(t, c, "other#", "two after 4s")
		mustGet(t, c, page, "two after 4s")
	})
}

func TestASlowOriginIsWaitedForAfterAWrite(t *testing.T) {
	withMirror(t, time.Hour, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
		o.has("two")
		o.needs(4 * time.Second)
		invalidate(t, c, registry.ModeVerify, pageURL)
		mustGet(t, c, page, "two after 4s")
	})
}

func TestAWriteEndsThePauseAfterAFailure(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
		o.failsWith(errRefused)
		for i := range 10 {
			mustGet(t, c, fmt.Sprint(i, "#"), "error")
		}
		mustGet(t, c, page, "one stale")
		o.has("two")
		mustGet(t, c, page, "one stale")
		invalidate(t, c, registry.ModeVerify, pageURL)
		mustGet(t, c, page, "two")
	})
}

func TestARequestWithoutACopyAlwaysAsksTheOrigin(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
		o.failsWith(errRefused)
		for i := range 10 {
			mustGet(t, c, fmt.Sprint(i, "#"), "error")
		}
		if s := c.Registries()[0]; s.Breaker != "open" {
			t.Fatalf("the breaker is %s after ten refused connections", s.Breaker)
		}
		o.has("two")
		mustGet(t, c, "0#", "two")
		mustGet(t, c, page, "two")
	})
}

func TestFailingURLsOpenNoBreakerAndAreNotNamed(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
		o.failsWith(errUnavailable)
		for i := range 50 {
			if a, err := c.Lookup(t.Context(), request(fmt.Sprint("secret", i, "#"))); err == nil || a.FwdStatus != 503 {
				t.Fatalf("got status %d and %v, want an error with 503", a.FwdStatus, err)
			}
		}
		_, degraded := c.Ready()
		if s := c.Registries()[0]; s.Breaker != "closed" || s.State != "degraded" || strings.Contains(fmt.Sprint(s, degraded), "secret") {
			t.Fatalf("status %+v, %q", s, degraded)
		}
		o.has("two")
		mustGet(t, c, page, "two")
		if s := c.Registries()[0]; s.State != "up" {
			t.Fatalf("the mirror is %s after a success", s.State)
		}
	})
}

// slowFlights is a trace that holds up each flight.
func slowFlights(ctx context.Context, step string, _ registry.Key) (context.Context, func(error)) {
	if step == "fill" {
		time.Sleep(time.Millisecond)
	}
	return ctx, func(error) {}
}

func TestAClientAsksTheOriginAfterTheBreakerHasRefusedAPeersFetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOrigin(0)
		c := open(t, func(o *cache.Options) { o.Trace = slowFlights }, mirrorOf(o))
		o.failsWith(errRefused)
		for i := 0; c.Registries()[0].Breaker != "open"; i++ {
			response(t.Context(), c, request(fmt.Sprint(i, "#")))
		}
		o.has("two")
		go c.Fill(t.Context(), registry.Ask{Key: registry.Key{Registry: "m", Name: page}, Source: c.Fingerprint("m"), Younger: time.Hour})
		synctest.Wait()
		mustGet(t, c, page, "two after 2ms")
	})
}

func TestAClientsMaxAgeCausesAFetchAndNoError(t *testing.T) {
	withMirror(t, time.Hour, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
		q := request(page)
		q.MaxAge = 0
		o.has("two")
		got := []string{response(t.Context(), c, q)}
		o.failsWith(errUnavailable)
		got = append(got, response(t.Context(), c, q), response(t.Context(), c, q))
		time.Sleep(time.Minute)
		o.needs(time.Hour)
		got = append(got, response(t.Context(), c, q))
		if want := []string{"two", "two", "two", "two after 5s"}; !slices.Equal(got, want) {
			t.Fatalf("got %q, want %q", got, want)
		}
	})
}

// together begins lookups one after the other, each with a ticket, and returns a function
// that waits for their results.
func together(t *testing.T, c *cache.Cache, name string, tickets ...string) func() []string {
	var wg sync.WaitGroup
	got := make([]string, len(tickets))
	for i, ticket := range tickets {
		wg.Go(func() { got[i] = response(context.WithValue(t.Context(), ticketKey{}, ticket), c, request(name)) })
		synctest.Wait()
	}
	return func() []string { wg.Wait(); return got }
}

func TestALookupDoesNotGetWhatAnEarlierFlightHasReadBeforeAWrite(t *testing.T) {
	for _, purged := range []bool{false, true} {
		ttl := map[bool]time.Duration{true: time.Hour}[purged]
		withMirror(t, ttl, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
			o.needs(time.Second)
			before := together(t, c, "other#", "")
			if o.has("two"); purged {
				invalidate(t, c, registry.ModeVerify, registry.Selector{Key: pageURL.Key, Prefix: "other#"})
			}
			for _, got := range together(t, c, "other#", "", "", "")() {
				if !strings.HasPrefix(got, "two after") {
					t.Errorf("with a TTL of %s, a lookup after the write got %q", ttl, got)
				}
			}
			before()
			if want := map[bool]int{false: 4, true: 2}[purged]; len(o.asked()) != want {
				t.Errorf("with a TTL of %s, the origin was not asked %d times", ttl, want)
			}
		})
	}
}

func TestAResponseWithoutATTLAnswersOneLookup(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
		o.needs(10 * time.Second)
		for _, want := range [][]string{{"one after 10s", "one after 20s", "one after 20s"}, slices.Repeat([]string{"one after 10s"}, 3)} {
			got, calls := together(t, c, "other#", " of A", " of B", " of C")(), o.asked()
			if slices.Sort(calls); !slices.Equal(got, want) || strings.Join(calls, ",") != "other# of A,other# of B,other# of C" {
				t.Errorf("got %q after the calls %q, want %q and a call for each", got, calls, want)
			}
		}
	})
}

func TestAnOvertakenResponseIsCalledInvalidatedOnlyAfterAnInvalidation(t *testing.T) {
	for _, purged := range []bool{false, true} {
		withMirror(t, 0, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
			o.needs(3 * time.Second)
			var wg sync.WaitGroup
			wg.Go(func() {
				a, err := c.Lookup(t.Context(), request(page))
				if err != nil || a.Stale || (a.Details&registry.DetailInvalidated != 0) != purged {
					t.Errorf("purged %v: stale %v, details %b, %v", purged, a.Stale, a.Details, err)
				}
			})
			time.Sleep(time.Second)
			if o.needs(0); purged {
				invalidate(t, c, registry.ModeVerify, registry.Selector{Key: pageURL.Key, Prefix: page})
			}
			mustGet(t, c, page, "one")
			wg.Wait()
		})
	}
}

func TestAnEarlierFlightThatEndsLaterReplacesNothing(t *testing.T) {
	for _, err := range []error{nil, errRefused} {
		withMirror(t, 0, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
			o.set(func(s *originState) { s.takes, s.err = 3*time.Second, err })
			before := together(t, c, page, "")
			time.Sleep(time.Second)
			o.set(func(s *originState) { s.body, s.takes, s.err = "two", 0, nil })
			mustGet(t, c, page, "two")
			if got := before()[0]; err == nil && got != "one after 3s" {
				t.Errorf("the earlier lookup got %q", got)
			}
			o.asked()
			o.failsWith(errRefused)
			mustGet(t, c, page, "two stale")
			mustBeAsked(t, o, page)
		})
	}
}

func TestAResponseThatIsStaleWhenItComesIsNotWaitedFor(t *testing.T) {
	withMirror(t, time.Second, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
		o.needs(2 * time.Second)
		mustGet(t, c, "other#", "one after 2s")
		if got := together(t, c, "other#", "", "")(); got[1] != "one after 2s" {
			t.Errorf("got %q", got)
		}
	})
}

func TestFlightsThatFailTogetherCountAsOneFailure(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
		o.set(func(s *originState) { s.takes, s.err = time.Second, errUnavailable })
		together(t, c, page, make([]string, 20)...)()
		o.set(func(s *originState) { s.body, s.takes, s.err = "two", 0, nil })
		time.Sleep(cache.Defaults().Recheck.Min)
		mustGet(t, c, page, "two")
	})
}

func TestAnAnswerForAnotherURLEndsThePauseAfterAnOutage(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
		o.failsWith(errRefused)
		mustGet(t, c, page, "one stale")
		o.has("two")
		time.Sleep(time.Millisecond)
		mustGet(t, c, "other#", "two")
		mustGet(t, c, page, "two")
	})
}

func TestAnOriginThatIsBackIsAskedWithinASecond(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
		o.failsWith(errRefused)
		for i := range 100 {
			mustGet(t, c, fmt.Sprint(i, "#"), "error")
			mustGet(t, c, page, "one stale")
			time.Sleep(100 * time.Millisecond)
		}
		o.has("two")
		time.Sleep(time.Second)
		mustGet(t, c, page, "two")
	})
}

func TestAWriteDuringALookupCostsItNoSecondFetch(t *testing.T) {
	withMirror(t, 0, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
		o.needs(time.Second)
		during := together(t, c, page, "")
		invalidate(t, c, registry.ModeHard, pageURL)
		if got := during()[0]; got != "one after 1s" {
			t.Errorf("got %q", got)
		}
		mustBeAsked(t, o, page)
		o.failsWith(errRefused)
		mustGet(t, c, page, "error after 1s")
	})
}

func TestATicketReachesOnlyTheFlightThatItsLookupBegan(t *testing.T) {
	withMirror(t, time.Minute, func(t *testing.T, c *cache.Cache, o *httpOrigin) {
		o.set(func(s *originState) { s.takes, s.directives.StaleWhileRevalidate = time.Second, time.Hour })
		together(t, c, "other#", " of A", " of B", " of C")()
		mustBeAsked(t, o, "other# of A")
		time.Sleep(2 * time.Minute)
		together(t, c, "other#", " of D", " of E")()
		mustBeAsked(t, o, "other# of D") // a renewal in the background needs the headers too
	})
}

func TestOnlyItsClientFetchesAPersonalName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOrigin(time.Minute)
		o.directives.StaleWhileRevalidate = time.Hour
		r := mirrorOf(o)
		r.Overrides.RefreshAhead = new(registry.Share(0.5))
		c := open(t, nil, r)
		together(t, c, personal, " of A")()
		time.Sleep(50 * time.Second)
		mustGet(t, c, personal, "one")
		time.Sleep(time.Minute)
		q := request(personal)
		q.Private, q.MaxAge = false, 0
		response(t.Context(), c, q)
		if _, err := c.Refresh(t.Context(), []registry.Selector{{Key: pageURL.Key}}); err != nil {
			t.Fatal(err)
		}
		o.failsWith(errRefused)
		together(t, c, personal, " of B")()
		time.Sleep(3 * time.Minute) // probes
		mustBeAsked(t, o, personal+" of A", personal+" of B")
	})
}

// A recordingCluster owns no name, and notes what it is asked for.
type recordingCluster struct {
	cachetest.Alone
	synced bool
	asks   chan string
}

func (c *recordingCluster) Synced() bool         { return c.synced }
func (*recordingCluster) Owns(registry.Key) bool { return false }

func (c *recordingCluster) EachCopy(ctx context.Context, a registry.Ask) iter.Seq2[registry.Copy, registry.Position] {
	return onlyCopy(c.Fetch(ctx, a))
}

func (c *recordingCluster) Fetch(_ context.Context, a registry.Ask) (cp registry.Copy, asOf registry.Position, ok bool) {
	c.asks <- a.Name
	return cp, 0, false
}

func TestPeersAreAskedOnlyForWhatCanBeShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, peers := newOrigin(0), &recordingCluster{synced: true, asks: make(chan string, 100)}
		c := open(t, func(o *cache.Options) { o.Members = peers }, mirrorOf(o))
		for range 3 {
			mustGet(t, c, page, "one")
			mustGet(t, c, personal, "one")
		}
		for name, shared := range map[string]bool{page: true, personal: false} {
			a := registry.Ask{Key: registry.Key{Registry: "m", Name: name}, Source: c.Fingerprint("m"), Any: true}
			if _, ok := c.Copy(a); ok != shared {
				t.Errorf("a peer gets a copy of %s: %t", name, ok)
			}
		}
		o.failsWith(errRefused)
		mustGet(t, c, "other"+personal, "error")
		if n := len(peers.asks); n != 1 || <-peers.asks != page {
			t.Fatalf("peers were asked %d times, want once, when the TTL of the page was unknown", n)
		}
	})
}

func TestAnUnsyncedNodeRevalidatesResponses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOrigin(time.Hour)
		c := open(t, func(o *cache.Options) { o.Members = &recordingCluster{asks: make(chan string, 100)} }, mirrorOf(o))
		mustGet(t, c, page, "one")
		o.has("two")
		mustGet(t, c, page, "two")
		o.failsWith(errRefused)
		mustGet(t, c, page, "two stale after 3s") // it has just started, and might have caught up
		mustGet(t, c, page, "two stale")
	})
}

// A catchingUp is the cluster of a member that has just started.
type catchingUp struct {
	recordingCluster
	caughtUp atomic.Bool
}

func (c *catchingUp) Synced() bool { return c.caughtUp.Load() }

func TestAStartingMemberServesNoResponseThatWasPurgedWhileItWasAway(t *testing.T) {
	for _, purged := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			o, cluster := newOrigin(time.Hour), &catchingUp{recordingCluster: recordingCluster{asks: make(chan string, 100)}}
			c := open(t, func(o *cache.Options) { o.Members = cluster }, mirrorOf(o))
			mustGet(t, c, page, "one")
			o.failsWith(errRefused)
			time.AfterFunc(time.Second, func() {
				if purged {
					invalidate(t, c, registry.ModeHard, pageURL)
				}
				cluster.caughtUp.Store(true)
			})
			if a, err := c.Lookup(t.Context(), request(page)); (err != nil) != purged || a.Details&registry.DetailUnsynced != 0 {
				t.Errorf("purged %t: %+v, %v", purged, a, err)
			}
		})
	}
}

func TestAHitOfAResponseAllocatesNothing(t *testing.T) {
	withMirror(t, time.Hour, func(t *testing.T, c *cache.Cache, _ *httpOrigin) {
		q := request(page)
		q.OnlyCached, q.Tentative = true, true
		if n := testing.AllocsPerRun(100, func() { c.Lookup(t.Context(), q) }); n != 0 && !testkit.Race {
			t.Fatalf("%v allocations", n)
		}
	})
}
