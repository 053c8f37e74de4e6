package history

import (
	"bufio"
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
// empty one named since-MINUTE. A file is a row of frames, and ends at the first that is damaged:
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
}

func (f *files) path(name string) string { return f.FS.PathJoin(f.Dir, name) }

func (f *files) ordered(from minute) []fileID {
	ids := slices.DeleteFunc(slices.Collect(maps.Keys(f.sizes)), func(id fileID) bool { return id.minute < from })
	slices.SortFunc(ids, func(a, b fileID) int { return int(a.minute-b.minute)<<20 + a.number - b.number })
	return ids
}

// open returns the beginning of the history in the folder, or else that of a new one.
func (f *files) open(ofNew minute, restore func(minute, map[string]sum)) (since minute, hasAny bool) {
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
		return ofNew, false
	}
	return f.since, len(f.sizes) > 0
}

// update appends events and the sums of their minutes, and removes the minutes before wanted. It returns the
// beginning of the history, which is later if there is no room, or a write has failed.
func (f *files) update(events []event, sums map[minute]map[string]sum, wanted minute) minute {
	var err error
	hasGap := f.failing
	for len(events) > 0 {
		m := events[0].minute
		n := slices.IndexFunc(events, func(e event) bool { return e.minute != m })
		if n < 0 {
			n = len(events)
		}
		if m >= wanted {
			frames := framesOf(events[:n], sums[m])
			if wanted = f.makeRoom(int64(len(frames)), wanted, m); m >= wanted {
				mustLast := slices.ContainsFunc(events[:n], func(e event) bool { return e.kind != 0 })
				if err = f.append(m, frames, mustLast); err != nil {
					wanted, f.current = m+1, fileID{}
				}
			}
		}
		events, hasGap = events[n:], hasGap || m < wanted
	}
	err = errors.Join(err, f.dropBefore(wanted, hasGap))
	if err != nil && !f.failing {
		f.Logger.Warn("history: it cannot be written, so it begins anew", "err", err)
	}
	f.failing = err != nil
	return wanted
}

// makeRoom returns the earliest minute from wanted on with which more bytes for the minute m fit.
func (f *files) makeRoom(more int64, wanted, m minute) minute {
	var used, kept int64
	for id, size := range f.sizes {
		if used += size; id.minute >= wanted {
			kept += size
		}
	}
	room := f.Room(used)
	for _, id := range f.ordered(wanted) {
		if kept+more <= room {
			return wanted
		}
		kept, wanted = kept-f.sizes[id], id.minute+1
	}
	if kept+more > room {
		return m + 1
	}
	return wanted
}

func framesOf(events []event, byRegistry map[string]sum) (frames []byte) {
	add := func(kind byte, appendContent func([]byte) []byte) {
		at := len(frames)
		frames = appendContent(append(append(frames, make([]byte, frameHead)...), kind))
		binary.BigEndian.PutUint32(frames[at:], uint32(len(frames)-at-frameHead))
		binary.BigEndian.PutUint32(frames[at+4:], crc32.ChecksumIEEE(frames[at+frameHead:]))
	}
	for _, e := range events {
		if e.kind == framePurge {
			inv := &registry.Invalidation{Mode: registry.ModeHard, Selectors: []registry.Selector{*e.purged}}
			add(framePurge, func(b []byte) []byte { return registry.AppendInvalidation(b, inv) })
		} else if e.kind != 0 {
			add(e.kind, func(b []byte) []byte { return registry.AppendEntry(b, &e.entry) })
		}
	}
	text, _ := json.Marshal(byRegistry) // numbers cannot fail
	add(frameSums, func(b []byte) []byte { return append(b, text...) })
	return frames
}

// append never goes on in a file of an earlier run, whose end may be torn. Sums alone are not worth a sync.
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
	at := f.sizes[f.current]
	f.sizes[f.current] += int64(len(frames))
	if _, err = file.WriteAt(frames, at); err == nil && mustLast {
		err = file.Sync()
	}
	if err = errors.Join(err, file.Close()); err != nil || at > 0 {
		return err
	}
	return f.syncNames()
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
	if f.since != 0 || len(f.sizes) > 0 {
		if err := f.FS.RemoveAll(f.Dir); err != nil {
			f.Logger.Warn("history: it is off, and its files cannot be removed", "err", err)
		}
		f.since, f.sizes, f.current = 0, map[fileID]int64{}, fileID{}
	}
}

// read calls visit for each frame. place counts the frames.
func (f *files) read(visit func(m minute, place int, kind byte, content []byte) error) error {
	place := 0
	for _, id := range f.ordered(0) {
		file, err := f.FS.Open(f.path(id.name()))
		if err != nil {
			return err
		}
		in := bufio.NewReaderSize(file, 64<<10)
		for frame := nextFrame(in, f.sizes[id]); frame != nil && err == nil; frame = nextFrame(in, f.sizes[id]) {
			place++
			err = visit(id.minute, place, frame[0], frame[1:])
		}
		if err = errors.Join(err, file.Close()); err != nil {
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

// purges are hard invalidations with the last places at which they stand.
type purges struct {
	byName map[string]map[registry.Selector]int // by the name in lower case; "" has the wide ones
}

func (f *files) purges() (purges, error) {
	p := purges{map[string]map[registry.Selector]int{}}
	return p, f.read(func(_ minute, place int, kind byte, content []byte) error {
		if kind != framePurge {
			return nil
		}
		inv, err := registry.ParseInvalidation(content)
		if err != nil {
			return err
		}
		s := inv.Selectors[0]
		name := strings.ToLower(s.Key.Name)
		if p.byName[name] == nil {
			p.byName[name] = map[registry.Selector]int{}
		}
		p.byName[name][s] = place
		return nil
	})
}

// cover reports whether a purge after a place covers a record.
func (p purges) cover(c Cache, place int, rec *registry.Record) bool {
	for _, name := range []string{strings.ToLower(rec.Key.Name), ""} {
		for s, at := range p.byName[name] {
			if at > place && c.Covers(s, rec) {
				return true
			}
		}
	}
	return false
}
