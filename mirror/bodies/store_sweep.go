package bodies

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/edgecache/edgecache/mirror/bodies/segment"
	"github.com/edgecache/edgecache/registry"
)

// stepFiles is how many files are listed, or swept, in one step.
const stepFiles = 1024

// Load lists the directory. It opens no file, so it is left to [Store.Sweep] to delete those that are not whole.
// A million files can take a minute, so it gives up when ctx ends.
func (s *Store) Load(ctx context.Context) {
	if s.Dir == "" {
		return
	}
	itemsErr := s.loadItems()
	found, err := listFiles(ctx, s.Dir)
	if ctx.Err() != nil {
		return
	}
	if errors.Is(err, fs.ErrNotExist) || err == nil {
		err = itemsErr
	}
	complete := err == nil
	if !complete {
		s.Logger.Warn("the files of large bodies cannot be listed", "err", err)
	}
	for step := range slices.Chunk(found, stepFiles) {
		s.indexFiles(step)
	}
	if len(found) > 0 { // a crash, or a purge just before the stop, leaves files without entries
		s.Doubt()
	}
	s.mu.Lock()
	s.loaded = complete
	s.mu.Unlock()
	if itemsErr == nil {
		if l := s.listed.Swap(nil); l != nil {
			s.segments.DropUnlisted(l.entries)
		}
	}
}

// indexFiles adds files to the index. It deletes those whose bodies are items, which a rollback or a crash in [Store.moveToFile] leaves.
func (s *Store) indexFiles(files []listed) {
	s.moving.Lock()
	defer s.moving.Unlock()
	var doubles []string
	s.mu.Lock()
	for _, f := range files {
		if id := (slot{id: f.id}).name(); !s.itemLocked(id).IsZero() {
			doubles = append(doubles, id)
		} else if s.byID[id] == nil {
			s.indexLocked(f.id, f.size, time.Unix(0, f.used))
		}
	}
	s.mu.Unlock()
	for _, id := range doubles {
		s.unlink(id)
	}
}

type listed struct {
	id         [idBytes]byte
	size, used int64
}

func listFiles(ctx context.Context, path string) (found []listed, err error) {
	dir, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	for err == nil && ctx.Err() == nil {
		var step []fs.FileInfo
		step, err = dir.Readdir(stepFiles)
		for _, info := range step {
			if IsID(info.Name()) {
				found = append(found, listed{parseID(info.Name()), info.Size(), info.ModTime().UnixNano()})
			}
		}
	}
	if err == io.EOF {
		err = nil
	}
	return found, err
}

// Sweep deletes the whole files that are neither held nor needed. Each call takes one step, and reports
// whether files are left for the next.
func (s *Store) Sweep(needed func(key registry.Key, id string) bool) (more bool) {
	pacer := s.loops.Pace()
	defer pacer.End()
	defer s.reclaim()
	for range stepFiles {
		pacer.Step()
		if !s.sweepNext(needed) {
			return false
		}
	}
	return true
}

// A cursor has the slot at which the sweep is in its low half, and above that the number of its laps.
type cursor int64

const lap cursor = 1 << 32

// sweepNext sweeps one slot, or reports that the lap has ended.
func (s *Store) sweepNext(needed func(key registry.Key, id string) bool) (more bool) {
	s.mu.Lock()
	if s.swept++; int(s.swept%lap) >= len(s.files.slots) {
		s.swept += lap - s.swept%lap
	}
	at := int32(s.swept % lap)
	file, used := s.files.slots[at], s.files.isUsed(at)
	s.mu.Unlock()
	if used {
		s.sweepFile(at, file, needed)
	}
	return at != 0
}

func (s *Store) sweepFile(at int32, file slot, needed func(key registry.Key, id string) bool) {
	if !file.held && s.isNeedless(file.name(), file.item, needed) {
		s.removeUnlessHeldSince(at, file.holds)
	}
}

// Doubt says that any file may have lost its entry, as after a purge. Until the sweep has been
// round, an eviction goes on with the sweep before it takes a file. Doubt does not wait.
func (s *Store) Doubt() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.doubted = s.swept + lap
}

const (
	// A client may wait for an eviction. So one of them sweeps leastSearched files, and more only for searchTimeout.
	leastSearched, searchTimeout = 64, 250 * time.Millisecond
	// Purges may never end. So all evictions together sweep for searchBurst, and then for one part in searchRest of the time.
	searchBurst, searchRest = 10 * time.Second, 50
)

// searchLocked sweeps one slot for an eviction, and reports whether that was due. It releases the lock meanwhile.
// s.searched is when the searches so far will have had their rest.
func (s *Store) searchLocked() bool {
	began := time.Now()
	if s.swept >= s.doubted || s.searched.Sub(began) > searchRest*searchBurst {
		return false
	}
	s.mu.Unlock()
	s.sweepNext(s.Needed)
	s.mu.Lock()
	if s.searched.Before(began) {
		s.searched = began
	}
	s.searched = s.searched.Add(searchRest * time.Since(began))
	return true
}

// isNeedless leaves a closed file closed, or a sweep would displace the open ones.
func (s *Store) isNeedless(id string, item segment.Item, needed func(key registry.Key, id string) bool) bool {
	s.mu.Lock()
	b := s.byID[id]
	s.mu.Unlock()
	if b == nil {
		var err error
		if b, err = s.openFile(id, item, false); err != nil {
			s.dropUnreadable(id, item, err)
			return false
		}
		_ = b.file.Close() // it was only read
	}
	return !b.held() && !needed(b.key, id)
}

// removeUnlessHeldSince spares a file that has got a new record while the sweep asked for its records.
func (s *Store) removeUnlessHeldSince(at int32, holds uint16) {
	s.mu.Lock()
	var b *body
	if s.files.isUsed(at) && s.files.slots[at].holds == holds {
		b = s.takeOutLocked(at)
	}
	s.mu.Unlock()
	s.delete(b)
}
