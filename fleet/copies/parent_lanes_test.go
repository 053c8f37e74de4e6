package copies_test

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/ask"
	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// slowRate is 256 kbit/s.
const slowRate = 32_000

func slowLeafOf(parent *node) *node {
	n := orphan(parent.t)
	n.rate = slowRate
	n.connect(parent)
	pass(time.Second)
	return n
}

// noisy returns a record with one instance, which compresses to about so many bytes.
func noisy(name, id string, bytes int) *registry.Record {
	noise := make([]byte, bytes)
	rand.NewChaCha8([32]byte([]byte(fmt.Sprintf("%32s", name+id)))).Read(noise)
	return &registry.Record{Key: registry.Key{Name: name}, Instances: []registry.Instance{instance(id)},
		Document: fmt.Appendf(nil, `"%x"`, noise), Wishes: registry.NoWishes}
}

// question asks the parent past the cache, and returns how long that took.
func (n *node) question(parent *node, name string, renews bool) (ask.Answer, time.Duration) {
	began := time.Now()
	a, err := n.Ask(n.t.Context(), ask.Question{Key: registry.Key{Registry: "r", Name: name}, Shape: parent.Bequeath(nil)[0].Shape,
		Renews: renews, Timeout: time.Minute})
	if err != nil || a.Record == nil {
		n.t.Errorf("%s: %+v, %v", name, a, err)
	}
	return a, time.Since(began)
}

func TestShortAnswersOvertakeLongOnesAndThoseForWhichNobodyWaits(t *testing.T) {
	testkit.WithoutRace(t)
	synctest.Test(t, func(t *testing.T) {
		f, background := fake("small"), numbered(100)
		f.PutRecord(noisy("long", "a", 600_000))
		f.PutRecord(noisy("medium", "a", 30_000))
		for i, name := range background {
			f.PutRecord(noisy(name, "a", 2000+i%2*10_000))
		}
		m := member(t, nil, polled("r", f))
		leaf := slowLeafOf(m)
		var asking sync.WaitGroup
		for _, name := range background {
			asking.Go(func() { leaf.question(m, name, true) })
		}
		pass(time.Second)
		for _, row := range []struct {
			name string
			most time.Duration
		}{{"long", 32 * time.Second}, {"medium", 3 * time.Second}, {"small", time.Second / 2}} {
			asking.Go(func() {
				if _, took := leaf.question(m, row.name, false); took > row.most {
					t.Errorf("%s took %v", row.name, took)
				}
			})
			pass(time.Second / 2)
		}
		asking.Wait()
	})
}

func TestAShortRecordDoesNotOvertakeTheLongOneThatItReplaces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fake("web")
		leaf := slowLeafOf(member(t, nil, watched("r", f)))
		leaf.says("a", "web")
		pass(time.Second)
		f.PutRecord(noisy("web", "b", 100_000))
		pass(time.Second)
		f.Put("web", instance("c"))
		pass(4 * time.Second)
		leaf.says("c", "web", onlyCached)
	})
}

func TestNewsOfAllNamesFollowsTheRecordThatItOvertakes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := fake("web")
		m := member(t, func(o *cache.Options) { o.TTL = time.Hour }, watched("r", f))
		leaf := slowLeafOf(m)
		leaf.says("a", "web")
		pass(time.Second)
		f.PutRecord(noisy("web", "b", 100_000))
		pass(time.Second)
		m.parent.Hear(ask.News{})
		pass(time.Second)
		before := leaf.heard.Load()
		if pass(5 * time.Second); leaf.heard.Load() == before {
			t.Error("the leaf takes the record for newer than the news")
		}
	})
}

func TestARecordThatChangesFasterThanItCrossesNeitherStarvesNorPilesUp(t *testing.T) {
	testkit.WithoutRace(t)
	synctest.Test(t, func(t *testing.T) {
		f := fake("web")
		m := member(t, nil, watched("r", f))
		leaf := slowLeafOf(m)
		leaf.says("a", "web")
		var asking sync.WaitGroup
		for i := range 60 { // each takes 2 s
			f.PutRecord(noisy("web", fmt.Sprint(i), 60_000))
			if pass(time.Second / 2); i == 10 {
				asking.Go(func() {
					if _, took := leaf.question(m, "web", false); took > 5*time.Second {
						t.Errorf("an answer took %v", took)
					}
				})
			}
		}
		pass(5 * time.Second)
		leaf.says("59", "web", onlyCached)
		asking.Wait()
	})
}
