package store

import (
	"errors"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// The scratch file has no name, so it ends with the process. It lives in the part of max_bytes that
// entries and bodies leave unused, and is given up before any of them would be evicted.
const scratchPart = 16 // of max_bytes

type scratchFile struct {
	file    atomic.Pointer[os.File] // nil: there is none now
	fits    atomic.Bool             // there is room for the whole file
	refused atomic.Bool             // the system or its file system cannot do what the file needs
	making  sync.Mutex              // held while the file is made
}

// ScratchBytes returns how large the scratch file may be, or 0 if there can be none now.
func (s *Store) ScratchBytes() int64 {
	if !s.scratch.fits.Load() || s.scratch.refused.Load() {
		return 0
	}
	return int64(s.room.max / scratchPart)
}

// WriteScratch writes to the scratch file, within [Store.ScratchBytes]. The store may lose the bytes
// at any time, so it reports no error.
func (s *Store) WriteScratch(b []byte, at int64) {
	if at+int64(len(b)) > s.ScratchBytes() {
		return
	}
	if f := s.makeScratch(); f != nil {
		_, _ = f.WriteAt(b, at)
	}
}

// ReadScratch reports whether it has filled b from the kernel's cache of the scratch file. It
// never waits for the disk. The bytes may be zeros instead of what was written.
func (s *Store) ReadScratch(b []byte, at int64) bool {
	f := s.scratch.file.Load()
	return f != nil && readCached(f, b, at) == nil
}

// CheckScratch returns why a store in this directory can have no scratch file, or nil.
func CheckScratch(dir string) error {
	f, err := openScratch(dir)
	if err != nil {
		return err
	}
	return f.Close()
}

func (s *Store) makeScratch() *os.File {
	x := &s.scratch
	if f := x.file.Load(); f != nil || !x.making.TryLock() {
		return f
	}
	defer x.making.Unlock()
	if f := x.file.Load(); f != nil {
		return f
	}
	f, err := openScratch(s.opts.Dir)
	if errors.Is(err, errors.ErrUnsupported) || errors.Is(err, fs.ErrPermission) {
		x.refused.Store(true)
		s.log.Info("store: no scratch file is possible here, so each hit from disk costs a search", "err", err)
	}
	if err != nil {
		return nil
	}
	if x.file.Store(f); s.closed.Load() {
		s.dropScratch()
	}
	return f
}

func (s *Store) dropScratch() {
	if f := s.scratch.file.Swap(nil); f != nil {
		_ = f.Close() // nothing of it has to last
	}
}

// fitScratch must follow each regular check of the space.
func (s *Store) fitScratch() {
	var written uint64
	if f := s.scratch.file.Load(); f != nil {
		if info, err := f.Stat(); err == nil {
			written = uint64(info.Size())
		}
	}
	fits := vfs.Root(s.opts.FS) == vfs.Default && s.Directory() != 0 && s.room.leaves(s.room.max/scratchPart, written)
	if s.scratch.fits.Store(fits); !fits {
		s.dropScratch()
	}
}

// leaves reports whether a file that has some bytes already can grow to a size, and take nothing
// that entries or bodies are about to need.
func (h *headroom) leaves(size, written uint64) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	within := h.used+h.beside+size+uint64(evictUntil*slackOf(h.max)) <= h.max
	free := h.usage.AvailBytes+written >= size+h.missingLocked()+2*h.ballastSizeLocked()
	return h.reason == "" && within && free
}
