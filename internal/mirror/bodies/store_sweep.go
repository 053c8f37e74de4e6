package bodies

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"time"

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
	found, err := listFiles(ctx, s.Dir)
	if ctx.Err() != nil {
		return
	}
	complete := err == nil || errors.Is(err, fs.ErrNotExist)
	if !complete {
		s.Logger.Warn("the files of large bodies cannot be listed", "err", err)
	}
	for step := range slices.Chunk(found, stepFiles) {
		s.mu.Lock()
		for _, f := range step {
			if s.byID[slot{id: f.id}.name()] == nil {
				s.indexLocked(f.id, f.size, time.Unix(0, f.used))
			}
		}
		s.mu.Unlock()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.loaded = complete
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
	for range stepFiles {
		pacer.Step()
		s.mu.Lock()
		if s.swept++; int(s.swept) >= len(s.files.slots) {
			s.swept = 0
		}
		at := s.swept
		file, used := s.files.slots[at], s.files.isUsed(at)
		s.mu.Unlock()
		if at == 0 {
			return false
		}
		if used && s.isNeedless(file.name(), needed) {
			s.removeUnlessHeldSince(at, file.holds)
		}
	}
	return true
}

// isNeedless leaves a closed file closed, or a sweep would displace the open ones.
func (s *Store) isNeedless(id string, needed func(key registry.Key, id string) bool) bool {
	s.mu.Lock()
	b := s.byID[id]
	s.mu.Unlock()
	if b == nil {
		var err error
		if b, err = s.openFile(id); err != nil {
			s.dropUnreadable(id, err)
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
	if b != nil {
		s.delete(b)
	}
}
