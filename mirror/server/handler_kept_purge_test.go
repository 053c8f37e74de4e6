package server_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/registry"
)

func TestAPurgeOfTheWholeMirrorEndsWhatHasNoInputs(t *testing.T) {
	own := registry.Key{Registry: "api"}
	for _, s := range []*script{{run: checksLogin}, cacheable(func(guest) *web.Response { return text("made") })} {
		n := start(t, echoesPath, s.on("api"), withMirror("other"))
		n.expect(200, "GET "+api+"/a", asAnn)
		for selector, ends := range map[registry.Selector]bool{
			{All: true}: true, {Key: own}: true,
			{Key: own, Prefix: "b"}: false, {Tag: "b"}: false, {Key: registry.Key{Registry: "other"}}: false,
		} {
			for _, mode := range []registry.Mode{registry.ModeSoft, registry.ModeVerify, registry.ModeHard} {
				n.cache.Apply(&registry.Invalidation{Mode: mode, Selectors: []registry.Selector{selector}})
				if first, second := n.expect(200, "GET "+api+"/a", asAnn), n.expect(200, "GET "+api+"/a", asAnn); first.kept() == ends || !second.kept() {
					t.Errorf("after %v of %+v:\n%s\n%s", mode, selector, first, second)
				}
			}
		}
	}
}

func TestACallThatAPurgeOvertakesLeavesNoVerdict(t *testing.T) {
	var once atomic.Pointer[node]
	s := &script{run: func(guest) *web.Response {
		n := once.Swap(nil)
		if n == nil {
			return refusal()
		}
		n.invalidateName(registry.ModeHard, "api", "")
		return admit(time.Hour)
	}}
	n := start(t, echoesPath, s.on("api"))
	once.Store(n)
	n.expect(200, "GET /a")
	n.expect(401, "GET /a")
}
