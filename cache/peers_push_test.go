package cache_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
)

// A pusher is a cluster that notes the last record that its peers would get.
type pusher struct {
	teller
	cache  *cache.Cache
	pushed atomic.Pointer[registry.Record]
}

func (p *pusher) Publish(*registry.Invalidation, bool) {}

func (p *pusher) Push(asks []registry.Ask) {
	for _, a := range asks {
		if cp, ok := p.cache.Copy(a); ok && cp.Fresh {
			p.pushed.Store(cp.Record)
		}
	}
}

func TestAChangeAfterAnInvalidationIsPushed(t *testing.T) {
	for _, mode := range []registry.Mode{registry.ModeSoft, registry.ModeVerify, registry.ModeHard} {
		synctest.Test(t, func(t *testing.T) {
			f, cluster := fill(each("r")), &pusher{}
			cluster.cache = open(t, func(o *cache.Options) { o.Members, o.RefreshAhead = cluster, 0 }, watched("r", f))
			askedTwice(cluster.cache, "web")
			synctest.Wait()
			invalidate(t, cluster.cache, mode, registry.Selector{All: true})
			f.Put("web", instance("changed"))
			synctest.Wait()
			if rec := cluster.pushed.Load(); rec == nil || rec.Instances[0].ID != "changed" {
				t.Errorf("%s: the peers got %+v", mode, rec)
			}
		})
	}
}
