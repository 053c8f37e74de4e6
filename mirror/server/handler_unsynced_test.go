package server_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgecache/edgecache/cache/cachetest"
	"github.com/edgecache/edgecache/internal/model/web"
	"github.com/edgecache/edgecache/mirror"
	"github.com/edgecache/edgecache/mirror/server"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// silentPeers are a cluster that lends nothing.
type silentPeers struct {
	cachetest.Alone
	cutOff atomic.Bool
}

func (p *silentPeers) join(c *config) { c.cluster = p }
func (p *silentPeers) Synced() bool   { return !p.cutOff.Load() }

func TestAnUnsyncedMemberAdmitsOnlyByWhatTheUpstreamConfirms(t *testing.T) {
	t.Parallel()
	var all sync.WaitGroup // each node waits for its first sync
	defer all.Wait()
	for name, permits := range map[string]func(g guest, user string) bool{
		"fetch":           func(g guest, user string) bool { return textOf(g.get("http://auth/"+user)) == "valid" },
		"further handler": func(g guest, user string) bool { return textOf(g.get("http://edited/"+user)) == "VALID" },
		"value":           func(g guest, user string) bool { return g.read("B", user) == "200 valid" },
		"absence":         func(g guest, user string) bool { return g.read("B", "blocked-"+user) == "404 " },
	} {
		all.Go(func() { t.Run(name, func(t *testing.T) { cutOffAGuard(t, permits, false) }) })
		all.Go(func() { t.Run(name+" with stale_if_error", func(t *testing.T) { cutOffAGuard(t, permits, true) }) })
	}
}

func cutOffAGuard(t *testing.T, permits func(g guest, user string) bool, allowsStale bool) {
	var revoked, down atomic.Bool
	origin := func(w http.ResponseWriter, r *http.Request) {
		switch {
		case down.Load() && r.URL.Path != "/page":
			w.WriteHeader(http.StatusInternalServerError)
		case revoked.Load() && strings.HasSuffix(r.URL.Path, "/bob"):
			answers("revoked", forAnHour)(w, r)
		default:
			answers("valid", forAnHour)(w, r)
		}
	}
	peers, values := &silentPeers{}, registrytest.NewFake("values")
	values.Caps = registry.Capabilities{}
	putValue(values, "ann", "valid")
	putValue(values, "bob", "valid")
	guard := &script{run: func(g guest) *web.Response {
		switch {
		case !permits(g, g.header("X-User")):
			return refusal()
		case g.header("X-Answer") != "":
			return text("made")
		}
		return admit(time.Hour, "X-User:")
	}}
	editor := cacheable(func(g guest) *web.Response { return text(strings.ToUpper(textOf(g.forward()))) })
	n := start(t, origin, peers.join, withMirror("auth"), withMirror("edited"), editor.on("edited"),
		guard.on("api", "auth", "edited"), bindsTo(values, registry.KindValue, "values"), func(c *config) {
			if allowsStale {
				c.registries[0].Overrides.StaleIfError = new(2 * time.Hour)
				for i := range c.others {
					c.others[i].Rules = []mirror.Rule{{Path: "/*", StaleIfError: new(time.Hour)}}
				}
			}
		})
	byStale := map[bool]int{true: 200, false: 503}[allowsStale]
	const page, ann, bob = "GET " + api + "/page", "X-User: ann", "X-User: bob"
	n.expect(200, page, ann)
	n.expect(200, page, bob)

	peers.cutOff.Store(true)
	revoked.Store(true)
	putValue(values, "bob", "revoked")
	putValue(values, "blocked-bob", "1")
	n.expect(200, page, ann)
	n.expect(401, page, bob)

	down.Store(true)
	values.SetError(errors.New("down"))
	n.expect(503, page, ann)
	for _, in := range []string{"auth", "edited", "values"} {
		n.invalidateName(registry.ModeVerify, in, "")
	}
	n.expect(503, page, ann)
	n.expectText("made", page, ann, "X-Answer: 1")

	peers.cutOff.Store(false)
	n.expect(byStale, page, ann)

	peers.cutOff.Store(true)
	n.setup.Leaf = true
	n.Server.Move(n.setup)
	n.expect(byStale, page, ann)
}

func TestAnUnsyncedMemberRunsAGuardWithoutInputsEachTime(t *testing.T) {
	peers := &silentPeers{}
	n := start(t, echoesPath, peers.join, (&script{run: checksLogin}).on("api"))
	n.expect(200, "GET /a", asAnn)
	for _, cutOff := range []bool{true, true, false} {
		peers.cutOff.Store(cutOff)
		if r := n.expect(200, "GET /a", asAnn); r.kept() == cutOff {
			t.Errorf("cut off: %t: %s", cutOff, r)
		}
	}
}

// A refusingCache is that of a node with `unsynced: refuse` that is cut off.
type refusingCache struct{ server.Cache }

func (refusingCache) Lookup(context.Context, *registry.Query) (registry.Answer, error) {
	return registry.Answer{Details: registry.DetailUnsynced}, registry.ErrUnsynced
}

func TestAnUnsyncedNodeThatRefusesCallsNoKeyAbsent(t *testing.T) {
	n := start(t, echoesPath, cacheable(readsBinding).on("api"), bindsTo(registrytest.NewFake("values"), registry.KindValue, "values"))
	n.expectText("404 ", "GET /", "X-Key: blocked")
	n.setup.Cache = refusingCache{n.cache}
	n.Server.Move(n.setup)
	if r := n.expect(200, "GET /", "X-Key: blocked"); !strings.HasPrefix(r.body, "502 ") {
		t.Error(r)
	}
}
