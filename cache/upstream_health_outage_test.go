package cache_test

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/base/retry"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A trouble says how a source treats a call for a name: it takes so long, and then fails with the
// error, unless that is nil. A call that has begun does not notice the end of the trouble.
type trouble func(name string) (time.Duration, error)

// A troubled source answers each name with "old", and with "new" once its trouble is over.
type troubled struct {
	exact   bool
	ttl     time.Duration
	trouble atomic.Pointer[trouble]
	mended  atomic.Bool
	calls   atomic.Int64
}

func (s *troubled) Can() registry.Capabilities { return registry.Capabilities{Exact: s.exact} }

func (s *troubled) Lookup(ctx context.Context, name string, _ *registry.Record) (*registry.Record, error) {
	s.calls.Add(1)
	version := "old"
	if s.mended.Load() {
		version = "new"
	} else if t := s.trouble.Load(); t != nil {
		takes, err := (*t)(name)
		if err := retry.Sleep(ctx, takes); err != nil {
			return nil, err
		}
		if err != nil {
			return nil, err
		}
	}
	if !s.exact {
		return &registry.Record{Instances: []registry.Instance{instance(version)}, Wishes: registry.NoWishes}, nil
	}
	rec := new(mirror.Options).NewRecord(name, http.StatusOK, http.Header{}, []byte(version), 0)
	rec.Wishes = registry.Freshness{TTL: s.ttl, StaleIfError: registry.Unsaid}
	return rec, nil
}

// A troubledNode is a member or a leaf in front of a troubled source.
type troubledNode struct {
	*cache.Cache
	source *troubled
	names  []string
}

// inEachShape runs a test for records and for a mirror, on a member and on its leaf.
func inEachShape(t *testing.T, names int, ttl time.Duration, test func(*testing.T, *troubledNode)) {
	for _, shape := range []string{"records", "mirror", "records on a leaf", "mirror on a leaf"} {
		t.Run(fmt.Sprint(shape, ", ", names, " names"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := &troubledNode{source: &troubled{exact: strings.HasPrefix(shape, "mirror"), ttl: ttl}}
				r := unwatched("m", n.source)
				r.Retries = 2
				if n.source.exact {
					r = cache.Registry{Name: "m", Type: "http", Kind: registry.KindResponse, Source: n.source, Timeout: 30 * time.Second}
				}
				n.Cache = open(t, func(o *cache.Options) { o.TTL = ttl }, r)
				if strings.HasSuffix(shape, "leaf") {
					n.Cache, _ = leafOf(t, n.Cache)
				}
				time.Sleep(time.Second)
				for i := range names {
					n.names = append(n.names, fmt.Sprint("n", i))
					if got := n.read(t.Context(), n.names[i]); got != "old" {
						t.Fatalf("the first answer is %s", got)
					}
				}
				test(t, n)
			})
		})
	}
}

func (n *troubledNode) read(ctx context.Context, name string) string {
	q := query(name)
	if n.source.exact {
		q = request(name + "#")
	}
	a, err := n.Lookup(ctx, q)
	switch {
	case err != nil:
		return err.Error()
	case n.source.exact:
		return string(a.Record.Document)
	}
	return ids(a)
}

// use has a new client ask for each name four times a second. It returns how many calls the source
// has got meanwhile, and after how long the last client came that has got an old answer by the end.
func (n *troubledNode) use(t *testing.T, d time.Duration) (calls int64, lastOld time.Duration) {
	const pause = 250 * time.Millisecond
	before := n.source.calls.Load()
	old := make([]atomic.Bool, d/pause)
	var clients sync.WaitGroup
	t.Cleanup(clients.Wait)
	for i := range old {
		for _, name := range n.names {
			clients.Go(func() {
				switch got := n.read(t.Context(), name); {
				case got == "old":
					old[i].Store(true)
				case got != "new" && t.Context().Err() == nil:
					t.Errorf("%s: %s", name, got)
				}
			})
		}
		time.Sleep(pause)
	}
	for i := range old {
		if old[i].Load() {
			lastOld = time.Duration(i) * pause
		}
	}
	return n.source.calls.Load() - before, lastOld
}

func TestEachKindOfTroubleCostsACallASecondAndEndsSoon(t *testing.T) {
	always := func(takes time.Duration, err error) trouble {
		return func(string) (time.Duration, error) { return takes, err }
	}
	throttled := &registry.UpstreamError{Status: 429, RetryAfter: 20 * time.Second, Err: errRefused}
	onlyFirst := func(name string) (time.Duration, error) {
		if strings.HasPrefix(name, "n0") {
			return 0, errUnavailable
		}
		return 0, nil
	}
	for _, row := range []struct {
		name    string
		trouble trouble
		ttl     time.Duration // 0: a second
		// The most calls in the second minute are calls, plus perName for each name.
		calls, perName int64
		current        time.Duration // how soon after the end of the trouble all answers are new
	}{
		{name: "dead", trouble: always(0, errRefused), calls: 62, perName: 3, current: 2 * time.Second},
		{name: "503", trouble: always(0, errUnavailable), calls: 62, perName: 3, current: 2 * time.Second},
		{name: "500", trouble: always(0, failWith(500)), calls: 62, perName: 3, current: 2 * time.Second},
		// A call that is lost just before the end holds up its name until it is overdue.
		{name: "hanging", trouble: always(time.Hour, nil), calls: 62, perName: 3, current: 5 * time.Second},
		{name: "slow", trouble: always(3*time.Second, nil), ttl: 10 * time.Second, perName: 7, current: 11 * time.Second},
		{name: "throttling", trouble: always(0, throttled), perName: 3, current: throttled.RetryAfter + 2*time.Second},
		{name: "partly broken", trouble: onlyFirst, calls: 62, perName: 70, current: 2 * time.Second},
	} {
		t.Run(row.name, func(t *testing.T) {
			for _, names := range []int{1, 8} {
				inEachShape(t, names, cmp.Or(row.ttl, time.Second), func(t *testing.T, n *troubledNode) {
					n.source.trouble.Store(&row.trouble)
					n.use(t, time.Minute)
					calls, _ := n.use(t, time.Minute)
					if most := row.calls + row.perName*int64(names); calls > most {
						t.Errorf("%d calls in a minute, want at most %d", calls, most)
					}
					n.source.mended.Store(true)
					_, lastOld := n.use(t, row.current+10*time.Second)
					if lastOld >= row.current {
						t.Errorf("a client has got an old answer %s after the end", lastOld)
					}
				})
			}
		})
	}
}

func TestALostRequestIsBypassedUnlessOnlyItsURLIsSlow(t *testing.T) {
	for _, onlyOne := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			n := &troubledNode{source: &troubled{exact: true, ttl: time.Second}, names: []string{"n0", "n1", "n2", "n3"}}
			n.Cache = open(t, nil, cache.Registry{Name: "m", Type: "http", Kind: registry.KindResponse, Source: n.source, Timeout: 30 * time.Second})
			n.use(t, time.Second)
			var lost atomic.Int64
			n.source.trouble.Store(new(trouble(func(name string) (time.Duration, error) {
				if onlyOne && name != "n0#" {
					return 0, nil
				}
				lost.Add(1)
				return time.Hour, nil
			})))
			n.use(t, 15*time.Second)
			n.source.mended.Store(true)
			_, lastOld := n.use(t, 10*time.Second)
			if onlyOne && lost.Load() != 1 || !onlyOne && lastOld >= 2*time.Second {
				t.Errorf("only one URL hangs: %t; %d requests were lost, and an old answer came %s after the end", onlyOne, lost.Load(), lastOld)
			}
		})
	}
}

func TestTheFirstClientOfAURLAfterAnOutageDoesNotJoinALostRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &troubledNode{source: &troubled{exact: true, ttl: time.Second}, names: []string{"n0", "n1", "n2", "n3"}}
		n.Cache = open(t, nil, cache.Registry{Name: "m", Type: "http", Kind: registry.KindResponse, Source: n.source, Timeout: 30 * time.Second})
		n.use(t, time.Second)
		n.source.trouble.Store(new(trouble(func(string) (time.Duration, error) { return time.Hour, nil })))
		n.use(t, 10*time.Second)
		n.source.mended.Store(true)
		for _, name := range append([]string{"other"}, n.names...) {
			if got := n.read(t.Context(), name); got != "new" {
				t.Errorf("%s: %s", name, got)
			}
		}
	})
}

func TestAFailingSourceGetsNoTryWithoutClients(t *testing.T) {
	inEachShape(t, 20, time.Second, func(t *testing.T, n *troubledNode) {
		n.source.trouble.Store(new(trouble(func(string) (time.Duration, error) { return 0, errRefused })))
		n.use(t, time.Minute)
		time.Sleep(5 * time.Second)
		before := n.source.calls.Load()
		time.Sleep(10 * time.Minute)
		if calls := n.source.calls.Load() - before; calls > 10 {
			t.Errorf("%d calls in ten minutes, want a probe in each", calls)
		}
		n.source.mended.Store(true)
		if got := n.read(t.Context(), "n7"); got != "new" {
			t.Errorf("the first client after the outage gets %s", got)
		}
	})
}

func TestAThrottlingRegistryGetsNoCallDuringItsPause(t *testing.T) {
	for pause, state := range map[time.Duration]string{time.Second: "up", time.Minute: "down"} {
		synctest.Test(t, func(t *testing.T) {
			f := fill(registrytest.NewFake("r"))
			c := open(t, nil, unwatched("r", f))
			wantAnswer(t, c, query("web"), "a")
			f.SetError(&registry.UpstreamError{Status: 429, RetryAfter: pause, Err: errRefused})
			c.Lookup(t.Context(), now("web"))
			f.SetError(nil)
			for i := range 9 {
				time.Sleep(pause / 10)
				asked(c, fmt.Sprint("new", i))
			}
			if got := c.Registries()[0].State; f.Calls("") != 2 || got != state {
				t.Errorf("in a pause of %s, the registry has got %d calls, and is %s", pause, f.Calls("")-2, got)
			}
			time.Sleep(pause / 10)
			wantAnswer(t, c, now("web"), "a")
		})
	}
}

func TestOneSuccessBringsBackWatchesListsAndFollowers(t *testing.T) {
	for client, asks := range map[string]func(*testing.T, *cache.Cache){
		"a lookup": func(_ *testing.T, c *cache.Cache) { asked(c, "web") },
		"a miss":   func(_ *testing.T, c *cache.Cache) { asked(c, "new") },
		"a list": func(t *testing.T, c *cache.Cache) {
			c.Names(t.Context(), &registry.NamesQuery{NoCache: true})
		},
		"a follower": func(*testing.T, *cache.Cache) {},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := fill(registrytest.NewFake("r"))
			c := open(t, nil, watched("r", f))
			wantAnswer(t, c, query("web"), "a")
			if client == "a follower" {
				defer c.Subscribe(registry.Subscribe{Names: []string{"web"}}).Close()
			}
			use := func(d time.Duration) {
				for range d / time.Second {
					time.Sleep(time.Second)
					asks(t, c)
				}
				synctest.Wait()
			}
			use(time.Second)
			watches := f.Watches()
			f.SetError(errRefused)
			use(200 * time.Second)
			f.Put("web", instance("b"))
			f.SetError(nil)
			use(2 * time.Second)
			if got := describe(cached(c, "web")); f.Watches() != watches || !strings.HasPrefix(got, "r: b age") {
				t.Errorf("with %s: %d of %d watches run, and the answer is %s", client, f.Watches(), watches, got)
			}
		})
	}
}

func TestEachMemberTriesOnceASecondAndAllRecover(t *testing.T) {
	inBothWays(t, func(t *testing.T, whole bool) {
		c := newCrew(t, whole, alike, alike, alike)
		use := func(d time.Duration) (calls int) {
			for _, m := range c.mates {
				calls -= m.fake.Calls("")
			}
			for range d / (500 * time.Millisecond) {
				time.Sleep(500 * time.Millisecond)
				for _, m := range c.mates {
					m.answers(askedTwice)
				}
			}
			for _, m := range c.mates {
				calls += m.fake.Calls("")
			}
			return calls
		}
		use(2 * time.Second)
		for _, m := range c.mates {
			m.fake.SetError(errRefused)
		}
		use(time.Minute)
		if calls := use(time.Minute); calls > 3*63 {
			t.Errorf("%d calls in a minute from three members", calls)
		}
		c.put("2")
		for _, m := range c.mates {
			m.fake.SetError(nil)
		}
		use(2 * time.Second)
		for _, m := range c.mates {
			if got := m.answers(asked); got != "2" || !m.Ownership().Registry("r").All[m.id-1].Reaches {
				t.Errorf("member %d answers %s, and says %q", m.id, got, m.degraded())
			}
		}
	})
}
