package bodies

import (
	"container/list"
	"errors"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/mirror/bodies/pagecache"
	"github.com/edgecache/edgecache/mirror/bodies/segment"
	"github.com/edgecache/edgecache/registry"
)

// linger is how long a body that no file keeps waits for the readers who have just got its record.
const linger = 10 * time.Second

var errClosed = errors.New("the node is stopping")

// ErrAbandoned ends a download that nobody needs.
var ErrAbandoned = errors.New("nobody reads the body")

// A body is what a download and its readers share. Its first bytes are in a file, and the
// others in memory. Either part may be empty.
type body struct {
	store *Store
	key   registry.Key
	id    string
	done  chan struct{} // closed when it is clear what stays of the body

	reading atomic.Bool  // it has readers
	users   atomic.Int32 // its holds, and the callers of [Store.find]

	dismissed atomic.Bool // the store wants its room back, see [Store.dismissLocked]

	item  segment.Item   // its part of the file, if that is a segment; it does not change once the store has the body
	pages pagecache.View // of the file

	// The store's mutex protects these.
	slot     int32         // 0: it is no whole file
	place    *list.Element // among the open files; nil as slot is 0
	dated    time.Time     // the time of the file
	cached   time.Time     // when the page cache was last seen to have the file
	charged  int64         // its part of the store's reserved
	promised int64
	removed  bool
	yields   bool          // it may be endless, so its room goes before any file
	yielded  chan struct{} // nil: no eviction has waited for that room

	mu      sync.Mutex // protects the fields below; taken before the store's
	changed sync.Cond
	file    *os.File // nil: there is none; it does not change once it is set
	local   bool     // see [prepare]
	length  int64    // -1: unknown so far
	filed   int64    // the bytes of the body in the file
	onDisk  int64    // the bytes of the file; -1: there is none
	sums    []uint32 // of each block, as far as the file has it
	checks  checks
	tail    []byte
	counted int64 // the tail's part of the store's budget
	passing bool
	grown   time.Time // when it last grew

	result    error // what [Download.Wait] returns
	end       error // what follows the last byte; nil: the download runs
	stopped   error // why the download must end
	released  bool  // readers may see the end of a whole body
	forgotten bool
	freed     bool

	source    io.ReadCloser // nil: the download has ended, or a reader has taken it over
	rest      Rest          // nil: only one reader can have a body that passes
	forMember bool          // a member has asked for the download, and no client of this node
	timeout   time.Duration // see Incoming
	fresh     bool
	outlook   Outlook
	holds     int
	readers   []*Reader   // in the order in which they came
	wasRead   bool        // a reader for which the download was begun has come and gone
	timer     *time.Timer // stops the download, or removes the body after that has ended
}

func newBody(s *Store, key registry.Key, id string, length int64) *body {
	b := &body{store: s, key: key, id: id, length: length, onDisk: -1, done: make(chan struct{})}
	b.changed.L = &b.mu
	return b
}

func wholeBody(s *Store, id string, t trailer) *body {
	b := newBody(s, t.key, id, t.length)
	b.filed, b.onDisk, b.sums = t.length, fileSize(t.key, t.length), t.sums
	b.end, b.released = io.EOF, true
	close(b.done)
	return b
}

func (b *body) sizeLocked() int64 { return b.filed + int64(len(b.tail)) }

func (b *body) endsLocked() bool { return b.length >= 0 || b.outlook == SurelyEnds }

// readableLocked returns how many bytes readers may have. The last one waits until the body is
// checked and its record stored, so that a client with all bytes can rely on both.
func (b *body) readableLocked() int64 {
	if size := b.sizeLocked(); size != b.length || b.released {
		return size
	}
	return max(b.length-1, 0)
}

// joinableLocked reports whether a new reader can get all of the body.
func (b *body) joinableLocked() bool {
	failed := b.stopped != nil || b.end != nil && b.end != io.EOF
	return !failed && !b.forgotten
}

func (b *body) open(failedToo bool) (*Reader, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	allInMemory := b.onDisk < 0 && !b.passing
	if !b.joinableLocked() && !(failedToo && allInMemory) {
		return nil, ErrMissing
	}
	r := &Reader{body: b}
	b.readers = append(b.readers, r)
	b.noteReadersLocked()
	return r, nil
}

// watchLocked sets the timer that stops a download which nobody needs.
func (b *body) watchLocked() {
	if b.end != nil {
		return
	}
	if b.timer != nil {
		b.timer.Stop()
	}
	if len(b.readers) > 0 {
		return
	}
	var wait time.Duration
	if !b.wasRead {
		wait = linger
	}
	stored := b.holds > 0 && !b.passing
	if stored && (b.endsLocked() || b.fresh) {
		wait = max(wait, b.timeout)
	}
	size := b.sizeLocked()
	b.timer = time.AfterFunc(wait, func() {
		b.mu.Lock()
		isAlive := stored && b.endsLocked() && b.sizeLocked() > size
		needed := isAlive || len(b.readers) > 0
		if needed {
			b.watchLocked()
		}
		b.mu.Unlock()
		if !needed {
			b.stop(ErrAbandoned)
		}
	})
}

// stop ends the download, and reports whether it was running.
func (b *body) stop(why error) bool {
	b.mu.Lock()
	running := b.end == nil
	first := b.source != nil && b.stopped == nil
	if first {
		b.stopped = why
		b.changed.Broadcast()
	}
	source := b.source
	b.mu.Unlock()
	if first {
		_ = source.Close() // the download reports why
	}
	return running
}

func (b *body) held() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.holds > 0
}

// forget refuses further readers, and reports whether the body has a file.
func (b *body) forget() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.forgotten = true; b.timer != nil {
		b.timer.Stop()
	}
	b.noteReadersLocked()
	return b.onDisk >= 0
}

// noteReadersLocked acts on a change of who needs the body.
func (b *body) noteReadersLocked() {
	b.reading.Store(len(b.readers) > 0)
	b.watchLocked()
	if b.forgotten && len(b.readers) == 0 && !b.freed {
		b.freed = true
		b.closeFile()
		b.store.free(b, max(b.onDisk, 0))
		b.uncountLocked()
		if b.passing { // a reader of the rest still refers to the body, and must not keep its beginning in memory
			b.filed, b.tail = b.sizeLocked(), nil
		}
	}
}

func (b *body) uncountLocked() {
	b.store.budget.give(b.counted)
	b.counted = 0
}

// onlyLingers reports whether the body has a part of the budget, though its download and its readers are done.
func (b *body) onlyLingers() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	isDone := b.end != nil && b.holds == 0 && len(b.readers) == 0
	return isDone && b.wasRead && b.counted > 0
}
