package bodies

import (
	"time"

	"github.com/edgecache/edgecache/mirror/bodies/pagecache"
	"github.com/edgecache/edgecache/mirror/bodies/segment"
)

// scrubEvery is the least time between the beginnings of two passes.
const scrubEvery = 24 * time.Hour

// A scrubCursor is the place at which a pass goes on.
type scrubCursor struct {
	began seconds
	slot  int32 // 0: no pass is under way
	block int64
}

// Scrub checks again the blocks that readers trust for long, and gives up a file that is damaged. It leaves the other
// blocks to their first reader. Each call reads at most one block, so the caller sets the rate. It writes nothing, and
// is no use of the file, neither for the store nor for the page cache.
func (s *Store) Scrub() {
	id, block, checked := s.nextToScrub()
	if checked == nil {
		return
	}
	own, err := s.openFile(id, segment.Item{}, false) // advice to the kernel holds for all readers of a descriptor
	if err != nil {
		s.dropUnreadable(id, segment.Item{}, err)
		return
	}
	defer own.closeFile()
	own.checked = checked
	from := block * blockSize
	restore := pagecache.ReadOnce(own.file, from, min(blockSize, own.onDisk-from))
	err = own.check(block, false, true)
	if restore(); err == nil {
		return
	}
	if b, _ := s.find(id); b != nil {
		defer b.unuse()
		if b.checked == checked { // otherwise the body was fetched again meanwhile
			s.discard(b, err)
		}
	}
}

// nextToScrub returns no checks if this step has nothing to read.
func (s *Store) nextToScrub() (id string, block int64, checked *checks) {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := &s.scrubbed
	if now := s.now(); at.slot == 0 && now.since(at.began) >= scrubEvery {
		*at = scrubCursor{began: now, slot: 1}
	}
	for n := 0; n < stepFiles && at.slot != 0; n++ {
		checked = s.files.checked[at.slot]
		if block, ok := checked.next(at.block); ok {
			at.block = block + 1
			return s.files.slots[at.slot].name(), block, checked
		}
		if at.slot, at.block = at.slot+1, 0; int(at.slot) >= len(s.files.slots) {
			at.slot = 0
		}
	}
	return "", 0, nil
}
