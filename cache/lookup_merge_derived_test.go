package cache_test

import (
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

func TestIndexNeverFallsWhenTheDerivedAnswerIsEvicted(t *testing.T) {
	a, b := fill(registrytest.NewFake("a")), registrytest.NewFake("b")
	const others = 1000
	name := func(i int) string {
		return "n" + string(rune('a'+i%26)) + string(rune('a'+i/26%26)) + string(rune('a'+i/676))
	}
	for i := range others {
		b.Put(name(i), instance("x"))
	}
	b.Put("web", instance("b"))
	c := open(t, func(o *cache.Options) { o.Memory, o.TTL, o.NegativeTTL = 1<<20, time.Hour, time.Hour }, unwatched("b", b), unwatched("a", a))
	look := func(n string) registry.Answer {
		answer, err := c.Lookup(t.Context(), query(n))
		if err != nil {
			t.Fatal(err)
		}
		return answer
	}
	look("web")
	b.Vanish("web")
	q := query("web")
	q.Registry = "b"
	invalidate(t, c, registry.ModeVerify, web)
	last := look("web").Index // from a, whose record is newer or has got a higher index
	b.Put("web", instance("b"))
	invalidate(t, c, registry.ModeHard, registry.Selector{Key: registry.Key{Registry: "b", Name: "web"}})
	last = max(last, look("web").Index)
	b.Vanish("web")
	invalidate(t, c, registry.ModeVerify, registry.Selector{Key: registry.Key{Registry: "b", Name: "web"}})
	last = max(last, look("web").Index) // a again, although the record's own index is much lower
	for range 5 {
		for i := range others {
			look(name(i))
		}
	}
	if got := look("web").Index; got < last {
		t.Errorf("index %d after its derived answer was evicted, %d before", got, last)
	}
}
