package cache_test

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/internal/model/ownership"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/registry/registrytest"
)

// A tagging registry lists the name a with one tag.
type tagging struct {
	*registrytest.Fake
	tag atomic.Value
}

func (s *tagging) ListedTags() map[string][]string {
	return map[string][]string{"a": {s.tag.Load().(string)}}
}

func (s *tagging) wrap(r *cache.Registry) {
	withWatchedList(r)
	s.tag.Store("old")
	s.Fake, r.Source = r.Source.(*registrytest.Fake), s
	s.Alive = time.Second
}

func TestAPeersListHasTheTags(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var own, theirs tagging
		c := newCrew(t, true, own.wrap, theirs.wrap)
		cut, peer := c.mates[0], c.mates[1]
		want := func(when, tag string) uint64 {
			t.Helper()
			tags, index, ok := cut.ListedTags(registry.Key{Registry: "r", Name: "a"})
			if !ok || !slices.Equal(tags, []string{tag}) {
				t.Fatalf("%s: the tags are %q (known: %t), want %q", when, tags, ok, tag)
			}
			return index
		}
		loseRegistry(cut)
		first := want("without the registry", "old")

		follower := cut.Subscribe(registry.Subscribe{Prefix: new(""), Lists: true})
		defer follower.Close()
		theirs.tag.Store("new")
		time.Sleep(3 * time.Second)
		second := want("after a change of the tags alone", "new")
		select {
		case <-follower.Wake():
		default:
			t.Error("a client that follows the list was not woken")
		}
		time.Sleep(5 * time.Second)
		if third := want("later", "new"); second == first || third != second {
			t.Errorf("the index went from %d to %d with the change, and to %d without one", first, second, third)
		}

		r := ownership.ListRequest{Registry: "r", Fingerprint: peer.Fingerprint("r")}
		if list, ok := peer.CopyList(r); !ok || list.Tags != nil || list.TagsDigest != 0 {
			t.Errorf("an older node gets %+v, %t", list, ok)
		}

		own.tag.Store("newer")
		cut.fake.SetError(nil)
		time.Sleep(time.Minute)
		want("with the registry back", "newer")
	})
}

func TestAPeersOlderTagsUndoNoInvalidation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var own, theirs tagging
		c := newCrew(t, true, own.wrap, theirs.wrap)
		cut := c.mates[0]
		loseRegistry(cut)
		cut.RaiseAll(registry.ModeVerify)
		cut.mustList("a", "has it")
		c.change(func() { cut.behind = true })
		theirs.tag.Store("from before")
		time.Sleep(3 * time.Second)
		if tags, _, _ := cut.ListedTags(registry.Key{Registry: "r", Name: "a"}); !slices.Equal(tags, []string{"old"}) {
			t.Errorf("the tags are %q", tags)
		}
	})
}
