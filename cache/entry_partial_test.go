package cache_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/registry"
)

func partialAnswer() registry.Evidence {
	return registry.Evidence{Asked: time.Now(), Relayed: true, Stale: true, Partial: true}
}

func TestAPartialAnswerReplacesNoWholeOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRelay(registry.Capabilities{})
		c := open(t, nil, unwatched("r", s))
		after := func(id string, e func() registry.Evidence) (registry.Answer, error) {
			time.Sleep(10 * time.Minute)
			s.says(id, e())
			return c.Lookup(t.Context(), query("web"))
		}
		beginsWith(t, "r: a age=0s")(c.Lookup(t.Context(), query("web")))
		beginsWith(t, "r: a stale")(after("a", partialAnswer))
		beginsWith(t, "r: a stale age=10m0s")(after("b", partialAnswer))
		invalidate(t, c, registry.ModeVerify, web)
		beginsWith(t, "r: a stale age=20m0s")(after("b", partialAnswer))
		invalidate(t, c, registry.ModeHard, web)
		beginsWith(t, "r: b stale age=0s partial")(after("b", partialAnswer))
		beginsWith(t, "r: c stale age=0s partial")(after("c", partialAnswer))
		if got := describe(after("d", func() registry.Evidence { return registry.Evidence{} })); got != "r: d age=0s" {
			t.Errorf("%s; want the whole answer", got)
		}
	})
}

func TestAWatchThatSeesAPartialAnswerNeitherReplacesNorRenewsTheWholeOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRelay(watchesAll)
		c := s.followed(t, registry.Revision{})
		s.says("b", partialAnswer())
		s.emits(registry.Event{Kind: registry.EventUpsert, Name: "web", Record: recordOf("b", registry.Revision{})})
		time.Sleep(time.Minute)
		s.says("b", partialAnswer())
		s.emits(registry.Event{Kind: registry.EventAlive})
		beginsWith(t, "r: a stale age=1m0s")(cached(c, "web"))
		s.says("c", registry.Evidence{})
		s.emits(registry.Event{Kind: registry.EventUpsert, Name: "web", Record: recordOf("c", registry.Revision{})}, registry.Event{Kind: registry.EventAlive})
		beginsWith(t, "r: c age=0s")(cached(c, "web"))
	})
}

func TestAPartialAnswerIsStillPartialAfterARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, s := newStore(t), newRelay(registry.Capabilities{})
		c := openOver(t, disk, nil, unwatched("r", s))
		s.says("a", partialAnswer())
		beginsWith(t, "r: a stale age=0s partial")(c.Lookup(t.Context(), query("web")))
		closeCache(t, c)
		c = openOver(t, disk, nil, unwatched("r", s))
		defer c.Close()
		s.says("b", partialAnswer())
		beginsWith(t, "r: b stale age=0s partial")(c.Lookup(t.Context(), query("web")))
	})
}
