package cache_test

import (
	"context"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
)

func TestAWithdrawnRecordLeavesASlowDisk(t *testing.T) {
	const (
		readEndsLater = "the read ends after the fetch"
		evictedAgain  = "the read ends during the fetch, and its entry is evicted"
	)
	gone := func(s *scripted) { s.errs(registry.ErrNotFound) }
	for _, when := range []string{readEndsLater, evictedAgain} {
		for name, c := range map[string]struct {
			answer     func(*scripted)
			invalidate bool
			onDisk     string
		}{
			"no-store":                      {answer: func(s *scripted) { s.gives("new", noStore()) }},
			"deleted":                       {answer: func(s *scripted) { s.errs(registry.ErrDeleted) }},
			"absent after an invalidation":  {answer: gone, invalidate: true},
			"absent, but that is not known": {answer: gone, onDisk: "web"},
		} {
			t.Run(when+"/"+name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s, source, during := newStore(t), new(scripted).gives("old", registry.NoWishes), func() {}
					node := openOver(t, s, nil, unwatched("r", registry.SourceFunc(func(ctx context.Context, name string, have *registry.Record) (*registry.Record, error) {
						during()
						return source.Lookup(ctx, name, have)
					})))
					if a, err := asked(node, "web"); err != nil {
						t.Fatal(describe(a, err))
					}
					time.Sleep(time.Second)
					cache.Squeeze(node)
					if c.answer(source); c.invalidate {
						invalidate(t, node, registry.ModeVerify, web)
					}
					release := s.stop("get")
					if when == evictedAgain {
						end := release
						during, release = func() { end(); time.Sleep(time.Millisecond); cache.Squeeze(node) }, func() {}
					}
					if a, err := asked(node, "web"); err == nil && ids(a) == "old" {
						t.Fatal(describe(a, err))
					}
					release()
					time.Sleep(time.Second)
					if got := s.names(); got != c.onDisk {
						t.Errorf("%q on disk, want %q", got, c.onDisk)
					}
					closeCache(t, node)
				})
			})
		}
	}
}

func TestARecordThatIsBackStaysOnDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := tagged()
		s, start := onDisk(t, f, nil)
		f.Remove("web")
		c := start()
		invalidate(t, c, registry.ModeVerify, web)
		release := s.stop("get")
		if a, err := asked(c, "web"); err == nil {
			t.Fatal(describe(a, err))
		}
		f.Put("web", instance("back"))
		invalidate(t, c, registry.ModeVerify, web)
		if a, err := asked(c, "web"); err != nil {
			t.Fatal(describe(a, err))
		}
		invalidate(t, c, registry.ModeVerify, web)
		release()
		time.Sleep(time.Second)
		if s.names() != "web" {
			t.Errorf("%q on disk, want web", s.names())
		}
		closeCache(t, c)
	})
}

func TestARecordLeavesTheDiskIfAWatchSeesTheDeletionOfItsEvictedName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, f := newStore(t), tagged()
		c := openOver(t, s, nil, watched("r", f))
		if a, err := asked(c, "web"); err != nil {
			t.Fatal(describe(a, err))
		}
		time.Sleep(time.Second)
		if cache.Squeeze(c); !strings.Contains(s.names(), "web") {
			t.Fatalf("%q on disk", s.names())
		}
		f.Remove("web")
		time.Sleep(time.Second)
		if strings.Contains(s.names(), "web") {
			t.Errorf("%q on disk", s.names())
		}
		closeCache(t, c)
	})
}

// A fullStore refuses to put entries, and does all else.
type fullStore struct{ *testStore }

func (s fullStore) Write(directory uint32, put []*registry.Stored, confirm []registry.Confirmed, del []registry.Key) error {
	if err := s.testStore.Write(directory, nil, confirm, del); err != nil || len(put) == 0 {
		return err
	}
	return syscall.ENOSPC
}

func TestAFullDiskKeepsOldCopiesButNoneThatTheOriginHasRefusedSince(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, o := newStore(t), newOrigin(0)
		c := openOver(t, s, nil, mirrorOf(o))
		response(t.Context(), c, request(personal))
		closeCache(t, c)
		c = openOver(t, fullStore{s}, nil, mirrorOf(o))
		defer closeCache(t, c)
		for _, status := range []int{http.StatusOK, http.StatusNotFound} {
			o.set(func(s *originState) { s.body, s.status = http.StatusText(status), status })
			response(t.Context(), c, request(personal))
			time.Sleep(5 * time.Second)
			if e, _ := s.Get(registry.Key{Registry: "m", Name: personal}); (e != nil) != (status == http.StatusOK) {
				t.Errorf("after status %d the disk has %v", status, e)
			}
		}
	})
}
