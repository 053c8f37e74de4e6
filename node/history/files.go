package history

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/crc32"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/registry"
)

// The folder has a file for each minute with changes and each run of the node, named MINUTE-NUMBER, and an
// empty one named since-MINUTE. A file is a row of frames, and ends at the first that is empty or damaged:
//
//	frame = length (4 bytes), CRC-32 (4 bytes), kind, content
const (
	frameChange   = 'c' // registry.AppendEntry
	frameDeletion = 'd' // the same without a record; Verified is when a member saw the deletion
	framePurge    = 'p' // registry.AppendInvalidation
	frameSums     = 's' // JSON by registry; the last one counts

	frameHead   = 8
	sincePrefix = "since-"
	category    = vfs.WriteCategoryUnspecified
)

type fileID struct {
	minute minute
	number int
}

func (id fileID) name() string {
	return strconv.FormatInt(int64(id.minute), 10) + "-" + strconv.Itoa(id.number)
}

type files struct {
	Options
	sizes   map[fileID]int64
	since   minute // as the folder says it; 0: it does not
	current fileID // zero: this run has written none
	failing bool

	waiting []*batch // what the files lack, the oldest first
	purging batch    // the purges among that, as far as the files lack them too
	noted   []string // the notes of purges that are still in the store
}

// A batch has frames of one minute that are still to be written.
type batch struct {
	minute minute
	frames []byte
	sums   map[string]sum
}

// mostWaiting is how many bytes of changes wait in memory for a full disk. Purges may take as much again.
const mostWaiting = 8 << 20

func (f *files) path(name string) string { return f.FS.PathJoin(f.Dir, name) }

func (f *files) ordered(from minute) []fileID {
	ids := slices.DeleteFunc(slices.Collect(maps.Keys(f.sizes)), func(id fileID) bool { return id.minute < from })
	slices.SortFunc(ids, func(a, b fileID) int { return int(a.minute-b.minute)<<20 + a.number - b.number })
	return ids
}

// open returns the beginning of the history in the folder, or else that of a new one.
func (f *files) open(ofNew minute, restore func(minute, map[string]sum)) (since minute) {
	f.sizes = map[fileID]int64{}
	names, _ := f.FS.List(f.Dir) // the first write makes the folder, or reports why not
	for _, name := range names {
		first, second, _ := strings.Cut(name, "-")
		number, errNumber := strconv.Atoi(second)
		m, errMinute := strconv.ParseInt(first, 10, 64)
		info, errStat := f.FS.Stat(f.path(name))
		if strings.HasPrefix(name, sincePrefix) && errNumber == nil {
			f.since = max(f.since, minute(number))
		} else if errors.Join(errNumber, errMinute, errStat) == nil {
			f.sizes[fileID{minute(m), number}] = info.Size()
		}
	}
	err := f.read(func(m minute, _ int, kind byte, content []byte) error {
		var byRegistry map[string]sum
		if kind == frameSums && json.Unmarshal(content, &byRegistry) == nil && byRegistry != nil {
			restore(m, byRegistry)
		}
		return nil
	})
	if f.since == 0 || err != nil {
		return ofNew
	}
	return f.since
}

// update appends events and the sums of their minutes, and removes the minutes before wanted. What the disk does not
// take waits in memory. update returns the beginning of the history, which is later if the files outgrow their room,
// and whether a change was lost.
func (f *files) update(events []event, sums map[minute]map[string]sum, wanted minute) (since minute, hasLost bool) {
	hasGap, held := f.failing, 0
	for _, b := range f.waiting {
		held += len(b.frames)
	}
	for _, e := range events {
		if n := len(f.waiting); n == 0 || f.waiting[n-1].minute != e.minute {
			f.waiting = append(f.waiting, &batch{minute: e.minute})
		}
		b, frame := f.waiting[len(f.waiting)-1], frameOf(&e)
		if b.sums = sums[e.minute]; e.kind == framePurge {
			f.purging.minute, f.purging.frames = e.minute, append(f.purging.frames, frame...)
		}
		b.frames, held = append(b.frames, frame...), held+len(frame)
	}
	var err error
	for len(f.waiting) > 0 {
		b := f.waiting[0]
		text, _ := json.Marshal(b.sums) // numbers cannot fail
		frames := appendFrame(b.frames, frameSums, text)
		if b.minute >= wanted {
			wanted = f.makeRoom(int64(len(frames)+frameHead), wanted, b.minute)
		}
		if b.minute < wanted {
			hasGap = true
		} else if f.Spare != nil && f.Spare() < int64(len(frames)) {
			err = errNoSpace
		} else {
			err = f.append(b.minute, frames, len(b.frames) > 0)
		}
		if err != nil {
			break
		}
		f.waiting[0], f.waiting, held = nil, f.waiting[1:], held-len(b.frames)
	}
	for _, b := range slices.Backward(f.waiting) {
		if held > mostWaiting {
			cut := b.shed(held - mostWaiting)
			held, hasLost = held-cut, hasLost || cut > 0
		}
	}
	if held > 2*mostWaiting {
		wanted, hasGap, f.waiting = f.waiting[len(f.waiting)-1].minute+1, true, nil
	}
	// A purge goes ahead of the changes that wait, and may use the store's reserve, as its invalidation does.
	if p := &f.purging; len(f.waiting) == 0 || p.minute < wanted || f.append(p.minute, p.frames, true) == nil {
		*p = batch{}
	}
	errDrop := f.dropBefore(wanted, hasGap)
	if errDrop == nil && len(f.purging.frames) == 0 {
		f.forgetNotes()
	}
	if err = errors.Join(err, errDrop); err != nil && !f.failing {
		f.Logger.Warn("history: it cannot be written, so its changes wait in memory", "err", err)
	}
	f.failing = err != nil
	return wanted, hasLost
}

var errNoSpace = errors.New("the disk has no space to spare")

// shed removes the last frames but purges, until so many bytes or all such frames are gone. It returns the bytes that are.
func (b *batch) shed(excess int) int {
	size, kept := len(b.frames), b.frames[:0]
	for rest := b.frames; len(rest) > 0; {
		n := frameHead + int(binary.BigEndian.Uint32(rest))
		if rest[frameHead] == framePurge || len(kept)+n <= size-excess {
			kept = append(kept, rest[:n]...)
		}
		rest = rest[n:]
	}
	b.frames = bytes.Clone(kept)
	return size - len(kept)
}

// makeRoom returns the earliest minute from wanted on with which more bytes for the minute m fit.
func (f *files) makeRoom(more int64, wanted, m minute) minute {
	ids := f.ordered(wanted)
	for _, id := range ids {
		more += f.sizes[id]
	}
	for _, id := range ids {
		if more <= f.Room {
			return wanted
		}
		more, wanted = more-f.sizes[id], id.minute+1
	}
	if more > f.Room {
		return m + 1
	}
	return wanted
}

func frameOf(e *event) []byte {
	switch e.kind {
	case 0:
		return nil
	case framePurge:
		return appendFrame(nil, e.kind, e.purge)
	}
	return appendFrame(nil, e.kind, registry.AppendEntry(nil, &e.entry))
}

func appendFrame(frames []byte, kind byte, content []byte) []byte {
	frames = binary.BigEndian.AppendUint32(frames, uint32(1+len(content)))
	frames = binary.BigEndian.AppendUint32(frames, crc32.Update(crc32.ChecksumIEEE([]byte{kind}), crc32.IEEETable, content))
	return append(append(frames, kind), content...)
}

// append never goes on in a file of an earlier run, whose end may be torn. Sums alone are not worth a sync.
// Each write ends with an empty frame, which hides what a failed one has left, and which the next one replaces.
func (f *files) append(m minute, frames []byte, mustLast bool) error {
	if f.current.minute != m {
		for f.current = (fileID{m, 0}); f.sizes[f.current] > 0; {
			f.current.number++
		}
	}
	if err := f.FS.MkdirAll(f.Dir, 0o700); err != nil {
		return err
	}
	file, err := f.FS.OpenReadWrite(f.path(f.current.name()), category)
	if err != nil {
		return err
	}
	size := f.sizes[f.current]
	at, frames := max(size-frameHead, 0), append(frames, make([]byte, frameHead)...)
	if _, err = file.WriteAt(frames, at); err == nil && mustLast {
		err = file.Sync()
	}
	if err = errors.Join(err, file.Close()); err == nil && at == 0 {
		err = f.syncNames()
	}
	if err == nil {
		size = at + int64(len(frames))
	}
	f.sizes[f.current] = size
	return err
}

// syncNames makes it durable which files there are. A lost hard invalidation would let a record come back.
func (f *files) syncNames() (err error) {
	for _, name := range []string{f.Dir, f.FS.PathDir(f.Dir)} {
		dir, failed := f.FS.OpenDir(name)
		if failed != nil {
			return failed
		}
		err = errors.Join(err, dir.Sync(), dir.Close())
	}
	return err
}

// dropBefore notes the new beginning first, so that a crash leaves no history with a gap. If only time has
// passed and no file goes, the folder's beginning is still true, so an idle node writes nothing.
func (f *files) dropBefore(since minute, hasGap bool) (err error) {
	old := slices.DeleteFunc(f.ordered(0), func(id fileID) bool { return id.minute >= since })
	if since != f.since && (f.since == 0 || hasGap || len(old) > 0) {
		if err = f.noteSince(since); err != nil {
			return err
		}
	}
	for _, id := range old {
		if failed := f.FS.Remove(f.path(id.name())); !errors.Is(failed, fs.ErrNotExist) {
			err = errors.Join(err, failed)
		}
		delete(f.sizes, id)
	}
	return err
}

func (f *files) noteSince(since minute) error {
	nameOf := func(m minute) string { return f.path(sincePrefix + strconv.FormatInt(int64(m), 10)) }
	if f.FS.Rename(nameOf(f.since), nameOf(since)) == nil { // this needs no space and no inode
		f.since = since
		return f.syncNames()
	}
	if err := f.FS.MkdirAll(f.Dir, 0o700); err != nil {
		return err
	}
	file, err := f.FS.Create(nameOf(since), category)
	if err != nil {
		return err
	}
	_ = f.FS.Remove(nameOf(f.since)) // the later one counts
	f.since = since
	return errors.Join(file.Close(), f.syncNames())
}

// erase removes the whole history, so that the next one does not take the time between for one without changes.
func (f *files) erase() {
	f.waiting, f.purging = nil, batch{}
	if f.since != 0 || len(f.sizes) > 0 {
		if err := f.FS.RemoveAll(f.Dir); err != nil {
			f.Logger.Warn("history: it is off, and its files cannot be removed", "err", err)
			f.noted = nil // the notes stay for the next start
		}
		f.since, f.sizes, f.current = 0, map[fileID]int64{}, fileID{}
	}
	f.forgetNotes()
}

// read calls visit for each frame, also for those that wait. place counts the frames.
func (f *files) read(visit func(m minute, place int, kind byte, content []byte) error) error {
	place := 0
	readFrom := func(m minute, in io.Reader, size int64) (err error) {
		for frame := nextFrame(in, size); frame != nil && err == nil; frame = nextFrame(in, size) {
			place++
			err = visit(m, place, frame[0], frame[1:])
		}
		return err
	}
	for _, id := range f.ordered(0) {
		file, err := f.FS.Open(f.path(id.name()))
		if err != nil {
			return err
		}
		in := bufio.NewReaderSize(io.LimitReader(file, f.sizes[id]), 64<<10)
		if err = errors.Join(readFrom(id.minute, in, f.sizes[id]), file.Close()); err != nil {
			return err
		}
	}
	for _, b := range f.waiting {
		if err := readFrom(b.minute, bytes.NewReader(b.frames), int64(len(b.frames))); err != nil {
			return err
		}
	}
	return nil
}

// nextFrame returns the kind and the content of a frame, or nil.
func nextFrame(in io.Reader, fileSize int64) []byte {
	var head [frameHead]byte
	_, err := io.ReadFull(in, head[:])
	length := int64(binary.BigEndian.Uint32(head[:]))
	if err != nil || length == 0 || length > fileSize {
		return nil
	}
	frame := make([]byte, length)
	if _, err := io.ReadFull(in, frame); err != nil || crc32.ChecksumIEEE(frame) != binary.BigEndian.Uint32(head[4:]) {
		return nil
	}
	return frame
}
