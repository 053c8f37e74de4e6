package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// When Pebble cannot read a record of a log, it assumes that a crash has cut
// the log short there, and ignores what follows. For the newest WAL, it
// searches the next blocks of 32 KiB for signs of the contrary. For the
// MANIFEST it does not: a single wrong bit makes it forget all tables written
// since, and delete them with the invalidations in them. So this file checks
// both logs before a directory is opened. It never takes for damage what a
// crash may leave. In the WAL, it may miss damage to what the last five syncs
// have written.

// intact returns an error if the MANIFEST or the newest WAL is damaged.
func intact(fs vfs.FS, path string) error {
	return errors.Join(intactManifest(fs, path), intactWAL(fs, path))
}

// intactManifest returns an error if the MANIFEST in force is damaged.
func intactManifest(fs vfs.FS, path string) error {
	d, err := pebble.Peek(path, fs)
	if err != nil || !d.Exists {
		return err
	}
	data, err := readLog(fs, d.ManifestFilename)
	if err != nil {
		return err
	}
	return logFile{data, 0}.check(fs.PathBase(d.ManifestFilename))
}

// intactWAL returns an error if the newest WAL is damaged.
func intactWAL(fs vfs.FS, path string) error {
	names, err := fs.List(path)
	if err != nil {
		return err
	}
	var newest uint64
	for _, name := range names {
		digits, ok := strings.CutSuffix(name, ".log")
		if n, err := strconv.ParseUint(digits, 10, 64); ok && err == nil {
			newest = max(newest, n)
		}
	}
	if newest == 0 {
		return nil
	}
	file := fs.PathJoin(path, fmt.Sprintf("%06d.log", newest))
	data, err := readLog(fs, file)
	if err != nil {
		return err
	}
	return logFile{data, uint32(newest)}.check(fs.PathBase(file))
}

func readLog(fs vfs.FS, file string) ([]byte, error) {
	f, err := fs.Open(file, vfs.SequentialReadsOption)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(f)
	return data, errors.Join(err, f.Close())
}

// A logFile is a file in the format of Pebble's package record. It consists of
// blocks, and each block of chunks. A record has one chunk, or several if it
// goes beyond the end of a block. number is the lower half of a WAL's number,
// and 0 for a MANIFEST.
type logFile struct {
	data   []byte
	number uint32
}

const (
	logBlock = 32 << 10
	logPage  = 4 << 10 // the unit in which disks write

	// The bytes of a chunk's header, which has a checksum, a length and a kind,
	// and in two forms also a number, and how far the file was synced.
	headerPlain, headerNumbered, headerSynced = 7, 11, 19
)

// A chunk describes a chunk that is as it was written.
type chunk struct {
	end    int
	starts bool   // it is the first or only chunk of a record
	synced uint64 // when it was written, the file was synced at least up to this byte
}

func (l logFile) check(name string) error {
	if at, damaged := l.damage(); damaged {
		return fmt.Errorf("%s: damaged at byte %d of %d", name, at, len(l.data))
	}
	return nil
}

// damage returns the first damaged byte, if there is one.
func (l logFile) damage() (at int, damaged bool) {
	at = 0
	for {
		at = l.start(at)
		c, ok, end := l.next(at)
		if end {
			return 0, false
		}
		if !ok {
			return at, l.followed(at) || l.number == 0 && l.whole(at)
		}
		at = c.end
	}
}

// start returns where the next chunk begins: at the given position, or in the
// next block if this one has no room for a header.
func (l logFile) start(at int) int {
	header := headerPlain
	if l.number != 0 {
		header = headerSynced
	}
	if left := logBlock - at%logBlock; left < header && !nonZero(l.data[min(at, len(l.data)):min(at+left, len(l.data))]) {
		at += left
	}
	return at
}

// next reads the chunk that begins at a position. ok is false if it cannot be
// read, and end is true if the log is complete.
func (l logFile) next(at int) (c chunk, ok, end bool) {
	if at >= len(l.data) || l.trailer(at) {
		return c, false, true
	}
	c, ok = l.chunk(at)
	return c, ok, false
}

// trailer reports whether a closed WAL ends at a position. Its last header has
// no checksum, length and content, and has the number of the next WAL. No
// single wrong bit can turn another header into this one.
func (l logFile) trailer(at int) bool {
	return l.number != 0 && at+headerNumbered <= len(l.data) && !nonZero(l.data[at:at+6]) && l.data[at+6] == trailerKind &&
		binary.LittleEndian.Uint32(l.data[at+7:]) == l.number+1
}

const trailerKind = 5

// chunk reads the chunk at a position, and reports whether it is as it was
// written.
func (l logFile) chunk(at int) (c chunk, ok bool) {
	block := l.data[:min(len(l.data), (at/logBlock+1)*logBlock)]
	if at+headerPlain > len(block) {
		return c, false
	}
	kind, header := int(block[at+6]), headerPlain
	switch {
	case l.number == 0 && kind >= 1 && kind <= 4:
	case l.number != 0 && kind >= 5 && kind <= 8:
		header = headerNumbered
	case l.number != 0 && kind >= 9 && kind <= 12:
		header = headerSynced
	default:
		return c, false
	}
	c.end = at + header + int(binary.LittleEndian.Uint16(block[at+4:]))
	if c.end > len(block) || header > headerPlain && binary.LittleEndian.Uint32(block[at+7:]) != l.number {
		return c, false
	}
	crc := crc32.Checksum(block[at+6:c.end], castagnoli)
	if binary.LittleEndian.Uint32(block[at:]) != (crc>>15|crc<<17)+0xa282ead8 {
		return c, false
	}
	if header == headerSynced {
		c.synced = binary.LittleEndian.Uint64(block[at+headerNumbered:])
	}
	c.starts = kind%4 == 1 || kind%4 == 2
	return c, true
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// followed reports whether something after an unreadable place proves that this
// place was durable. In a MANIFEST every record is synced, so any later record
// proves it. In a WAL, a later chunk does if it says that the file was synced
// beyond that place.
//
// That number leaves out the blocks that large batches have filled, so it can lag by
// most of the file. But it rises only when a sync ends. If later chunks have three
// values, two syncs have ended since the place was written, and the second began after that.
func (l logFile) followed(unreadable int) bool {
	values, last := 0, uint64(0)
	proves := func(c chunk) bool {
		if l.number == 0 {
			return c.starts
		}
		if values == 0 || c.synced > last {
			values, last = values+1, c.synced
		}
		return c.synced > uint64(unreadable) || values == 3
	}
	block := (unreadable/logBlock + 1) * logBlock
	// Nobody knows where the next chunk begins, so try every byte.
	for at := unreadable + 1; at < min(block, len(l.data)); at++ {
		if c, ok := l.chunk(at); ok && proves(c) {
			return true
		}
	}
	for ; block < len(l.data); block += logBlock {
		for at := block; ; {
			at = l.start(at)
			c, ok, end := l.next(at)
			if end || !ok {
				break
			}
			if proves(c) {
				return true
			}
			at = c.end
		}
	}
	return false
}

// whole reports whether everything from an unreadable place to the end of the
// file has reached the disk. If so, the place was damaged and not cut short: a
// crash leaves out whole pages, or cuts the file at the end of a page.
func (l logFile) whole(unreadable int) bool {
	if len(l.data)%logPage == 0 {
		return false
	}
	for at := unreadable; at < len(l.data); at = (at/logPage + 1) * logPage {
		if !nonZero(l.data[at:min((at/logPage+1)*logPage, len(l.data))]) {
			return false
		}
	}
	return true
}

func nonZero(b []byte) bool {
	for _, v := range b {
		if v != 0 {
			return true
		}
	}
	return false
}
