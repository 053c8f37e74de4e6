package bodies

import "github.com/edgecache/edgecache/registry"

// Yield has a file evicted before all that have not yielded, unless it is read several times. It never waits for the disk.
func (s *Store) Yield(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if at := s.files.find(id); at != 0 {
		s.files.yield(at)
	}
}

// Reclaim takes back [Store.Yield] for a file.
func (s *Store) Reclaim(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if at := s.files.find(id); s.files.slots[at].owed > 0 {
		s.files.slots[at].owed = 0
		s.files.use(at)
	}
}

// ReclaimAll does so for all files.
func (s *Store) ReclaimAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files.reclaim()
}

// Length returns the length of the body in a whole file. That does not count as a use of the file.
func (s *Store) Length(key registry.Key, id string) (length int64, ok bool) {
	b, err := s.find(id)
	defer b.unuse()
	if err != nil || !s.Has(key, id) {
		return 0, false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.length, true
}
