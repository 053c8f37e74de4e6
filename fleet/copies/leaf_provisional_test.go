package copies_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
)

func TestAProvisionalAnswerIsFreshOnAFarLeafUntilItsChangeIsPushed(t *testing.T) {
	for _, mode := range []registry.Mode{registry.ModeVerify, registry.ModeHard} {
		synctest.Test(t, func(t *testing.T) {
			f := fake("web")
			m := member(t, nil, polled("r", f))
			site := leafOf(m)
			shop := farLeafOf(site, time.Second)
			shop.says("a", "web")
			for _, n := range []*node{m, site, shop} {
				n.invalidate(mode, "web")
			}
			shop.says("a", "web")
			shop.says("a", "web", onlyCached)
			f.Put("web", instance("b"))
			pass(3 * time.Second)
			shop.says("b", "web", onlyCached)
		})
	}
}

func TestDistanceDoesNotExtendTheTTLOfAProvisionalAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := member(t, func(o *cache.Options) { o.Policy.TTL = 1500 * time.Millisecond }, polled("r", fake("web")))
		leaf := farLeafOf(m, time.Second)
		leaf.says("a stale", "web")
		m.invalidate(registry.ModeVerify, "web")
		leaf.invalidate(registry.ModeVerify, "web")
		leaf.says("a stale", "web")
	})
}
