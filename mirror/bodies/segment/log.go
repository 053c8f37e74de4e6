package segment

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgecache/edgecache/mirror/bodies/pagecache"
)

// ErrNoRoom says that an item needs a new segment, and the caller allows none.
var ErrNoRoom = errors.New("there may be no further segment")

// growth is the hole by which the file of a segment is made longer.
const growth = 256 << 10

// A Log has the segments of a directory. It is safe for concurrent use.
type Log struct {
	dir  string
	size func() int64
	busy atomic.Pointer[segment] // the one that is being written; nil: none

	writing    sync.Mutex // lets one call append or reclaim at a time, and protects the fields below
	probed     bool
	refusal    error // why the file system gets no segments
	end, limit int64 // of the active segment
	length     int64 // of its file

	mu       sync.Mutex // protects the fields below, and the segments; never held over a call of the file system
	table    *os.File   // nil: it has not been needed yet
	taken    []byte     // 1 for each entry of the table that is not free
	lowest   int        // no entry below is free
	segments map[uint32]*segment
	due      map[uint32]*segment // those that have garbage, or no items
	active   *segment            // nil: the next item begins a new one
	leaving  *segment            // see [Log.Leaving]; nil: none
	garbage  int64
	occupied int // how many segments have items
	closed   bool
}

type segment struct {
	number  uint32
	file    *os.File // of the active one
	items   int
	garbage []extent
	wasted  int64 // the bytes of that
}

// An extent is a part of a segment that no item needs.
type extent struct {
	from, to int64
	item     Item // zero: it has no entry
	sent     bool
	retryAt  time.Time // zero: no hole has been tried yet
}

// New returns a log, which [Log.Load] makes ready. size returns how large a new segment may grow, or 0 if there may be none.
func New(dir string, size func() int64) *Log {
	return &Log{dir: dir, size: size, segments: map[uint32]*segment{}, due: map[uint32]*segment{}}
}

func (l *Log) tablePath() string { return filepath.Join(l.dir, "table") }

func nameOf(number uint32) string { return fmt.Sprintf("%08x", number) }

func (l *Log) path(number uint32) string { return filepath.Join(l.dir, nameOf(number)) }

// Load returns the items of earlier processes, and writes nothing. It must succeed once before the first item is appended.
func (l *Log) Load() ([]Entry, error) {
	files, err := os.ReadDir(l.dir)
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(files) == 0 {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	table, err := l.openTable()
	if err != nil {
		return nil, err
	}
	segments := map[uint32]*segment{}
	for _, file := range files {
		if n, err := strconv.ParseUint(file.Name(), 16, 32); err == nil && nameOf(uint32(n)) == file.Name() {
			segments[uint32(n)] = &segment{number: uint32(n)}
		}
	}
	found, taken := readTable(table, segments)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		closeLater(table)
		return nil, fs.ErrClosed
	}
	l.table, l.taken, l.segments = table, taken, segments
	for _, s := range segments {
		if s.items > 0 {
			l.occupied++
		} else {
			l.due[s.number] = s
		}
	}
	return found, nil
}

func (l *Log) openTable() (*os.File, error) {
	table, err := os.OpenFile(l.tablePath(), os.O_RDWR|os.O_CREATE, 0o660)
	if err == nil {
		pagecache.NoReadahead(table) // that would make large folios, which one entry makes dirty as a whole
	}
	return table, err
}

// readTable also counts the items of the segments. The entries after an error are lost, like damaged ones.
func readTable(table *os.File, segments map[uint32]*segment) (found []Entry, taken []byte) {
	if info, err := table.Stat(); err == nil {
		found = make([]Entry, 0, info.Size()/entrySize)
	}
	r, b := bufio.NewReaderSize(table, 1<<20), make([]byte, entrySize)
	for number := uint32(0); ; number++ {
		if _, err := io.ReadFull(r, b); err != nil {
			return found, taken
		}
		e, ok := decodeEntry(b, number)
		taken = append(taken, 0)
		if s := segments[e.Item.segment]; ok && s != nil {
			found, taken[number] = append(found, e), 1
			s.items++
		}
	}
}

// DropUnlisted drops the bytes that a crash has left between the items. It takes over the result of [Log.Load].
func (l *Log) DropUnlisted(all []Entry) {
	bySegment := map[uint32][]Item{}
	for _, e := range all {
		bySegment[e.Item.segment] = append(bySegment[e.Item.segment], e.Item)
	}
	for number, items := range bySegment {
		unlisted := findUnlisted(l.path(number), items)
		l.mu.Lock()
		if s := l.segments[number]; s != nil {
			for _, x := range unlisted {
				l.addGarbageLocked(s, x)
			}
		}
		l.mu.Unlock()
	}
}

// findUnlisted returns the parts of a segment that are neither items nor holes.
func findUnlisted(path string, items []Item) (unlisted []extent) {
	file, err := os.Open(path)
	if err != nil {
		return nil // its items will prove lost, and it goes with the last of them
	}
	defer file.Close()
	size, _ := file.Seek(0, io.SeekEnd) // the same holds after this error
	slices.SortFunc(items, func(a, b Item) int { return cmp.Compare(a.offset, b.offset) })
	var from int64
	gapUpTo := func(to int64) {
		if from < to && hasData(file, from, to) {
			unlisted = append(unlisted, extent{from: from, to: to, sent: true})
		}
	}
	for _, item := range items {
		gapUpTo(item.Offset())
		from = max(from, item.end())
	}
	gapUpTo(Space(size))
	return unlisted
}

// Append writes an item, which has the bytes of two slices. The error is [errors.ErrUnsupported] if the file system gets no segments.
func (l *Log) Append(id ID, used time.Time, first, second []byte) (Item, error) {
	l.writing.Lock()
	defer l.writing.Unlock()
	defer l.busy.Store(nil)
	item, file, err := l.allocate(int64(len(first) + len(second)))
	if err != nil {
		return Item{}, err
	}
	if item.end() > l.length { // for a write beyond the end, XFS takes further blocks, which nobody would count
		l.length = item.end() + growth
		_ = file.Truncate(l.length) // the write works without it
	}
	if err = writeAt(file, item.Offset(), first, second); err == nil {
		err = l.SetUsed(id, item, used)
	}
	if err != nil {
		l.Drop(item, false)
		return Item{}, err
	}
	return item, nil
}

// allocate returns the place of a new item, and the file of its segment.
func (l *Log) allocate(size int64) (Item, *os.File, error) {
	l.mu.Lock()
	s := l.active
	l.mu.Unlock()
	if s == nil || l.end+size > l.limit {
		var err error
		if s, err = l.beginSegment(); err != nil {
			return Item{}, nil, err
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	item := Item{s.number, uint32(l.end), uint32(size), l.takeEntryLocked()}
	if s.items++; s.items == 1 {
		l.occupied++
	}
	l.end = item.end()
	l.busy.Store(s)
	return item, s.file, nil
}

// takeEntryLocked takes the lowest free entry, so that the table can shrink with the store.
func (l *Log) takeEntryLocked() uint32 {
	if skipped := bytes.IndexByte(l.taken[l.lowest:], 0); skipped >= 0 {
		l.lowest += skipped
	} else {
		l.lowest, l.taken = len(l.taken), append(l.taken, 0)
	}
	l.taken[l.lowest] = 1
	return uint32(l.lowest)
}

func (l *Log) beginSegment() (*segment, error) {
	if l.refusal != nil {
		return nil, l.refusal
	}
	limit := l.size()
	if limit <= 0 {
		return nil, ErrNoRoom
	}
	if err := os.MkdirAll(l.dir, 0o770); err != nil {
		return nil, err
	}
	if err := l.probe(); err != nil {
		return nil, err
	}
	table, err := l.openTable() // anew, because somebody may have deleted the directory
	if err != nil {
		return nil, err
	}
	s, err := l.create()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		closeLater(table)
		closeLater(s.file)
		return nil, fs.ErrClosed
	}
	closeLater(l.table)
	if l.table = table; err != nil {
		return nil, err
	}
	l.endSegmentLocked()
	l.segments[s.number], l.active, l.end, l.length, l.limit = s, s, 0, 0, limit
	return s, nil
}

// create makes the file of a new segment.
func (l *Log) create() (s *segment, err error) {
	s = &segment{number: rand.Uint32()}
	s.file, err = os.OpenFile(l.path(s.number), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o660)
	return s, err
}

// probe finds out once whether a hole frees the room of an item that was sent. The error is [errors.ErrUnsupported] if it
// does not. After a crash, the probe's file is a segment without items.
func (l *Log) probe() error {
	if l.probed {
		return l.refusal
	}
	s, err := l.create()
	if err != nil {
		return err
	}
	err = tryHole(s.file)
	_, _ = s.file.Close(), os.Remove(s.file.Name()) // the next start deletes what is left
	if errors.Is(err, errors.ErrUnsupported) {
		l.refusal = err
		_ = os.Remove(l.dir) // it stays if it has segments of an earlier process
	}
	l.probed = err == nil || l.refusal != nil
	return err
}

// EndSegment lets the next item begin a new segment. It is for a caller that has found damage.
func (l *Log) EndSegment() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.endSegmentLocked()
}

func (l *Log) endSegmentLocked() {
	if l.active != nil {
		closeLater(l.active.file)
		l.active = nil
	}
}

// closeLater does not wait, because its callers hold a lock, and the disk may hang. file may be nil.
func closeLater(file *os.File) {
	if file != nil {
		go file.Close() // the checksums show what a late error has lost
	}
}

// SetUsed writes the entry of an item that has not been dropped.
func (l *Log) SetUsed(id ID, item Item, used time.Time) error {
	return l.writeEntry(item, encodeEntry(id, item, used))
}

func (l *Log) writeEntry(item Item, entry []byte) error {
	l.mu.Lock()
	table := l.table
	l.mu.Unlock()
	_, err := table.WriteAt(entry, int64(item.entry)*entrySize)
	return err
}

// OpenItem opens the segment of an item for reading. The item's bytes stay as they are until it is dropped.
func (l *Log) OpenItem(item Item) (*os.File, error) {
	file, err := os.Open(l.path(item.segment))
	if err == nil {
		pagecache.NoReadahead(file) // the neighbours are other bodies
	}
	return file, err
}

// IsBusy reports whether the segment of an item is being written. On XFS, even a read from the page cache waits for that.
func (l *Log) IsBusy(item Item) bool {
	s := l.busy.Load()
	return s != nil && !item.IsZero() && s.number == item.segment
}

// Drop leaves an item to the next [Log.Reclaim], and does not wait. It must be called at most once for an item, after its last reader.
// sent says that the kernel may have sent the item to a socket, in this process or an earlier one.
func (l *Log) Drop(item Item, sent bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.segments[item.segment]
	if s.items--; s.items == 0 {
		l.occupied--
	}
	l.addGarbageLocked(s, extent{from: item.Offset(), to: item.end(), item: item, sent: sent})
}

func (l *Log) addGarbageLocked(s *segment, x extent) {
	s.garbage, l.due[s.number] = append(s.garbage, x), s
	s.wasted += x.to - x.from
	l.garbage += x.to - x.from
}

// shrinkTable cuts off the free entries at the end of the table. With the last segment, the directory goes.
func (l *Log) shrinkTable() {
	l.mu.Lock()
	table, empty, before := l.table, len(l.segments) == 0, len(l.taken)
	l.taken = bytes.TrimRight(l.taken, "\x00")
	entries := len(l.taken)
	if l.lowest = min(l.lowest, entries); empty {
		l.table = nil
	}
	l.mu.Unlock()
	switch { // after an error, only free entries stay
	case table != nil && empty:
		_, _, _ = table.Close(), os.Remove(l.tablePath()), os.Remove(l.dir)
	case entries < before:
		_ = table.Truncate(int64(entries) * entrySize)
	}
}

// Overhead returns the space that the table takes, and that of the items which are dropped but not reclaimed. It leaves out
// those of the segment that is leaving, so that no item is evicted for the copies of others.
func (l *Log) Overhead() (table, garbage int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	garbage = l.garbage
	if l.leaving != nil {
		garbage -= l.leaving.wasted
	}
	return Space(int64(len(l.taken)) * entrySize), garbage
}

// Segments returns how many segments have items.
func (l *Log) Segments() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.occupied
}

// Close does not wait for the disk. The next process finds the items that were dropped but not reclaimed.
func (l *Log) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.endSegmentLocked()
	closeLater(l.table)
	l.table, l.closed = nil, true
}
