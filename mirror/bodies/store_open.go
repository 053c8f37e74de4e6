package bodies

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"time"

	"github.com/edgecache/edgecache/mirror/bodies/pagecache"
	"github.com/edgecache/edgecache/mirror/bodies/segment"
	"github.com/edgecache/edgecache/registry"
)

// A whole file has a body only while it is open. All readers share that descriptor, and the files
// that were used last stay open. Of the others, the store knows only what its index has.

// mostOpen bounds the memory of the open files, of which each takes about 1 KB and a mapping.
const mostOpen = 8192

// find returns the body with an id, and opens its file if need be. The caller must call [body.unuse].
func (s *Store) find(id string) (*body, error) {
	s.mu.Lock()
	b := s.byID[id].useLocked()
	closedFile, item := b == nil && s.mayHaveLocked(id), s.itemLocked(id)
	s.mu.Unlock()
	switch {
	case b != nil:
		return b, nil
	case !closedFile:
		return nil, ErrMissing
	}
	opened, err := s.openFile(id, item, true)
	if err != nil {
		s.loadItem(id)
	}
	s.mu.Lock()
	moved := s.itemLocked(id) != item
	if b = s.byID[id]; b == nil && err == nil && s.mayHaveLocked(id) && !moved {
		b, opened = opened, nil
		s.byID[id], b.slot = b, s.indexLocked(parseID(id), b.onDisk, b.dated)
		if file := &s.files.slots[b.slot]; !item.IsZero() {
			file.opened, b.dated = true, time.Unix(int64(file.dated), 0)
		}
		s.noteOpenLocked(b.useLocked())
	} else {
		b.useLocked()
	}
	s.mu.Unlock()
	opened.closeFile()
	switch {
	case b != nil:
		return b, nil
	case moved:
		return s.find(id)
	case err == nil || s.dropUnreadable(id, item, err):
		return nil, ErrMissing
	}
	return nil, err
}

func (s *Store) mayHaveLocked(id string) bool {
	return s.files.find(id) != 0 || !s.loaded && !s.closed && IsID(id)
}

// itemLocked returns the zero value unless the index has a body in a segment.
func (s *Store) itemLocked(id string) segment.Item { return s.files.slots[s.files.find(id)].item }

// indexLocked returns the slot of a file from an earlier process, and adds it if it is new.
func (s *Store) indexLocked(id [idBytes]byte, size int64, used time.Time) int32 {
	if at := s.files.at[id]; at != 0 {
		return at
	}
	size = s.space(size)
	s.written.Add(size)
	return s.files.add(id, size, notAfter(time.Now(), used))
}

// notAfter corrects a time from before the clock was set back.
func notAfter(now, t time.Time) time.Time {
	if t.After(now) {
		return now
	}
	return t
}

// openFile returns the body of a whole file or an item, which the store does not know yet. With toRead, more than its key is wanted.
func (s *Store) openFile(id string, item segment.Item, toRead bool) (*body, error) {
	file, err := s.descriptorOf(id, item)
	if err != nil {
		return nil, err
	}
	local := prepare(file) == nil
	info, err := file.Stat()
	var t trailer
	switch {
	case err != nil:
	case item.IsZero():
		t, err = readTrailer(file, info.Size())
	case info.Size() < item.Offset()+item.Size():
		err = errDamaged
	default:
		if toRead {
			pagecache.Fetch(file, item.Offset(), item.Size())
		}
		t, err = readTrailer(io.NewSectionReader(file, item.Offset(), item.Size()), item.Size())
	}
	if err != nil {
		_ = file.Close() // it was only read
		return nil, err
	}
	b := wholeBody(s, id, t)
	b.file, b.item, b.local, b.dated = file, item, local, info.ModTime()
	return b, nil
}

func (s *Store) descriptorOf(id string, item segment.Item) (*os.File, error) {
	if item.IsZero() {
		return os.Open(s.path(id))
	}
	return s.segments.OpenItem(item)
}

// dropUnreadable deletes a closed file if an error of openFile shows that it is lost, and reports whether it does.
func (s *Store) dropUnreadable(id string, item segment.Item, why error) bool {
	if !errors.Is(why, errDamaged) && !errors.Is(why, fs.ErrNotExist) {
		return false
	}
	s.mu.Lock()
	at, closed := s.files.find(id), s.byID[id] == nil && s.itemLocked(id) == item
	var b *body
	if closed && at != 0 {
		b = s.takeOutLocked(at)
	}
	s.mu.Unlock()
	if closed && at != 0 {
		s.delete(b)
		s.noteDamage(registry.Key{}, id, why)
	} else if closed && errors.Is(why, errDamaged) {
		s.unlink(id)
	}
	return true
}

// useLocked keeps the file of a body open. It needs the store's mutex, and may be called on nil.
func (b *body) useLocked() *body {
	if b != nil {
		b.users.Add(1)
	}
	return b
}

// unuse may be called on nil.
func (b *body) unuse() {
	if b != nil {
		b.users.Add(-1)
	}
}

// noteOpenLocked counts a whole file as open, and closes others for it.
func (s *Store) noteOpenLocked(b *body) {
	const mostTries = 8 // readers may have all files
	b.place = s.open.PushBack(b)
	s.closeIdleLocked(min(s.open.Len()-s.MostOpen, mostTries))
}

// closeIdleLocked closes those of the n least recently used open files that nobody uses.
func (s *Store) closeIdleLocked(n int) {
	for range n {
		b := s.open.Front().Value.(*body)
		if b.users.Load() > 0 || b.reading.Load() { // in this order, because a user becomes a reader
			s.open.MoveToBack(b.place)
			continue
		}
		s.open.Remove(b.place)
		delete(s.byID, b.id)
		b.place, b.slot, b.removed = nil, 0, true
		b.closeFile()
	}
}

// closeFile does not wait, because its callers hold locks, and the disk may hang. It may be called on nil.
func (b *body) closeFile() {
	if b == nil || b.file == nil {
		return
	}
	go func() {
		_ = b.file.Close() // the checksums show what a late error has lost
		b.pages.Close()
	}()
}
