package bodies

import (
	"cmp"
	"container/list"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"hash/maphash"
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

	"github.com/edgecache/edgecache/internal/base/lowprio"
	"github.com/edgecache/edgecache/mirror/bodies/segment"
	"github.com/edgecache/edgecache/mirror/eviction"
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

	// Block is the unit in which the file system gives space to files; 0: a byte.
	Block int64
	// Inodes returns how many more files there may be, which is negative if some should go; nil: any number.
	Inodes func() int64

	// Needed reports whether an entry refers to a file. An eviction calls it without a lock; nil: all files are needed.
	Needed func(key registry.Key, id string) bool

	// Judge adds what the cluster knows to the facts of a file with a [Label]. It must not wait, or call the store; nil: there is no cluster.
	Judge func(tag uint32, facts eviction.Facts) eviction.Facts

	// Memory is the budget of the bodies in memory that arrive or are being sent; 0: unlimited.
	Memory int64
	// Cached is how far documents that get no file may exceed Memory: by what the cache holds anyway.
	// No download gets memory meanwhile, so none displaces them there.
	Cached int64
	// Queued returns the bytes of the documents that wait to be written. They count towards Memory
	// for a download that can become a file instead. nil: there are none.
	Queued func() int64

	// MostOpen bounds the files that stay open without a reader; 0: by the limit of the process.
	MostOpen int
}

// A Store has the bodies of all mirrors of a node. It is safe for concurrent use.
type Store struct {
	Options
	running sync.WaitGroup
	budget  budget
	began   time.Time
	loops   lowprio.Loops

	segments *segment.Log
	hasItems atomic.Bool // the index has the items of earlier processes
	refused  atomic.Bool // the file system gets no segments
	moving   sync.Mutex  // lets one call load or move items at a time; taken before all others

	listing  sync.Mutex // lets one call read the table of the segments, and protects hasTable
	hasTable bool
	listed   atomic.Pointer[listing] // nil before that, and after [Store.Load]

	written, evicted, damaged atomic.Int64
	warming                   atomic.Bool // see [Store.Warm]
	failing                   atomic.Bool // the last file could not be written
	crowded                   atomic.Bool // see [Store.WasCrowded]

	parked sync.Map // the *Download of each id, see [Store.Park]

	seed  maphash.Seed
	ended [1 << 10]atomic.Uint64 // hashes of keys, see [Store.noteEnd]; a new one may displace another

	mu       sync.Mutex         // protects the fields below; never held over a call of the file system
	byID     map[string]*body   // without the files that are closed
	unfiled  map[*body]struct{} // the bodies that are no whole files
	open     list.List          // of the other bodies, the least recently used first
	files    *index
	swept    cursor
	doubted  cursor    // the sweep has looked at each file since [Store.Doubt] when it has come this far
	searched time.Time // see [Store.searchLocked]
	reviewed int32     // the slot at which Store.review is
	reserved int64     // the bytes of the files that are not, or no longer, in the index
	promised int64     // the sizes that downloads of known length will reach
	loaded   bool
	closed   bool

	unannounced map[*body]struct{} // the bodies of unknown length that have asked for room, and are no whole files
}

// New returns a store. It finds the files of an earlier process one by one, until [Store.Load] has listed them all.
func New(o Options) *Store {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	o.Memory = cmp.Or(o.Memory, math.MaxInt64-o.Cached)
	o.Block = max(o.Block, 1)
	o.MostOpen = cmp.Or(o.MostOpen, spareDescriptors())
	if o.Room == nil {
		o.Room = func() int64 { return math.MaxInt64 }
	}
	if o.Inodes == nil {
		o.Inodes = func() int64 { return math.MaxInt64 }
	}
	if o.Needed == nil {
		o.Needed = func(registry.Key, string) bool { return true }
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
	s := &Store{Options: o, began: time.Now(), byID: map[string]*body{}, unfiled: map[*body]struct{}{}, files: newIndex(), loaded: o.Dir == ""}
	s.seed, s.unannounced = maphash.MakeSeed(), map[*body]struct{}{}
	s.segments = segment.New(filepath.Join(o.Dir, "segments"), s.segmentSize)
	s.hasItems.Store(o.Dir == "")
	return s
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

// space returns what a file of this size takes on the disk.
func (s *Store) space(size int64) int64 { return size + (s.Block-size%s.Block)%s.Block }

// Open returns a reader of a body that is whole or arriving. The caller must close it.
func (s *Store) Open(key registry.Key, id string) (r *Reader, err error) {
	b, err := s.find(s.fileOf(id))
	defer b.unuse()
	if err == nil && b.key != key {
		err = ErrMissing
	}
	if err == nil {
		r, err = b.open(false)
	}
	if err == nil {
		s.touch(b)
	} else if err == ErrMissing {
		s.Lost(key, id)
	}
	return r, err
}

// Watch is [Store.Open] for a caller that only looks at the progress. Its leaving ends no download.
func (s *Store) Watch(key registry.Key, id string) (*Reader, error) {
	r, err := s.Open(key, id)
	if err == nil {
		r.ForMember() // like a member, it must not inherit the sender
	}
	return r, err
}

// Has reports whether the store has a body as a whole file. It does not open a file that it has listed,
// so only [Store.Open] finds out if that is damaged, or of another key.
func (s *Store) Has(key registry.Key, id string) bool {
	s.mu.Lock()
	unlisted := s.files.find(id) == 0 && !s.loaded
	s.mu.Unlock()
	if unlisted {
		b, _ := s.find(id)
		b.unuse()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.byID[id]
	return s.files.find(id) != 0 && (b == nil || b.key == key)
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

// KeyOf returns the key of a body, or the zero key.
func (s *Store) KeyOf(id string) registry.Key {
	b, err := s.find(id)
	if err != nil {
		return registry.Key{}
	}
	defer b.unuse()
	return b.key
}

// IsUnread reports whether the store has a body, and nobody reads it.
func (s *Store) IsUnread(id string) bool {
	b, err := s.find(id)
	defer b.unuse()
	return err == nil && !b.reading.Load()
}

// The time of a file keeps the order of use through a restart. Each change of it is a write,
// so it may lag this much.
const useLag = time.Hour

func (s *Store) touch(b *body) {
	now := time.Now()
	s.mu.Lock()
	lags := b.place != nil && now.Sub(b.dated) > useLag
	if b.place != nil {
		s.useLocked(b.slot, now)
		s.open.MoveToBack(b.place)
	}
	if lags {
		b.dated, s.files.slots[b.slot].dated = now, uint32(now.Unix())
	}
	s.mu.Unlock()
	if lags {
		b.setTimes(now)
	}
}

// setTimes dates a whole file. After an error, the file is at worst evicted a little early.
func (b *body) setTimes(to time.Time) {
	if b.item.IsZero() {
		_ = os.Chtimes(b.store.path(b.id), to, to)
	} else {
		_ = b.store.segments.SetUsed(parseID(b.id), b.item, to)
	}
}

// Largest returns the length of the largest body that can become a file. For a body of unknown length,
// that is less, since it may have no end.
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
	room, size := s.Room(), s.space(size)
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
	room, size := s.Room(), s.space(size)
	s.mu.Lock()
	more := size - b.charged
	fits := s.reserved+more <= room
	if fits {
		s.reserved, b.charged = s.reserved+more, size
	}
	s.mu.Unlock()
	return fits && s.trimTo(room)
}

// reserveFree is reserve for a file that must evict none.
func (s *Store) reserveFree(b *body, size int64) bool {
	room := s.Room()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reserveFreeLocked(b, s.space(size), room)
}

func (s *Store) reserveFreeLocked(b *body, space, room int64) bool {
	more := space - b.charged
	isFree := s.files.bytes+max(s.reserved, s.promised)+s.overhead()+more <= room
	if isFree {
		s.reserved, b.charged = s.reserved+more, space
	}
	return isFree
}

// keep counts the file of a download as whole.
func (s *Store) keep(b *body, size int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reserved -= b.charged
	s.promised, b.promised = s.promised-b.promised, 0
	delete(s.unfiled, b)
	s.settleLocked(b)
	if stale := s.files.find(b.id); stale != 0 { // Load has listed a file that was deleted before this download
		if item := s.files.slots[stale].item; !item.IsZero() {
			s.segments.Drop(item, true)
		}
		s.written.Add(-s.files.slots[stale].size)
		s.files.remove(stale)
	}
	b.charged, b.dated = 0, time.Now()
	b.slot = s.files.add(parseID(b.id), s.space(size), b.dated)
	s.noteOpenLocked(b)
}

// remove forgets a body whose download has ended, and deletes its file. It reports whether it was the first to do so.
func (s *Store) remove(b *body) bool {
	s.mu.Lock()
	first := !b.removed
	if b.slot != 0 {
		s.takeOutLocked(b.slot)
	}
	b.removed = true
	delete(s.unfiled, b)
	s.mu.Unlock()
	if first {
		s.delete(b)
	}
	return first
}

// takeOutLocked takes a file out of the index, and returns its body for [Store.delete]. A closed file
// gets a body that nobody can read, so that nobody opens the file meanwhile. A closed item is dropped at once, and gets nil.
func (s *Store) takeOutLocked(at int32) *body {
	file := s.files.slots[at]
	s.files.remove(at)
	id := file.name()
	b := s.byID[id]
	closed := b == nil || b.slot != at
	if closed && !file.item.IsZero() {
		s.segments.Drop(file.item, file.opened)
		s.written.Add(-file.size)
		return nil
	}
	if closed {
		gone := newBody(s, registry.Key{}, id, 0)
		gone.onDisk, gone.end = file.size, ErrMissing
		if b == nil {
			s.byID[id] = gone
		}
		b = gone
	} else {
		s.open.Remove(b.place)
	}
	b.removed, b.place, b.slot, b.charged = true, nil, 0, file.size
	s.reserved += file.size
	return b
}

// delete ends the removal of a body, which may be nil.
func (s *Store) delete(b *body) {
	if b == nil {
		return
	}
	if hadFile := b.forget(); hadFile && b.item.IsZero() {
		s.unlink(b.id)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byID[b.id] == b {
		delete(s.byID, b.id) // only now, or Load could find the file again
	}
}

// free gives back the room of a body that was removed, and has no reader any more.
func (s *Store) free(b *body, written int64) {
	space := s.space(written)
	if !b.item.IsZero() {
		space = segment.Space(written)
		s.segments.Drop(b.item, true)
	}
	s.written.Add(-space)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.settleLocked(b)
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
		s.noteDamage(b.key, b.id, why)
	}
	s.Lost(b.key, b.id)
}

func (s *Store) noteDamage(key registry.Key, id string, why error) {
	s.damaged.Add(1)
	s.segments.EndSegment() // somebody may have deleted the one that is being written
	s.Logger.Warn("the file of a large body is damaged or gone, so the body is fetched again", "registry", key.Registry, "id", id, "err", why)
}

// noteWrite logs when files can no longer be written.
func (s *Store) noteWrite(err error) {
	if was := s.failing.Swap(err != nil); err != nil && !was {
		s.Logger.Warn("large bodies stream through, because their files cannot be written", "err", err)
	}
}

// Stats describe the files, among which the items of segments count.
type Stats struct {
	Files            int   // that are whole
	Bytes            int64 // of their blocks, also of downloads and of deleted files that are still being read
	Evicted, Damaged int64 // since New
}

// Stats returns the counts.
func (s *Store) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	return Stats{Files: len(s.files.at), Bytes: s.written.Load() + s.overhead(), Evicted: s.evicted.Load(), Damaged: s.damaged.Load()}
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
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closeIdleLocked(s.open.Len())
	s.segments.Close()
}
