package bodies

import (
	"cmp"
	"container/list"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/registry"
)

// ErrMissing says that this node does not have a body, or no longer all of it.
var ErrMissing = errors.New("this node does not have the body")

// Options configure a [Store]. The zero value keeps no files.
type Options struct {
	Dir    string
	Room   func() int64                      // how many bytes all files may have if one is added; nil: any
	Keep   func() int64                      // the same if none is; nil: as Room
	Lost   func(key registry.Key, id string) // hears of a body that was wanted, and is missing or damaged; may be nil
	Logger *slog.Logger                      // nil: discard

	// Memory is the budget of the bodies in memory that arrive or are being sent; 0: unlimited.
	Memory int64
	// Cached is how far documents that get no file may exceed Memory: by what the cache holds anyway.
	// No download gets memory meanwhile, so none displaces them there.
	Cached int64
	// Queued returns the bytes of the documents that wait to be written. They count towards Memory
	// for a download that can become a file instead. nil: there are none.
	Queued func() int64
}

// A Store has the bodies of all mirrors of a node. It is safe for concurrent use.
type Store struct {
	Options
	running sync.WaitGroup
	budget  budget

	written, evicted, damaged atomic.Int64
	failing                   atomic.Bool // the last file could not be written

	mu       sync.Mutex // protects the fields below; never held over a call of the file system
	byID     map[string]*body
	unfiled  map[*body]struct{} // the bodies that are no whole files
	files    list.List          // of the whole bodies, the least recently used first
	filed    int64              // the bytes of those
	reserved int64              // the bytes of the files that are not, or no longer, among those
	promised int64              // the sizes that downloads of known length will reach
	loaded   bool
	closed   bool
}

// New returns a store. It finds the files of an earlier process one by one, until [Store.Load] has read them all.
func New(o Options) *Store {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	o.Memory = cmp.Or(o.Memory, math.MaxInt64-o.Cached)
	if o.Room == nil {
		o.Room = func() int64 { return math.MaxInt64 }
	}
	if o.Keep == nil {
		o.Keep = o.Room
	}
	if o.Queued == nil {
		o.Queued = func() int64 { return 0 }
	}
	if o.Lost == nil {
		o.Lost = func(registry.Key, string) {}
	}
	return &Store{Options: o, byID: map[string]*body{}, unfiled: map[*body]struct{}{}, loaded: o.Dir == ""}
}

const idBytes = 16

// NewID returns the id for a new body.
func NewID() string {
	var id [idBytes]byte
	_, _ = rand.Read(id[:]) // it never fails
	return hex.EncodeToString(id[:])
}

// IsID reports whether a text has the form of an id, and so is harmless as the name of a file.
func IsID(text string) bool {
	return len(text) == 2*idBytes && strings.Trim(text, "0123456789abcdef") == ""
}

func (s *Store) path(id string) string { return filepath.Join(s.Dir, id) }

// Load reads the directory, and deletes the files that are not whole.
func (s *Store) Load() {
	if s.Dir == "" {
		return
	}
	entries, err := os.ReadDir(s.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.Logger.Warn("the files of large bodies cannot be listed", "err", err)
	}
	written := map[string]time.Time{}
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil {
			written[entry.Name()] = info.ModTime()
		}
	}
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return written[b.Name()].Compare(written[a.Name()]) })
	for _, entry := range entries {
		s.find(entry.Name())
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.loaded = true
}

// find returns the body with an id, or nil.
func (s *Store) find(id string) *body {
	s.mu.Lock()
	b, known := s.byID[id], s.loaded || s.closed
	s.mu.Unlock()
	if b != nil || known || !IsID(id) {
		return b
	}
	t, err := s.readFile(id)
	s.mu.Lock()
	if b = s.byID[id]; b == nil && err == nil {
		b = wholeBody(s, id, t)
		s.byID[id], b.place, b.charged = b, s.files.PushFront(b), fileSize(t.key, t.length)
		s.filed += b.charged
		s.written.Add(b.charged)
	}
	s.mu.Unlock()
	if b == nil && errors.Is(err, errDamaged) {
		s.unlink(id)
	}
	return b
}

func (s *Store) readFile(id string) (trailer, error) {
	file, err := os.Open(s.path(id))
	if err != nil {
		return trailer{}, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return trailer{}, err
	}
	return readTrailer(file, info.Size())
}

// Open returns a reader of a body that is whole or arriving. The caller must close it.
func (s *Store) Open(key registry.Key, id string) (*Reader, error) {
	if b := s.find(id); b != nil && b.key == key {
		if r, err := b.open(false); !errors.Is(err, ErrMissing) {
			s.touch(b)
			return r, err
		}
	}
	s.Lost(key, id)
	return nil, ErrMissing
}

// Has reports whether the store has a body as a whole file.
func (s *Store) Has(key registry.Key, id string) bool {
	b := s.find(id)
	s.mu.Lock()
	defer s.mu.Unlock()
	return b != nil && b.key == key && b.place != nil
}

// KeyOf returns the key of a body, or the zero key.
func (s *Store) KeyOf(id string) registry.Key {
	if b := s.find(id); b != nil {
		return b.key
	}
	return registry.Key{}
}

// IsUnread reports whether the store has a body, and nobody reads it.
func (s *Store) IsUnread(id string) bool {
	b := s.find(id)
	return b != nil && !b.reading.Load()
}

// The time of a file keeps the order of use through a restart. Each change of it has the file's
// checksums verified again, so it may lag this much.
const useLag = time.Hour

func (s *Store) touch(b *body) {
	now := time.Now()
	s.mu.Lock()
	lags := b.place != nil && now.Sub(b.dated) > useLag
	if b.place != nil {
		s.files.MoveToBack(b.place)
	}
	if lags {
		b.dated = now
	}
	s.mu.Unlock()
	if lags {
		_ = os.Chtimes(s.path(b.id), now, now) // at worst the file is evicted a little early
	}
}

// Largest returns the length of the largest body that can become a file. For a body of unknown length,
// that is less, or one without end would displace all others.
func (s *Store) Largest(lengthKnown bool) int64 {
	switch {
	case s.Dir == "":
		return 0
	case lengthKnown:
		return s.Room()
	}
	return s.Room() / 4
}

// admit reports whether a file of this size has room beside those of the other downloads. Otherwise they would
// displace all older files, and then each other. It evicts nothing, because the bytes may never come.
func (s *Store) admit(b *body, size int64) bool {
	room := s.Room()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.promised+size > room {
		return false
	}
	s.promised, b.promised = s.promised+size, size
	return true
}

// reserve lets a download have a file of this size, and evicts other files for it.
func (s *Store) reserve(b *body, size int64) bool {
	room := s.Room()
	s.mu.Lock()
	more := size - b.charged
	fits := s.reserved+more <= room
	if fits {
		s.reserved, b.charged = s.reserved+more, size
	}
	s.mu.Unlock()
	return fits && s.trimTo(room)
}

// keep counts the file of a download as whole.
func (s *Store) keep(b *body, size int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reserved -= b.charged
	s.filed += size
	s.promised, b.promised = s.promised-b.promised, 0
	delete(s.unfiled, b)
	b.place, b.charged, b.dated = s.files.PushBack(b), size, time.Now()
}

// Trim evicts the least recently used files until the others have room, and reports whether they have.
// It spares those that are being read, because deleting them frees nothing.
func (s *Store) Trim() bool { return s.trimTo(s.Keep()) }

func (s *Store) trimTo(room int64) bool {
	for {
		s.mu.Lock()
		oldest, over := s.files.Front(), s.filed+s.reserved > room
		for over && oldest != nil && oldest.Value.(*body).reading.Load() {
			oldest = oldest.Next()
		}
		s.mu.Unlock()
		if oldest == nil || !over {
			return !over
		}
		if s.remove(oldest.Value.(*body)) {
			s.evicted.Add(1)
		}
	}
}

// Sweep deletes the whole files that are neither held nor needed.
func (s *Store) Sweep(needed func(key registry.Key, id string) bool) {
	s.mu.Lock()
	all := make([]*body, 0, s.files.Len())
	for place := s.files.Front(); place != nil; place = place.Next() {
		all = append(all, place.Value.(*body))
	}
	s.mu.Unlock()
	for _, b := range all {
		if !b.held() && !needed(b.key, b.id) {
			s.remove(b)
		}
	}
}

// remove forgets a body whose download has ended, and deletes its file. It reports whether it was the first to do so.
func (s *Store) remove(b *body) bool {
	s.mu.Lock()
	first := !b.removed
	switch {
	case !first:
	case b.place != nil:
		s.files.Remove(b.place)
		s.filed, s.reserved = s.filed-b.charged, s.reserved+b.charged
	default:
		delete(s.unfiled, b)
	}
	b.removed, b.place = true, nil
	s.mu.Unlock()
	if !first {
		return false
	}
	if hadFile := b.forget(); hadFile {
		s.unlink(b.id)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byID[b.id] == b {
		delete(s.byID, b.id) // only now, or Load could find the file again
	}
	return true
}

// free gives back the room of a body that was removed, and has no reader any more.
func (s *Store) free(b *body, written int64) {
	s.written.Add(-written)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reserved, b.charged = s.reserved-b.charged, 0
	s.promised, b.promised = s.promised-b.promised, 0
}

func (s *Store) unlink(id string) {
	if err := os.Remove(s.path(id)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.Logger.Warn("the file of a large body cannot be deleted", "err", err)
	}
}

// discard gives up a body whose file is not what was written.
func (s *Store) discard(b *body, why error) {
	if !b.stop(why) && s.remove(b) {
		s.damaged.Add(1)
		s.Logger.Warn("the file of a large body is damaged or gone, so the body is fetched again", "registry", b.key.Registry, "file", s.path(b.id), "err", why)
	}
	s.Lost(b.key, b.id)
}

// noteWrite logs when files can no longer be written.
func (s *Store) noteWrite(err error) {
	if was := s.failing.Swap(err != nil); err != nil && !was {
		s.Logger.Warn("large bodies stream through, because their files cannot be written", "err", err)
	}
}

// Stats describe the files.
type Stats struct {
	Files            int   // that are whole
	Bytes            int64 // on the disk, also of downloads and of deleted files that are still being read
	Evicted, Damaged int64 // since New
}

// Stats returns the counts.
func (s *Store) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	return Stats{Files: s.files.Len(), Bytes: s.written.Load(), Evicted: s.evicted.Load(), Damaged: s.damaged.Load()}
}

// Close ends all downloads, and waits for them.
func (s *Store) Close() {
	s.mu.Lock()
	s.closed = true
	unfiled := slices.Collect(maps.Keys(s.unfiled))
	s.mu.Unlock()
	for _, b := range unfiled {
		b.stop(errClosed)
	}
	s.running.Wait()
	for _, b := range unfiled {
		if !s.Has(b.key, b.id) {
			s.remove(b)
		}
	}
}
