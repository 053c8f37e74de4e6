package cache_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// A mapStore is a store and a journal that keep everything in maps. A test can
// stop its calls, make them fail, and count them. Its content survives when the
// cache is closed, so another cache can be opened with it.
type mapStore struct {
	clock *registry.Clock

	mu   sync.Mutex                                   // protects the fields below
	hold func(what string, k registry.Key, do func()) // runs every call that a slow disk would hold up, by calling do; nil: do is called directly
	fail func(what string) error                      // returns the error that a call fails with; nil: no call fails
	skew time.Duration                                // how much the wall clock is off

	directory  uint32
	kept       map[registry.Key]*kept
	marks      map[registry.Key]registry.Generation
	wide       map[registry.Selector]registry.Generation
	identities map[string]string
	position   registry.Position // the newest position that was used
	seq        uint64
	puts       map[registry.Key]int
	confirms   map[registry.Key]int
	deletes    map[registry.Key]int
	calls      map[string]int
	scanned    int
	scratch    []byte
}

// kept is a stored entry, with its binary form.
type kept struct {
	registry.Stored
	raw []byte
}

func newMapStore() *mapStore {
	s := &mapStore{clock: registry.NewClock(nil, 0), directory: 1, calls: map[string]int{}, wide: map[registry.Selector]registry.Generation{}, identities: map[string]string{}, position: 1}
	s.clear()
	return s
}

func (s *mapStore) clear() {
	s.kept, s.marks = map[registry.Key]*kept{}, map[registry.Key]registry.Generation{}
	s.puts, s.confirms, s.deletes = map[registry.Key]int{}, map[registry.Key]int{}, map[registry.Key]int{}
}

// renew begins a fresh directory with this number, or leaves the store without
// a directory if it is 0.
func (s *mapStore) renew(number uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clear()
	s.directory = number
}

var errNoDirectory = errors.New("no directory")

// do runs a call of a kind. It returns the error with which the call must fail,
// if any.
func (s *mapStore) do(what string, k registry.Key, f func()) (err error) {
	s.mu.Lock()
	s.calls[what]++
	hold := s.hold
	s.mu.Unlock()
	if hold == nil {
		hold = func(_ string, _ registry.Key, do func()) { do() }
	}
	hold(what, k, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.fail != nil {
			err = s.fail(what)
		}
		if err == nil && s.directory == 0 {
			err = errNoDirectory
		}
		if err == nil {
			f()
		}
	})
	return err
}

func (s *mapStore) stored(k registry.Key) *registry.Stored {
	have := s.kept[k]
	if have == nil {
		return nil
	}
	out := have.Stored
	e, err := registry.ParseEntry(have.raw)
	if err != nil {
		panic(err)
	}
	out.Record = e.Record
	mark := s.marks[k]
	out.Mode = max(out.Mode, mark.ModeSince(out.AsOf()))
	return &out
}

func (s *mapStore) Get(k registry.Key) (out *registry.Stored, err error) {
	err = s.do("get", k, func() { out = s.stored(k) })
	return out, err
}

func (s *mapStore) Write(directory uint32, put []*registry.Stored, confirm []registry.Confirmed, del []registry.Key) (err error) {
	var first registry.Key
	switch {
	case len(put) > 0:
		first = put[0].Key
	case len(confirm) > 0:
		first = confirm[0].Key
	case len(del) > 0:
		first = del[0]
	}
	refused := false
	err = s.do("write", first, func() {
		if refused = directory != s.directory; refused {
			return
		}
		for _, p := range put {
			s.puts[p.Key]++
			s.kept[p.Key] = &kept{*p, registry.AppendEntry(nil, &p.Entry)}
		}
		for _, c := range confirm {
			s.confirms[c.Key]++
			if have := s.kept[c.Key]; have != nil && have.Record.Index == c.Index {
				have.Began, have.Verified, have.Empties, have.Mode, have.Used, have.Expires = c.Began, c.Verified, c.Empties, c.Mode, c.Used, c.Expires
				have.Flags = c.Flags
			}
		}
		for _, k := range del {
			s.deletes[k]++
			delete(s.kept, k)
		}
	})
	if refused {
		return errors.New("the store has changed to another directory")
	}
	return err
}

func (s *mapStore) markLocked(k registry.Key, m registry.Mode, position registry.Position) {
	mark := s.marks[k]
	mark.Raise(m, position)
	s.marks[k] = mark
}

func (s *mapStore) Mark(keys []registry.Key, m registry.Mode, position registry.Position) error {
	return s.do("mark", keys[0], func() {
		for _, k := range keys {
			s.markLocked(k, m, position)
		}
	})
}

func (s *mapStore) Scan(registryName, after string, yield func(*registry.Stored) bool) error {
	var page []*registry.Stored
	err := s.do("scan", registry.Key{Registry: registryName}, func() {
		var names []string
		for k := range s.kept {
			if k.Registry == registryName && k.Name > after {
				names = append(names, k.Name)
			}
		}
		slices.Sort(names)
		for _, n := range names {
			page = append(page, s.stored(registry.Key{Registry: registryName, Name: n}))
		}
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

func (s *mapStore) Clock() *registry.Clock { return s.clock }

func (s *mapStore) Directory() uint32 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.directory
}

func (s *mapStore) Identity(name string) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.identities[name], nil
}

func (s *mapStore) SetIdentity(name, identity string) error {
	return s.do("identity", registry.Key{Registry: name}, func() { s.identities[name] = identity })
}

func (s *mapStore) Now() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Now().Add(s.skew).UnixMilli()
}

func (s *mapStore) Append(_ context.Context, inv *registry.Invalidation, a registry.Applied) error {
	s.mu.Lock()
	s.seq++
	inv.Origin, inv.Epoch, inv.Seq = 1, 1, s.seq
	s.mu.Unlock()
	var k registry.Key
	if len(a.Keys) > 0 {
		k = a.Keys[0]
	}
	err := s.do("append", k, func() {
		s.position = max(s.position, a.PositionTaken())
		for _, k := range a.Keys {
			s.markLocked(k, a.KeyMode(inv.Mode), a.PositionTaken())
		}
		for _, w := range a.Wide {
			gen := s.wide[w]
			gen.Raise(inv.Mode, a.PositionTaken())
			s.wide[w] = gen
		}
	})
	if err != nil {
		return fmt.Errorf("%w: %w", registry.ErrNotDurable, err)
	}
	return nil
}

func (s *mapStore) Records(ctx context.Context, list []registry.Received) error {
	for _, r := range list {
		if err := s.Append(ctx, r.Inv, r.Applied); err != nil {
			return err
		}
	}
	return nil
}

func (s *mapStore) Generations(yield func(registry.Selector, registry.Mode, registry.Position)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for sel, gen := range s.wide {
		for m, p := range gen {
			if p > 0 {
				yield(sel, registry.Mode(m), p)
			}
		}
	}
	return nil
}

func (s *mapStore) Forget(wide []registry.Selector, upTo registry.Position) error {
	return s.do("forget", registry.Key{}, func() {
		for _, w := range wide {
			if gen := s.wide[w]; gen.Newest() <= upTo {
				delete(s.wide, w)
			}
		}
	})
}

// Position returns a position far above those that were used, like a real
// store, which reserves positions in blocks.
func (s *mapStore) Position() registry.Position {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.kept {
		s.position = max(s.position, e.AsOf())
	}
	s.position += 1 << 20
	return s.position
}

func (*mapStore) ScratchBytes() int64 { return 4 << 20 }

func (s *mapStore) WriteScratch(b []byte, at int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.scratch = append(s.scratch, make([]byte, max(int(at)+len(b)-len(s.scratch), 0))...)
	copy(s.scratch[at:], b)
}

func (s *mapStore) ReadScratch(b []byte, at int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return copy(b, s.scratch[min(int(at), len(s.scratch)):]) == len(b)
}
