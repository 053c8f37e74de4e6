package kept

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/base/durable"
)

const (
	// diskTimeout is how long a change waits for the disk. Clients of Nacos give up after 3 s.
	diskTimeout = 300 * time.Millisecond

	expireEvery = time.Minute

	// A file has the version, the time in Unix milliseconds, and then the sealed answer.
	headSize = sha256.Size + 8
)

const unsaved = "cached configurations of Nacos may be missing or outdated after a restart"

// change runs edit under the lock, and waits a while for the disk to get what edit has changed.
func (s *Store) change(edit func()) {
	s.mu.Lock()
	before := len(s.dirty)
	edit()
	changed, flushed := len(s.dirty) > before, s.flushed
	s.mu.Unlock()
	if !changed {
		return
	}
	select {
	case s.wake <- struct{}{}:
	default:
	}
	select {
	case <-flushed:
	case <-s.closed: // a node that stops still applies invalidations
		if err := s.flush(); err != nil {
			s.log.Warn(unsaved, "err", err)
		}
	case <-time.After(diskTimeout):
	}
}

func (s *Store) run(ctx context.Context) {
	defer close(s.closed)
	tick := time.NewTicker(expireEvery)
	defer tick.Stop()
	s.expire()
	for failing := false; ; {
		last := ctx.Err() != nil
		err := s.flush()
		if err != nil && !failing {
			s.log.Warn(unsaved, "err", err)
		}
		if failing = err != nil; last {
			return
		}
		select {
		case <-ctx.Done():
		case <-s.wake:
		case <-tick.C:
			s.expire()
		}
	}
}

// flush brings the disk up to date. What fails stays dirty.
func (s *Store) flush() (failed error) {
	s.mu.Lock()
	dirty, flushed := s.dirty, s.flushed
	s.dirty, s.flushed = map[id]bool{}, make(chan struct{})
	s.mu.Unlock()
	defer close(flushed)
	if s.dir == "" || len(dirty) == 0 {
		return nil
	}
	for at := range dirty {
		if err := s.save(at); err != nil {
			s.mu.Lock()
			s.dirty[at], failed = true, err
			s.mu.Unlock()
		}
	}
	durable.SyncDir(s.dir)
	return failed
}

// save removes a file that it cannot replace, so that a full disk brings no older answer back.
func (s *Store) save(at id) (err error) {
	path := filepath.Join(s.dir, hex.EncodeToString(slices.Concat(at.subject[:], at.variant[:])))
	if data := s.encode(at); data != nil {
		if err = durable.WriteFile(path, data); err == nil {
			return nil
		}
	}
	if left := os.Remove(path); !errors.Is(left, fs.ErrNotExist) {
		return errors.Join(err, left)
	}
	return err
}

func (s *Store) encode(at id) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.entries[at]
	if e == nil {
		return nil
	}
	return slices.Concat(e.version[:], binary.BigEndian.AppendUint64(nil, uint64(e.saved.UnixMilli())), e.sealed)
}

func (s *Store) load() error {
	if s.dir == "" {
		return nil
	}
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return err
	}
	files, failed := os.ReadDir(s.dir)
	for _, f := range files {
		if err := s.loadFile(f.Name()); err != nil {
			failed = err
		}
	}
	return failed
}

// loadFile removes what it cannot use, such as the temporary file of a crash. An answer
// from the future has no known age.
func (s *Store) loadFile(name string) error {
	path := filepath.Join(s.dir, name)
	data, err := os.ReadFile(path)
	raw, foreign := hex.DecodeString(name)
	if foreign != nil || len(raw) != 2*sha256.Size || len(data) < headSize {
		return errors.Join(err, os.Remove(path))
	}
	asked := time.UnixMilli(int64(binary.BigEndian.Uint64(data[sha256.Size:])))
	if asked.After(time.Now()) {
		return os.Remove(path)
	}
	e := &entry{version: digest(data), sealed: data[headSize:], asked: asked, saved: asked}
	s.entries[id{digest(raw), digest(raw[sha256.Size:])}] = e
	s.size += e.size()
	return nil
}
