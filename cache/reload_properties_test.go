package cache_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A varied source gives the answers of another with the test's directives and evidence.
type varied struct {
	registry.Source
	can registry.Capabilities

	mu         sync.Mutex // protects the fields below
	directives registry.Freshness
	evidence   registry.Evidence
}

func (s *varied) Can() registry.Capabilities { return s.can }

func (s *varied) Lookup(ctx context.Context, name string, _ *registry.Record) (*registry.Record, error) {
	rec, err := s.Source.Lookup(ctx, name, nil)
	s.mu.Lock()
	defer s.mu.Unlock()
	if registry.Attest(ctx, s.evidence); rec != nil {
		rec.Wishes = s.directives
	}
	return rec, err
}

// A life is a cache with one registry, and a random past.
type life struct {
	t      *testing.T
	random *rand.Rand
	store  *testStore
	cache  *cache.Cache
	r      cache.Registry
	policy cache.Policy
	feeds  []ownership.Lease
	fake   *registrytest.Fake
	origin *httpOrigin
	varied *varied
}

var lifeNames = []string{"a#", "b#", "c#"}

// lifeTypes has one type of registry for each way in which the cache treats sources.
var lifeTypes = map[string]func(*life){
	"asked":         func(l *life) { l.vary(l.fake, registry.Capabilities{}) },
	"ordered":       func(l *life) { l.vary(l.fake, registry.Capabilities{Ordered: true}) },
	"replica":       func(l *life) { l.vary(l.fake, registry.Capabilities{Replica: true}) },
	"watched whole": func(l *life) { l.r.Watch, l.r.WarmAll = true, true },
	"watched names": func(l *life) { l.r.Watch, l.fake.Caps = true, each("r").Caps },
	"mirror": func(l *life) {
		l.r.Kind = registry.KindResponse
		l.vary(l.origin, registry.Capabilities{Exact: true})
	},
}

func (l *life) vary(s registry.Source, can registry.Capabilities) {
	l.varied.Source, l.varied.can, l.r.Source = s, can, l.varied
}

func oneOf[T any](l *life, choices ...T) T { return choices[l.random.IntN(len(choices))] }

// forLives runs check some times in each of many lives.
func forLives(t *testing.T, check func(*life)) {
	seed := newSeed(t)
	for name, setUp := range lifeTypes {
		t.Run(name, func(t *testing.T) {
			for i := range uint64(25) {
				synctest.Test(t, func(t *testing.T) {
					l := &life{t: t, random: rand.New(rand.NewPCG(seed, i)), store: newStore(t), fake: registrytest.NewFake("r"),
						origin: newOrigin(0), varied: &varied{directives: registry.NoWishes}, policy: cache.Defaults().Policy}
					l.r = unwatched("r", l.fake)
					setUp(l)
					l.policy.TTL = oneOf(l, 10*time.Second, 10*time.Minute)
					l.policy.StaleIfError = oneOf(l, 0, time.Minute, 24*time.Hour, 24*time.Hour)
					l.start()
					defer func() { l.cache.Close() }()
					for range 4 {
						for range 12 {
							l.step()
						}
						check(l)
					}
				})
			}
		})
	}
}

func (l *life) start() {
	l.cache = openOver(l.t, l.store, func(o *cache.Options) { o.Policy = l.policy }, l.r)
	l.cache.SetFeeds(l.feeds)
	synctest.Wait()
}

func (l *life) step() {
	name, id := oneOf(l, lifeNames...), fmt.Sprint(l.random.IntN(3))
	switch l.random.IntN(12) {
	case 0, 1:
		l.fake.Put(name, instance(id))
		l.origin.has(id)
	case 2:
		oneOf(l, l.fake.Remove, l.fake.Vanish, l.fake.SetEmpty)(name)
	case 3:
		l.fail(oneOf(l, nil, nil, errRefused))
	case 4:
		invalidate(l.t, l.cache, oneOf(l, registry.ModeSoft, registry.ModeVerify, registry.ModeHard), registry.Selector{Key: registry.Key{Registry: "r", Name: name}})
	case 5:
		l.feeds = []ownership.Lease{{Feed: "f", Registry: "r", Alive: oneOf(l, true, false)}}
		l.cache.SetFeeds(l.feeds)
	case 6:
		l.varyAnswers()
	case 7:
		time.Sleep(oneOf(l, time.Second, 4*time.Second, 20*time.Second, 2*time.Minute))
	default:
		l.lookUp(name)
	}
	synctest.Wait()
}

func (l *life) varyAnswers() {
	window := func() time.Duration { return oneOf(l, registry.Unsaid, 0, 8*time.Second, time.Hour) }
	kept := relayed(oneOf(l, time.Minute, 48*time.Hour))
	kept.Until = time.Now().Add(time.Hour)
	l.varied.mu.Lock()
	defer l.varied.mu.Unlock()
	l.varied.directives = registry.Freshness{TTL: window(), StaleWhileRevalidate: window(), StaleIfError: window()}
	l.varied.evidence = oneOf(l, registry.Evidence{}, registry.Evidence{}, relayed(time.Minute), kept, partialAnswer())
}

func (l *life) fail(err error) {
	l.fake.SetError(err)
	if l.origin.failsWith(err); err != nil {
		l.fake.DropWatches(err)
	}
}

func (l *life) query(name string) *registry.Query {
	return &registry.Query{Registry: "r", Kind: l.r.Kind, Name: name, MaxAge: -1, Timeout: 5 * time.Second}
}

func (l *life) lookUp(name string) (registry.Answer, error) {
	return l.cache.Lookup(l.t.Context(), l.query(name))
}

// verdicts returns all that the cache says of its entries.
func (l *life) verdicts() string {
	var b strings.Builder
	rows, _ := l.cache.Entries(registry.EntriesQuery{})
	fmt.Fprintf(&b, "%+v\n", rows)
	for _, name := range lifeNames {
		a := l.cache.Explain(l.query(name), "r")[0]
		fmt.Fprintln(&b, name, a.State, a.Because, a.Confirmed, a.Fresh, a.Served)
	}
	return b.String()
}

func TestAnUnchangedReloadChangesNoVerdictAndCostsNoEntry(t *testing.T) {
	forLives(t, func(l *life) {
		r, o, before := l.r, cache.Defaults(), l.verdicts()
		r.KeepSource, o.Policy = r.Watch || oneOf(l, true, false, false), l.policy
		if err := l.cache.Reload([]cache.Registry{r}, o); err != nil {
			l.t.Fatal(err)
		}
		if synctest.Wait(); l.verdicts() != before {
			l.t.Fatalf("before:\n%safter:\n%s", before, l.verdicts())
		}
	})
}

func TestARestartImprovesNoVerdict(t *testing.T) {
	forLives(t, func(l *life) {
		name := oneOf(l, lifeNames...)
		l.fail(errRefused)
		synctest.Wait()
		was, wasErr := l.lookUp(name)
		before := l.verdicts()
		closeCache(l.t, l.cache)
		l.start()
		is, err := l.lookUp(name)
		l.fail(nil)
		if err != nil {
			return
		}
		younger, fresher := is.Age < was.Age, was.Stale && !is.Stale || is.TTL > max(was.TTL, 0)
		whole := was.Details&^is.Details&registry.DetailPartial != 0
		if wasErr != nil || younger || fresher || whole {
			l.t.Fatalf("%s: before: %s, ttl %s; after: %s, ttl %s\n%+v\n%s", name, describe(was, wasErr), was.TTL, describe(is, err), is.TTL, l.policy, before)
		}
	})
}
