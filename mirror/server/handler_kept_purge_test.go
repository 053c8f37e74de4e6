package server_test

import (
	"net/http"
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

func TestAnInvalidationOfOneHostEndsOnlyThatHostsResultsAndPuts(t *testing.T) {
	fetches := cacheable(func(g guest) *web.Response {
		return g.send(web.Request{Method: http.MethodGet, URL: g.URL(), Inherits: true})
	})
	for name, s := range map[string]*script{"a fetch": fetches, "a put": remembers(forAnHour)} {
		n := start(t, echoesPath, s.on("api"), func(c *config) {
			c.mirror.PreserveHost = true
			c.mirror.ServerNames = []string{"a.example", "b.example"}
		})
		read := func(host string) reply {
			return n.dial().send("GET /a HTTP/1.1\r\nHost: " + host + "\r\n\r\n").reply("GET")
		}
		for range 3 {
			read("a.example")
			read("b.example")
		}
		ofOne := registry.Selector{Key: registry.Key{Registry: "api"}, Prefix: "a#", Host: "a.example"}
		n.cache.Apply(&registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{ofOne}})
		if own, other := read("a.example"), read("b.example"); own.hit() || !other.hit() {
			t.Errorf("with %s:\n%s\n%s", name, own, other)
		}
	}
}
