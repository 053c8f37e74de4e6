package bodies

import (
	"slices"
	"time"

	"github.com/edgecache/edgecache/mirror/bodies/segment"
)

// To index a million items takes ten times as long as to read their table. So a read after a start waits only for the
// table, and has its own item indexed ahead of the others.

// A listing is the table of an earlier process. The store's mutex protects it.
type listing struct {
	entries []segment.Entry // they never change
	indexed []bool
}

// readTable returns nil once [Store.Load] has ended.
func (s *Store) readTable() (*listing, error) {
	s.listing.Lock()
	defer s.listing.Unlock()
	if !s.hasTable {
		entries, err := s.segments.Load()
		if err != nil {
			return nil, err
		}
		s.hasTable = true
		s.listed.Store(&listing{entries, make([]bool, len(entries))})
	}
	return s.listed.Load(), nil
}

// loadItem puts an item of an earlier process into the index, if there is one with this id. [Store.Load] reports an error.
func (s *Store) loadItem(id string) {
	if s.hasItems.Load() {
		return
	}
	l, _ := s.readTable()
	if l == nil {
		return
	}
	wanted := parseID(id)
	if i := slices.IndexFunc(l.entries, func(e segment.Entry) bool { return e.ID == wanted }); i >= 0 {
		s.indexItems(l, i, i+1)
	}
}

// loadItems puts all items of earlier processes into the index, unless they are there.
func (s *Store) loadItems() error {
	if s.hasItems.Load() {
		return nil
	}
	s.moving.Lock()
	defer s.moving.Unlock()
	if s.hasItems.Load() {
		return nil
	}
	l, err := s.readTable()
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.files.grow(len(l.entries))
	s.mu.Unlock()
	for from := 0; from < len(l.entries); from += stepFiles {
		s.indexItems(l, from, min(from+stepFiles, len(l.entries)))
	}
	if len(l.entries) > 0 {
		s.Doubt()
	}
	s.hasItems.Store(true)
	return nil
}

// indexItems takes each entry only once, because its item may have been dropped since.
func (s *Store) indexItems(l *listing, from, to int) {
	now := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := from; i < to; i++ {
		switch e := &l.entries[i]; {
		case l.indexed[i]:
		case s.files.at[e.ID] != 0: // it was dropped and put again, just before the stop
			s.segments.Drop(e.Item, true)
		default:
			at := s.files.addItem(e.ID, e.Item, notAfter(now, time.Unix(0, e.Used)))
			s.files.slots[at].opened = true
			s.written.Add(s.files.slots[at].size)
		}
		l.indexed[i] = true
	}
}
