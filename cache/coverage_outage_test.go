package cache_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/traffic"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A drill sends a read every second to its nodes in turn, and then compares their forecast with an outage.
type drill struct {
	t      *testing.T
	source cache.Registry
	fail   func()
	name   func(i int) string
	nodes  []*cache.Cache
	each   func(i int) // may be nil

	ledgers map[*cache.Cache]*traffic.Ledger
	sent    int
}

const tailNames = 3000

func longTail(format string) func(int) string {
	zipf := rand.NewZipf(rand.New(rand.NewPCG(1, 2)), 1.01, 1, tailNames-1)
	return func(int) string { return fmt.Sprintf(format, zipf.Uint64()) }
}

func mirrorDrill(t *testing.T, ttl time.Duration) *drill {
	o := newOrigin(ttl)
	o.needs(10 * time.Millisecond)
	return &drill{t: t, source: mirrorOf(o), fail: func() { o.failsWith(errRefused) }, name: longTail("item/%d#")}
}

func registryDrill(t *testing.T) *drill {
	f := registrytest.NewFake("r")
	for i := range tailNames {
		f.Put(fmt.Sprint("s", i), instance("a"))
	}
	return &drill{t: t, source: unwatched("r", f), fail: func() { f.SetError(errRefused) }, name: longTail("s%d")}
}

func (d *drill) alone() { d.nodes = []*cache.Cache{open(d.t, nil, d.source)} }

// withDisk loses all of its memory every minute.
func (d *drill) withDisk(s *testStore) {
	c := openOver(d.t, s, nil, d.source)
	d.t.Cleanup(func() { c.Close() })
	d.nodes, d.each = []*cache.Cache{c}, func(i int) {
		if i%60 == 0 {
			cache.Squeeze(c)
		}
	}
}

func (d *drill) asMembers() {
	clusters := []*onePeerCluster{{}, {}}
	for _, l := range clusters {
		l.synced, l.self = true, open(d.t, func(o *cache.Options) { o.Members = l }, d.source)
		d.nodes = append(d.nodes, l.self)
	}
	clusters[0].peer, clusters[1].peer = clusters[1].self, clusters[0].self
}

func (d *drill) asLeaf() {
	parent := open(d.t, nil, d.source)
	d.nodes = []*cache.Cache{parent}
	d.read(2000) // so that the parent's copies are older than the leaf's
	leaf, link := leafOf(d.t, parent)
	d.nodes, d.fail = []*cache.Cache{leaf}, func() { link.cutOff.Store(true) }
}

// read returns the percentage that is answered.
func (d *drill) read(n int) float64 {
	if d.ledgers == nil {
		d.ledgers = map[*cache.Cache]*traffic.Ledger{}
	}
	answered := 0
	for range n {
		c, q := d.nodes[d.sent%len(d.nodes)], request(d.name(d.sent))
		if d.ledgers[c] == nil {
			d.ledgers[c] = traffic.NewLedger(d.source.Name)
		}
		q.Registry, q.Kind = d.source.Name, d.source.Kind
		next := time.After(time.Second)
		a, err := c.Lookup(d.t.Context(), q)
		if err == nil {
			answered++
		}
		d.ledgers[c].Count(&traffic.Request{Source: q.Registry, Name: q.Name, URL: q.Kind == registry.KindResponse, Outcome: traffic.OfLookup(&a, err)})
		d.ledgers[c].Expire(time.Now())
		<-next
		// A refresh may be due at this very moment. If the scheduler chose between a hit and a miss,
		// the ledger would draw another sample with the same seed.
		synctest.Wait()
		if d.each != nil {
			d.each(d.sent)
		}
		d.sent++
	}
	return 100 * float64(answered) / float64(n)
}

func (d *drill) forecast(c *cache.Cache) registry.Coverage {
	return c.Coverage(d.t.Context(), d.ledgers[c].Sample, func(string) *mirror.Options { return nil })[0]
}

func (d *drill) compare() {
	d.read(4000)
	var reads, answered uint64
	for _, c := range d.nodes {
		f := d.forecast(c)
		reads, answered = reads+f.Reads, answered+f.Answered
	}
	d.fail()
	said, got := 100*float64(answered)/float64(reads), d.read(900)
	if d.t.Logf("forecast %.0f %%, outage %.0f %%", said, got); !(math.Abs(said-got) <= 10) {
		d.t.Error("these are more than 10 points apart")
	}
}

func TestTheForecastIsNearTheOutage(t *testing.T) {
	sources := map[string]func(*testing.T) *drill{
		"responses with a TTL":    func(t *testing.T) *drill { return mirrorDrill(t, time.Minute) },
		"responses without a TTL": func(t *testing.T) *drill { return mirrorDrill(t, 0) },
		"records":                 registryDrill,
	}
	shapes := map[string]func(*drill){
		"alone":         (*drill).alone,
		"members":       (*drill).asMembers,
		"a leaf":        (*drill).asLeaf,
		"little memory": func(d *drill) { d.withDisk(newStore(d.t)) },
		"after a restart": func(d *drill) {
			s := newStore(d.t)
			d.withDisk(s)
			d.read(4000)
			closeCache(d.t, d.nodes[0])
			d.withDisk(s)
		},
		"with purges": func(d *drill) {
			d.alone()
			name, purging := d.name, true
			fail := d.fail
			d.fail = func() { fail(); purging = false }
			d.each = func(i int) {
				if purging && i%5 == 0 {
					invalidate(d.t, d.nodes[0], registry.ModeHard, registry.Selector{Key: registry.Key{Registry: d.source.Name, Name: name(i)}})
				}
			}
		},
	}
	for source, begin := range sources {
		for shape, arrange := range shapes {
			t.Run(source+"/"+shape, func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					d := begin(t)
					arrange(d)
					d.compare()
				})
			})
		}
	}
}

func TestTheForecastSeesThatACopyAnswersNobody(t *testing.T) {
	for name, next := range map[string]func(i int) string{
		"a token for each job": func(i int) string { return fmt.Sprintf("item/%d#@=%032d", i%5, i/20) },
		"a moving time":        func(i int) string { return fmt.Sprintf("range?end=%d#", i%2*(i/15)) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := mirrorDrill(t, time.Hour)
				d.name = next
				d.alone()
				d.compare()
			})
		})
	}
}

func TestACopyThatHadBecomeTooOldIsNotOneFromBefore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := mirrorDrill(t, 0)
		d.name = func(i int) string { return fmt.Sprint(i%2000, "#") }
		d.nodes = []*cache.Cache{open(t, func(o *cache.Options) { o.StaleIfError = 20 * time.Minute }, d.source)}
		d.read(4000)
		if f := d.forecast(d.nodes[0]); f.Answered > 0 || f.Groups[0].Cause != "too_old" || f.Groups[0].Remedy == "" {
			t.Errorf("got %+v", f)
		}
	})
}

func TestABriefCopyHasNoBody(t *testing.T) {
	withMirror(t, time.Hour, func(t *testing.T, c *cache.Cache, _ *httpOrigin) {
		time.Sleep(time.Minute)
		ask := registry.Ask{Key: registry.Key{Registry: "m", Name: page}, Source: c.Fingerprint("m"), Any: true, Brief: true}
		if cp, ok := c.Copy(ask); !ok || len(cp.Record.Document) > 0 || cp.HeldFor != time.Minute {
			t.Errorf("got %t, %+v", ok, cp)
		}
	})
}
