package cache_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
)

func TestPrivateAnswersAreForTheCallersWaitingNow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls := 0
		source := registry.SourceFunc(func(context.Context, string, *registry.Record) (*registry.Record, error) {
			calls++
			w := registry.NoWishes
			w.NoStore = true
			return &registry.Record{Instances: []registry.Instance{instance(fmt.Sprint(calls))}, Wishes: w}, nil
		})
		c := open(t, nil, cache.Registry{Name: "r", Kind: registry.KindService, Source: source})
		for want := 1; want <= 2; want++ {
			if a, err := c.Lookup(t.Context(), query("web")); err != nil || ids(a) != fmt.Sprint(want) || a.Stored {
				t.Errorf("lookup %d: %s stored=%t, %v", want, ids(a), a.Stored, err)
			}
		}
	})
}

// A registry may confirm an answer for the last time, because its end is near.
func TestAnswerThatIsConfirmedAsPrivateIsNotFreshForLonger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := registry.SourceFunc(func(_ context.Context, _ string, have *registry.Record) (*registry.Record, error) {
			w := registry.NoWishes
			w.TTL = 10 * time.Second
			if have != nil {
				w.TTL, w.NoStore = 100*time.Millisecond, true
				return nil, &registry.NotModified{Wishes: w}
			}
			return &registry.Record{Instances: []registry.Instance{instance("a")}, Wishes: w}, nil
		})
		c := open(t, nil, cache.Registry{Name: "r", Kind: registry.KindService, Source: source})
		c.Lookup(t.Context(), query("web"))
		time.Sleep(10*time.Second + time.Millisecond)
		for range 2 {
			a, err := c.Lookup(t.Context(), query("web"))
			if err != nil || a.Hit || a.Stored || !a.Record.Wishes.NoStore {
				t.Errorf("%s; want an answer of the registry that nobody keeps", describe(a, err))
			}
		}
	})
}

func TestOlderRecordNeverReplacesANewerAbsence(t *testing.T) {
	for _, mode := range []registry.Mode{registry.ModeSoft, registry.ModeVerify} {
		synctest.Test(t, func(t *testing.T) {
			c, s := holding(t)
			var callers sync.WaitGroup
			background(t, c, &callers)
			older := <-s
			invalidate(t, c, mode, web)
			background(t, c, &callers)
			(<-s).saysAbsent()
			synctest.Wait()
			older.says("ghost")
			callers.Wait()
			if a, err := c.Lookup(t.Context(), query("web")); !errors.Is(err, registry.ErrNotFound) || !a.Hit {
				t.Errorf("%s: %s, %v; want the newer answer, which is absence", mode, ids(a), err)
			}
		})
	}
}

func TestOlderAnswersChangeNothingOfANewerRecord(t *testing.T) {
	for what, end := range map[string]func(heldCall){"absent": heldCall.saysAbsent, "failed": heldCall.fails} {
		synctest.Test(t, func(t *testing.T) {
			c, s := holding(t)
			var callers sync.WaitGroup
			background(t, c, &callers)
			older := <-s
			invalidate(t, c, registry.ModeSoft, web)
			background(t, c, &callers)
			(<-s).says("a")
			synctest.Wait()
			end(older)
			callers.Wait()
			if a, err := c.Lookup(t.Context(), query("web")); err != nil || ids(a) != "a" || a.Stale || a.Details != 0 {
				t.Errorf("%s: %s; want a, fresh", what, describe(a, err))
			}
		})
	}
}

func TestAnswerOlderThanAForgottenInvalidationIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := holding(t)
		var callers sync.WaitGroup
		background(t, c, &callers)
		older := <-s
		invalidate(t, c, registry.ModeSoft, web)
		invalidate(t, c, registry.ModeSoft, others()...)
		older.saysAbsent()
		callers.Wait()
		background(t, c, &callers)
		select {
		case call := <-s:
			call.says("a")
		default:
			t.Error("an absence from before the invalidation is remembered")
		}
		callers.Wait()
	})
}

func TestAnswerOlderThanAForgottenHardInvalidationIsNeverServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := holding(t)
		var callers sync.WaitGroup
		q := query("web")
		q.Timeout = time.Hour
		callers.Go(func() {
			if a, err := c.Lookup(t.Context(), q); err != nil || ids(a) != "new" {
				t.Errorf("%s; want new", describe(a, err))
			}
		})
		older := <-s
		invalidate(t, c, registry.ModeHard, web)
		invalidate(t, c, registry.ModeSoft, others()...)
		older.says("old")
		(<-s).says("new")
		callers.Wait()
	})
}

// others returns selectors of so many names that the generations of all names
// that were invalidated before are forgotten.
func others() []registry.Selector {
	list := make([]registry.Selector, 70_000)
	for i := range list {
		list[i].Key.Name = fmt.Sprint("other-", i)
	}
	return list
}

func TestKeysThatVanishWithoutADeletionAreKeptForTheGrace(t *testing.T) {
	for index, kept := range map[uint64]bool{1: true, 8: false} {
		synctest.Test(t, func(t *testing.T) {
			document, revision := `[{"Key":"a/b","ModifyIndex":7}]`, registry.Revision{Order: 7}
			var mu sync.Mutex // protects the two above
			source := registry.SourceFunc(func(context.Context, string, *registry.Record) (*registry.Record, error) {
				mu.Lock()
				defer mu.Unlock()
				return &registry.Record{Document: []byte(document), Revision: revision, Wishes: registry.NoWishes}, nil
			})
			c := open(t, nil, cache.Registry{Name: "r.kv", Kind: registry.KindKeys, Source: source})
			hasKeys := func(maxAge time.Duration) bool {
				a, err := c.Lookup(t.Context(), &registry.Query{Registry: "r.kv", Name: "a/...", Kind: registry.KindKeys, MaxAge: maxAge})
				return err == nil && len(a.Record.Document) > 2
			}
			hasKeys(0)
			mu.Lock()
			document, revision = "[]", registry.Revision{Epoch: 1, Order: index}
			mu.Unlock()
			time.Sleep(time.Second)
			if hasKeys(0); hasKeys(-1) != kept {
				t.Errorf("index %d after 7: kept is not %t", index, kept)
			}
			time.Sleep(cache.Defaults().Empty.Grace + time.Minute)
			if hasKeys(0); hasKeys(-1) {
				t.Errorf("index %d after 7: the keys outlast the grace", index)
			}
		})
	}
}

func TestAnEmptyListOfToolsMustBeRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := each("r")
		f.Caps.PushEmpty = true
		r := unwatched("r", f)
		r.Kind = registry.KindTools
		c := open(t, hourly, r)
		const some, other, none = `{"server":{},"tools":[{"name":"a"}]}`, `{"server":{},"tools":[{"name":"b"}]}`, `{"server":{},"tools":[]}`
		for i, step := range []struct {
			says, want string
			fetched    bool
			wait       time.Duration
		}{{some, some, true, time.Second}, {none, some, true, time.Second}, {other, other, false, 20 * time.Second}, {none, none, true, time.Minute}} {
			f.PutRecord(&registry.Record{Key: web.Key, Document: []byte(step.says), Instances: []registry.Instance{instance("a")}, Wishes: registry.NoWishes})
			q := now("web")
			if q.Kind = r.Kind; step.fetched {
				c.Lookup(t.Context(), q)
			}
			time.Sleep(step.wait)
			q.MaxAge, q.OnlyCached = -1, true
			if a, err := c.Lookup(t.Context(), q); err != nil || string(a.Record.Document) != step.want || a.Stale != (step.says != step.want) {
				t.Errorf("step %d: %s, want %s", i, describe(a, err), step.want)
			}
		}
	})
}

func TestAnOvertakenAbsenceDoesNotSkipTheGrace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, source := holding(t)
		go asked(c, "web")
		(<-source).says("a")
		time.Sleep(time.Second)
		absent := make(chan bool, 2)
		lookUp := func() {
			_, err := c.Lookup(t.Context(), now("web"))
			absent <- errors.Is(err, registry.ErrNotFound)
		}
		go lookUp()
		overtaken := <-source
		invalidate(t, c, registry.ModeSoft, registry.Selector{All: true})
		go lookUp()
		(<-source).saysAbsent()
		synctest.Wait()
		overtaken.saysAbsent()
		if first, second := <-absent, <-absent; first || second || atHand(c, "web") != "a" {
			t.Errorf("absent: %t and %t, and memory has %s", first, second, atHand(c, "web"))
		}
	})
}
