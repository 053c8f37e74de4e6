package cache_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
)

func noStore() registry.Freshness {
	w := registry.NoWishes
	w.NoStore = true
	return w
}

func TestAnAnswerThatIsNotStoredEndsTheOldOneEverywhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, disk, cluster := new(scripted).gives("old", registry.NoWishes), newStore(t), &teller{}
		c := openOver(t, disk, func(o *cache.Options) { o.Members = cluster }, unwatched("r", s))
		defer closeCache(t, c)
		key := registry.Key{Registry: "r", Name: "web"}
		wantAnswer(t, c, query("web"), "old")
		time.Sleep(time.Second)
		if disk.stored(key) == nil {
			t.Fatal("the old answer is not on disk")
		}
		s.gives("new", noStore())
		first := wantAnswer(t, c, now("web"), "new")
		if mode := cluster.strictest(); mode != registry.ModeHard {
			t.Errorf("the other nodes are told with the mode %v", mode)
		}
		time.Sleep(time.Minute)
		if a := wantAnswer(t, c, query("web"), "new"); a.Index != first.Index || a.TTL != 0 || a.Hit {
			t.Errorf("index %d after %d, fresh for %s, hit %t; want the same index, and nothing to keep", a.Index, first.Index, a.TTL, a.Hit)
		}
		if disk.stored(key) != nil || cluster.strictest() != registry.ModeNone {
			t.Error("the disk still has an answer, or the other nodes were told twice")
		}
		s.errs(errIO)
		wantAnswer(t, c, query("web"), "registry failed")
	})
}

func TestFollowersHearOfEachAnswerThatIsNotStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := new(scripted).gives("old", registry.NoWishes)
		c := open(t, nil, unwatched("r", s))
		wantAnswer(t, c, query("web"), "old")
		sub := c.Subscribe(registry.Subscribe{Names: []string{"web"}})
		defer sub.Close()
		for i, id := range []string{"a", "b", "b"} {
			s.gives(id, noStore())
			time.Sleep(time.Minute)
			if names, _, _ := sub.Take(nil); (len(names) == 1) != (i < 2) {
				t.Errorf("answer %d: the follower hears of %q", i, names)
			}
		}
	})
}

func TestWhatWasWithdrawnOnPurposeIsBelievedAtOnceOnAllNodes(t *testing.T) {
	for want, withdrawn := range map[string]func() (*registry.Record, error){
		"not found": func() (*registry.Record, error) { return nil, registry.ErrDeleted },
		"": func() (*registry.Record, error) {
			return &registry.Record{Deliberate: true, Wishes: registry.NoWishes}, nil
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, cluster := new(scripted).gives("a", registry.NoWishes), &teller{}
			c := open(t, func(o *cache.Options) { o.Members = cluster }, unwatched("r", s))
			wantAnswer(t, c, query("web"), "a")
			s.set(withdrawn)
			for _, told := range []registry.Mode{registry.ModeVerify, registry.ModeNone} {
				wantAnswer(t, c, now("web"), want)
				if mode := cluster.strictest(); mode != told {
					t.Errorf("the other nodes are told with the mode %v, want %v", mode, told)
				}
			}
		})
	}
}
