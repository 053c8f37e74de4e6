package cache_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/cache"
	"github.com/edgecache/edgecache/registry"
	"github.com/edgecache/edgecache/store"
)

// A testStore is the real store on a file system in memory. A test can stop its
// calls, make them fail, and count them. The files outlast a cache, so the next
// cache finds what a restarted node would.
type testStore struct {
	*store.Store
	t        testing.TB
	fs       vfs.FS
	attached bool // a cache has used Store

	mu   sync.Mutex                   // protects the fields below
	hold func(what string, do func()) // runs every call that a slow disk would hold up, by calling do; nil: do is called directly
	fail func(what string) error      // returns the error that a call fails with; nil: no call fails
	skew time.Duration                // how much the wall clock is off

	directory               uint32 // the number that the cache sees, see renew
	judge                   func(*registry.Stored) (due int64, erase bool)
	registries              map[string]bool // those of all entries that were put
	puts, confirms, deletes map[registry.Key]int
	calls                   map[string]int
	scanned                 int
	scratch                 []byte // the real store has a scratch file only on a real disk
}

// newStore opens an empty store, and closes it when the test ends.
func newStore(t testing.TB) *testStore {
	s := &testStore{t: t, fs: vfs.NewMem(), directory: 1, registries: map[string]bool{}, calls: map[string]int{},
		puts: map[registry.Key]int{}, confirms: map[registry.Key]int{}, deletes: map[registry.Key]int{}}
	s.open()
	t.Cleanup(func() { s.check(s.Close()) })
	return s
}

func (s *testStore) open() {
	o := store.Defaults()
	o.Dir, o.FS, o.Judged, o.Patient, o.Stall = "/data", s.fs, true, true, time.Hour
	var err error
	if s.Store, err = store.Open(o); err != nil {
		s.t.Fatal(err)
	}
}

func (s *testStore) check(err error) {
	if err != nil {
		s.t.Errorf("store: %v", err)
	}
}

// attach gives the store to a new cache. If an earlier cache has used it, the
// store restarts first.
func (s *testStore) attach(o *cache.Options) {
	if s.attached {
		s.check(s.Close())
		s.open()
	}
	s.attached = true
	o.Store, o.Journal, o.Clock = s, s, s.Clock()
}

// renew deletes all entries, and shows the cache a directory with this number,
// or none if it is 0. The store itself keeps its directory, because Pebble's
// goroutines never end in one that has failed.
func (s *testStore) renew(number uint32) {
	s.evict(s.keys()...)
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.puts)
	clear(s.confirms)
	clear(s.deletes)
	s.directory = number
}

// evict deletes entries without the cache's knowledge, as the store's sweep does.
func (s *testStore) evict(keys ...registry.Key) {
	s.check(s.Store.Write(s.Store.Directory(), nil, nil, keys))
}

// stored returns the entry of a key, or nil. It is not stopped or counted.
func (s *testStore) stored(k registry.Key) *registry.Stored {
	e, err := s.Store.Get(k)
	s.check(err)
	return e
}

func (s *testStore) keys() (keys []registry.Key) {
	s.mu.Lock()
	registries := slices.Collect(maps.Keys(s.registries))
	s.mu.Unlock()
	for _, name := range registries {
		s.check(s.Store.Scan(name, "", func(e *registry.Stored) bool {
			keys = append(keys, e.Key)
			return true
		}))
	}
	return keys
}

// do counts a call of a kind, and passes it on unless it must fail.
func (s *testStore) do(what string, call func() error) (err error) {
	s.mu.Lock()
	s.calls[what]++
	hold := s.hold
	s.mu.Unlock()
	if hold == nil {
		hold = func(_ string, do func()) { do() }
	}
	hold(what, func() {
		s.mu.Lock()
		if s.fail != nil {
			err = s.fail(what)
		}
		if err == nil && s.directory == 0 {
			err = errors.New("no directory")
		}
		s.mu.Unlock()
		if err == nil {
			err = call()
		}
	})
	return err
}

func (s *testStore) Get(k registry.Key) (e *registry.Stored, err error) {
	err = s.do("get", func() (err error) { e, err = s.Store.Get(k); return err })
	return e, err
}

func (s *testStore) Write(directory uint32, put []*registry.Stored, confirm []registry.Confirmed, del []registry.Key) error {
	return s.do("write", func() error {
		if directory != s.Directory() {
			return errors.New("the store has changed to another directory")
		}
		s.mu.Lock()
		for _, p := range put {
			s.puts[p.Key]++
			s.registries[p.Key.Registry] = true
		}
		for _, c := range confirm {
			s.confirms[c.Key]++
		}
		for _, k := range del {
			s.deletes[k]++
		}
		s.mu.Unlock()
		return s.Store.Write(s.Store.Directory(), put, confirm, del)
	})
}

func (s *testStore) Mark(keys []registry.Key, m registry.Mode, position registry.Position) error {
	return s.do("mark", func() error { return s.Store.Mark(keys, m, position) })
}

// Scan reads all entries before it yields one, so a test can stop it between the two.
func (s *testStore) Scan(registryName, after string, yield func(*registry.Stored) bool) error {
	var page []*registry.Stored
	err := s.do("scan", func() error {
		return s.Store.Scan(registryName, after, func(e *registry.Stored) bool {
			page = append(page, e)
			return true
		})
	})
	for _, e := range page {
		s.mu.Lock()
		s.scanned++
		s.mu.Unlock()
		if !yield(e) {
			break
		}
	}
	return err
}

func (s *testStore) SetIdentity(name, identity string) error {
	return s.do("identity", func() error { return s.Store.SetIdentity(name, identity) })
}

func (s *testStore) Append(ctx context.Context, inv *registry.Invalidation, a registry.Applied) error {
	inv.Origin, inv.Epoch, inv.Seq = 1, 1, uint64(a.PositionTaken()) // a call that fails gives an id too
	return notDurable(s.do("append", func() error { return s.Store.Append(ctx, inv, a) }))
}

func (s *testStore) Records(ctx context.Context, list []registry.Received) error {
	return notDurable(s.do("append", func() error { return s.Store.Records(ctx, list) }))
}

func notDurable(err error) error {
	if err == nil || errors.Is(err, registry.ErrNotDurable) {
		return err
	}
	return fmt.Errorf("%w: %w", registry.ErrNotDurable, err)
}

func (s *testStore) Forget(wide []registry.Selector, upTo registry.Position) error {
	return s.do("forget", func() error { return s.Store.Forget(wide, upTo) })
}

func (s *testStore) JudgeBy(judge func(*registry.Stored) (int64, bool)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.judge = judge
	s.Store.JudgeBy(judge)
}

func (s *testStore) Directory() uint32 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.directory
}

func (s *testStore) Now() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.Store.Now() + s.skew.Milliseconds()
}

func (*testStore) ScratchBytes() int64 { return 4 << 20 }

func (s *testStore) WriteScratch(b []byte, at int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.scratch = append(s.scratch, make([]byte, max(int(at)+len(b)-len(s.scratch), 0))...)
	copy(s.scratch[at:], b)
}

func (s *testStore) ReadScratch(b []byte, at int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return copy(b, s.scratch[min(int(at), len(s.scratch)):]) == len(b)
}
