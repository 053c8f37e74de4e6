package bodies

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"strconv"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/klauspost/compress/s2"

	"github.com/edgecache/edgecache/mirror/bodies/pagecache"
	"github.com/edgecache/edgecache/registry"
)

// A document is in its record in memory and between nodes. On disk, a longer one is a file that is named
// after its bytes. So a record with new headers needs no new file, and whoever has the document can find it.

const (
	// LeastFiled is the length from which the disk keeps a document as a file. Among the entries, each compaction would write it again.
	// Shorter files would waste much of their last block, and ext4 has only one inode for so many bytes.
	LeastFiled = 16 << 10
	// From leastHashed on, a file is named by [ContentID], so that nobody has to read it to compare it. A shorter
	// one is named by a checksum, which takes far less time, and proves nothing.
	leastHashed = 32 << 10
)

// cachedFor is how long the page cache is trusted to keep a file that it has, and that is being read.
const cachedFor = 5 * time.Second

var errNotWritten = errors.New("the file was not written")

// IsFiled reports whether the disk may keep a document of this length as a file.
func IsFiled(length int64) bool { return length >= LeastFiled && length <= Short }

// Pays reports whether a document is to become a file. Entries are compressed and files are not, so a short text
// that shrinks below [LeastFiled] stays in its entry, where the disk holds several times as many.
func Pays(document []byte) bool {
	if length := int64(len(document)); length >= leastHashed || length < LeastFiled {
		return IsFiled(length)
	}
	if bytes.HasPrefix(document, []byte("\x1f\x8b\x08")) { // gzip does not shrink again
		return true
	}
	packed := s2.EstimateBlockSize(document)
	return packed < 0 || packed >= LeastFiled
}

// DocumentID returns an id that all nodes derive from a document. A body belongs to one key, so that counts too.
func DocumentID(key registry.Key, document []byte) string {
	var buffer [256]byte
	sum := sha256.New()
	sum.Write(strconv.AppendQuote(strconv.AppendQuote(buffer[:0], key.Registry), key.Name))
	sum.Write(document)
	return hex.EncodeToString(sum.Sum(buffer[:0])[:idBytes])
}

// ContentID returns the id by which members compare a document. It differs from [DocumentID], under which a leaf may still have the download.
func ContentID(key registry.Key, document []byte) string {
	return DocumentID(registry.Key{Registry: key.Registry + "\x00", Name: key.Name}, document)
}

// FileID returns the id of a document's file.
func FileID(key registry.Key, document []byte) string {
	if len(document) >= leastHashed {
		return ContentID(key, document)
	}
	checksum := binary.BigEndian.AppendUint64(nil, xxhash.Sum64(document))
	return DocumentID(registry.Key{Registry: key.Registry + "\x00\x00", Name: key.Name}, checksum)
}

// IsNamedByContent reports whether the [FileID] of a document of this length is its [ContentID].
func IsNamedByContent(length int64) bool { return length >= leastHashed }

// IDsOf returns [FileID] and [ContentID].
func IDsOf(key registry.Key, document []byte) (file, content string) {
	if file = FileID(key, document); len(document) >= leastHashed {
		return file, file
	}
	return file, ContentID(key, document)
}

// ContentOf returns the [ContentID] of the document in a whole file, or the id of any other body that the store has.
// That does not count as a use of the file.
func (s *Store) ContentOf(key registry.Key, id string, length int64) (content string, ok bool) {
	if !IsFiled(length) || length >= leastHashed {
		return id, s.Has(key, id)
	}
	b, err := s.find(id)
	defer b.unuse()
	if err != nil || !s.Has(key, id) {
		return "", false
	}
	r, err := b.open(false)
	if err != nil {
		return "", false
	}
	document, err := r.readWhole(length)
	if file, content := IDsOf(key, document); file == id {
		return content, err == nil
	}
	return id, err == nil // it was a download
}

// A Hold keeps the sweep away from a body.
type Hold interface{ Release() }

// Put returns a hold on a sound file or item with a document, or nil if there can be none. It waits for the disk without limit.
func (s *Store) Put(key registry.Key, id string, document []byte) Hold {
	length := int64(len(document))
	if old := s.holdSound(key, id, document); old != nil {
		return old
	}
	if s.isForSegment(length) {
		if hold := s.putItem(key, id, document); !s.refused.Load() {
			return hold
		}
	}
	if s.Inodes() <= 0 { // in its record, the document needs no inode, and displaces no file
		return nil
	}
	w := &writer{body: newBody(s, key, id, length), in: Incoming{Length: length}}
	w.holds, w.released = 1, true // its readers have a record already, and must not wait until the disk has one
	s.mu.Lock()
	vacant := s.isVacantLocked(id)
	if vacant {
		s.byID[id] = w.useLocked()
	}
	s.mu.Unlock()
	if !vacant {
		return nil
	}
	if !w.makeRoom(length) || !w.write(document) || w.finish() != nil {
		w.conclude(errNotWritten)
		return nil
	}
	w.conclude(nil)
	return &Download{body: w.body}
}

// holdSound returns a hold on a whole file that has a document, or nil.
func (s *Store) holdSound(key registry.Key, id string, document []byte) *Download {
	hold, err := s.Hold(key, id)
	if err != nil {
		return nil
	}
	if !s.Has(key, id) || !s.holds(key, id, document) {
		hold.Release()
		return nil
	}
	return hold
}

// holds reports whether a file is sound, and has a document.
func (s *Store) holds(key registry.Key, id string, document []byte) bool {
	if len(document) >= leastHashed {
		return s.verify(key, id) == nil
	}
	has, err := s.Get(key, id, int64(len(document)))
	return err == nil && bytes.Equal(has, document)
}

// verify opens the file of a document, and checks it.
func (s *Store) verify(key registry.Key, id string) error {
	r, err := s.Open(key, id)
	if err != nil {
		return err
	}
	defer r.Close()
	return r.Start(0, Short)
}

// Get returns the document in a whole file. The error is [ErrMissing] if the file is gone or damaged.
func (s *Store) Get(key registry.Key, id string, length int64) ([]byte, error) {
	r, err := s.Open(key, id)
	if err != nil {
		return nil, err
	}
	return r.readWhole(length)
}

// readWhole closes the reader.
func (r *Reader) readWhole(length int64) ([]byte, error) {
	defer r.Close()
	if all, _ := r.Progress(); all != length || !r.body.store.Has(r.body.key, r.body.id) {
		return nil, ErrMissing
	}
	document := make([]byte, length)
	if _, err := io.ReadFull(r, document); err != nil {
		return nil, ErrMissing // the reader has given up the file
	}
	return document, nil
}

// Lacks reports whether the store surely has no such body. It never waits for the disk.
func (s *Store) Lacks(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.byID[id] == nil && !s.mayHaveLocked(id)
}

// IsReady reports whether a file can be opened and sent without any I/O, so that a disk which hangs
// holds up nobody. It never waits for the disk.
func (s *Store) IsReady(id string) bool {
	now := time.Now()
	s.mu.Lock()
	b := s.byID[id]
	isOpen := b != nil && b.place != nil && b.local && now.Sub(b.dated) < useLag-time.Minute && !s.segments.IsBusy(b.item)
	if isOpen {
		s.open.MoveToBack(b.place) // so it is still open when the caller comes for it
	}
	trusted := isOpen && now.Sub(b.cached) < cachedFor
	s.mu.Unlock()
	if trusted || !isOpen {
		return trusted
	}
	if cached, _ := b.pages.Has(b.file, b.item.Offset(), b.length); !cached { // CheckReady tells operators of an error
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	b.cached = now
	return true
}

// CheckReady returns why no file beside this one can ever be ready, or nil. The file must not be empty.
func CheckReady(file *os.File) error {
	if err := prepare(file); err != nil {
		return err
	}
	_, err := pagecache.Has(file, 0, 1)
	return err
}

// Warm begins to make a file ready, unless that is under way for another one.
func (s *Store) Warm(key registry.Key, id string) {
	if s.Lacks(id) || !s.warming.CompareAndSwap(false, true) {
		return
	}
	go func() { // Close does not wait for it, because the disk may hang
		defer s.warming.Store(false)
		_ = s.verify(key, id) // the store reports damage itself
	}()
}
