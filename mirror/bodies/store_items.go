package bodies

import (
	"errors"
	"hash/crc32"
	"io"
	"os"
	"syscall"
	"time"

	"github.com/edgecache/edgecache/mirror/bodies/segment"
	"github.com/edgecache/edgecache/registry"
)

// A download never becomes an item, because its readers follow it while it grows. Nor does a document that is spilled for slow clients.

const (
	// MostInSegment is the length up to which a document is an item. For a longer one, a file costs little beside its bytes.
	MostInSegment = 256 << 10

	// A segment gets one part in segmentPart of the room, because one that leaves is on the disk twice for a moment.
	segmentPart, leastSegment, mostSegment = 32, 2 * MostInSegment, 16 << 20
)

// segmentSize returns how large a new segment may grow, or 0 if the inodes are needed for others.
func (s *Store) segmentSize() int64 {
	if s.Inodes() <= 0 {
		return 0
	}
	return segmentSizeFor(s.Room())
}

func segmentSizeFor(room int64) int64 { return min(max(room/segmentPart, leastSegment), mostSegment) }

// overhead returns the space that the segments take beside their items.
func (s *Store) overhead() int64 {
	table, garbage := s.segments.Overhead()
	return table + garbage
}

// isForSegment reports whether a new document of this length is to be an item.
func (s *Store) isForSegment(length int64) bool {
	usable := s.Dir != "" && s.Block <= segment.Block && !s.refused.Load()
	return usable && length >= LeastFiled && length <= MostInSegment && s.loadItems() == nil
}

// putItem is [Store.Put] for a new item. The item stays closed until somebody wants to read it.
func (s *Store) putItem(key registry.Key, id string, document []byte) Hold {
	length := int64(len(document))
	space, room := segment.Space(fileSize(key, length)), s.Room()
	s.mu.Lock()
	admitted := s.isVacantLocked(id) && max(s.reserved, s.promised)+space <= room
	if admitted {
		s.reserved += space
	}
	s.mu.Unlock()
	if !admitted {
		return nil
	}
	var item segment.Item
	now := time.Now()
	if s.trimTo(room) {
		rest := trailer{key: key, length: length, sums: []uint32{crc32.Checksum(document, castagnoli)}}.encode()
		var err error
		item, err = s.segments.Append(parseID(id), now, document, rest)
		s.noteAppend(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.reserved -= space; item.IsZero() {
		return nil
	}
	if !s.isVacantLocked(id) {
		s.segments.Drop(item, false)
		return nil
	}
	s.written.Add(space)
	at := s.files.addItem(parseID(id), item, now)
	s.files.slots[at].held = true
	return &itemHold{s, at, parseID(id)}
}

// isVacantLocked reports whether a new body may get an id.
func (s *Store) isVacantLocked(id string) bool {
	return s.byID[id] == nil && s.files.find(id) == 0 && !s.closed
}

func (s *Store) noteAppend(err error) {
	switch {
	case errors.Is(err, errors.ErrUnsupported):
		s.refused.Store(true)
		s.Logger.Info("each body gets a file of its own, because the file system cannot free parts of a segment", "reason", err)
	case !errors.Is(err, segment.ErrNoRoom):
		s.noteWrite(err)
	}
}

// An itemHold is the hold on a new item.
type itemHold struct {
	store *Store
	at    int32
	id    [idBytes]byte
}

func (h *itemHold) Release() {
	h.store.mu.Lock()
	defer h.store.mu.Unlock()
	if file := &h.store.files.slots[h.at]; file.id == h.id {
		file.held = false
	}
}

// reclaim erases the items that were dropped.
func (s *Store) reclaim() {
	if err := s.segments.Reclaim(); err != nil {
		s.Logger.Warn("a segment cannot be deleted", "err", err)
	}
}

// moveSegment turns the items of one segment into files, if the file system gets no segments. It evicts nothing. The
// copies take the slack that [Options.Room] leaves on the disk, until the segment is deleted.
func (s *Store) moveSegment() {
	if !s.hasItems.Load() {
		return
	}
	isLeaving := s.segments.Leaving()
	if isLeaving == nil {
		return
	}
	for _, id := range s.idsOf(isLeaving) {
		if !s.moveToFile(id) {
			break
		}
	}
	s.reclaim()
}

func (s *Store) idsOf(wanted func(segment.Item) bool) (ids []string) {
	for at, more := int32(0), true; more; {
		s.mu.Lock()
		for end := min(at+stepFiles, int32(len(s.files.slots))); at < end; at++ {
			if wanted(s.files.slots[at].item) && s.files.isUsed(at) {
				ids = append(ids, s.files.slots[at].name())
			}
		}
		more = int(at) < len(s.files.slots)
		s.mu.Unlock()
	}
	return ids
}

// moveToFile turns an item into a file, which keeps its place in the order of eviction. Its readers go on with the segment.
// An item that somebody holds or is about to read is left to the next call. The result is false if the disk fails or is full.
func (s *Store) moveToFile(id string) bool {
	s.moving.Lock()
	defer s.moving.Unlock()
	b, err := s.find(id) // while it is open, its id gets no other file
	defer b.unuse()
	if err != nil || b.item.IsZero() {
		return err == nil || err == ErrMissing
	}
	r, err := b.open(false)
	if err != nil {
		return true
	}
	defer r.Close()
	if r.Start(0, MostInSegment) != nil {
		return true
	}
	err = s.copyOut(b)
	s.mu.Lock()
	leaves := err == nil && b.slot != 0 && b.users.Load() == 1
	if leaves {
		item, size := s.files.slots[b.slot], s.space(b.item.Size())
		s.takeOutLocked(b.slot)
		s.reserved -= b.charged // the item counts no more, like all garbage of its segment
		b.charged = 0
		s.files.addLike(item, size)
		s.written.Add(size)
		delete(s.byID, id)
	}
	s.mu.Unlock()
	if leaves {
		s.delete(b)
	} else {
		s.unlink(id)
	}
	return err == nil
}

// copyOut writes the file of an item. It syncs that, because a power cut must cost only the bodies of its last seconds.
func (s *Store) copyOut(b *body) error {
	if s.Inodes() <= 0 {
		return syscall.ENOSPC
	}
	s.mu.Lock()
	dated := b.dated
	s.mu.Unlock()
	file, err := os.OpenFile(s.path(b.id), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o660)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, io.NewSectionReader(b.file, b.item.Offset(), b.item.Size()))
	return errors.Join(err, os.Chtimes(file.Name(), dated, dated), file.Sync(), file.Close())
}
