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

// The mark of an invalidation may not be on disk yet, and its generation may be
// forgotten. The invalidation must still cover the entry that is read from
// disk.
func TestForgottenInvalidationCoversWhatTheDiskDoesNotKnowOf(t *testing.T) {
	other := func(i int) registry.Selector {
		return registry.Selector{Key: registry.Key{Name: fmt.Sprint("other", i)}}
	}
	for _, mode := range []registry.Mode{registry.ModeVerify, registry.ModeHard} {
		for _, fails := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				f := tagged()
				s, start := onDisk(t, f, nil)
				f.SetError(errors.New("down"))
				c := start()
				cache.Forget(c, 1, 1000)
				var release func()
				var callers sync.WaitGroup
				inv := &registry.Invalidation{Mode: mode, Selectors: []registry.Selector{web}}
				if fails {
					s.breakDown("append", errIO)
					release = s.stop("mark")
					if err := c.Invalidate(t.Context(), inv); !errors.Is(err, registry.ErrNotDurable) {
						t.Fatal(err)
					}
					s.breakDown("append", nil)
				} else {
					release = s.stop("append")
					callers.Go(func() { c.Invalidate(t.Context(), inv) })
				}
				synctest.Wait()
				for i := range 3 {
					c.Apply(&registry.Invalidation{Mode: mode, Selectors: []registry.Selector{other(i)}})
				}
				coveredAnswer(t, c, mode)
				cache.Squeeze(c)
				release()
				callers.Wait()
				synctest.Wait()
				cache.Squeeze(c)
				coveredAnswer(t, c, mode) // the mark on disk tells
				if mode == registry.ModeVerify {
					if got := s.stored(registry.Key{Registry: "r", Name: "web"}); got.Mode != mode {
						t.Errorf("on disk it is marked %s", got.Mode)
					}
				}
				closeCache(t, c)
			})
		}
	}
}

func TestInvalidationThatTheDiskDidNotTakeIsForgottenWithItsDirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := tagged()
		s, start := onDisk(t, f, nil)
		c := start()
		c.Lookup(t.Context(), query("web"))
		cache.Forget(c, 1, 1000)
		s.breakDown("append", errIO)
		release := s.stop("mark")
		for i := range 3 {
			sel := registry.Selector{Key: registry.Key{Name: fmt.Sprint("other", i)}}
			c.Invalidate(t.Context(), &registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{sel}})
		}
		s.renew(0)
		release()
		s.breakDown("append", nil)
		time.Sleep(5 * time.Second)
		s.renew(2)
		time.Sleep(time.Minute)
		cache.Squeeze(c)
		f.SetError(errors.New("down"))
		if a, err := cached(c, "web"); err != nil {
			t.Errorf("from the fresh directory: %s", describe(a, err))
		}
		closeCache(t, c)
	})
}

func TestInvalidationWaitsForTheJournalForABoundedTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &patientJournal{newStore(t)}
		c := openOver(t, s, nil, unwatched("r", tagged()))
		began := time.Now()
		err := c.Invalidate(context.Background(), &registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{web}})
		if took := time.Since(began); !errors.Is(err, context.DeadlineExceeded) || took != time.Minute {
			t.Errorf("%v after %s, want the end of its time after a minute", err, took)
		}
		closeCache(t, c)
	})
}

// A patientJournal appends nothing, and returns when the caller's time is up.
type patientJournal struct{ *testStore }

func (j *patientJournal) Append(ctx context.Context, _ *registry.Invalidation, _ registry.Applied) error {
	<-ctx.Done()
	return ctx.Err()
}
