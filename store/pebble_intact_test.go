package store

import (
	"encoding/binary"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

const intactTags = 40

// killedWith returns the disk of a process that was killed after it had raised
// some tags. An entry has the same name as each tag. There is a flush after
// every flushEvery tags, or none if that is 0.
func killedWith(t *testing.T, flushEvery int, reopened bool) *vfs.MemFS {
	t.Helper()
	mem := vfs.NewCrashableMem()
	s := mustOpen(t, memOptions(mem))
	if reopened {
		mustClose(t, s)
		s = mustOpen(t, memOptions(mem))
	}
	for i := range intactTags {
		if err := invalidate(t, s, tagOf(i), registry.Position(10+i)); err != nil {
			t.Fatal(err)
		}
		if err := tryPut(t, s, testEntry(tagOf(i), registry.Position(10+i), 600)); err != nil {
			t.Fatal(err)
		}
		if flushEvery > 0 && i%flushEvery == flushEvery-1 {
			if err := s.dir.Load().db.Flush(); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := invalidate(t, s, "last", 10+intactTags); err != nil {
		t.Fatal(err)
	}
	left := mem.CrashClone(vfs.CrashCloneCfg{})
	mustClose(t, s)
	return left
}

// newestFile returns the bytes of the newest file with this prefix and suffix.
// The caller may change them.
func newestFile(t *testing.T, mem *vfs.MemFS, prefix, suffix string) []byte {
	t.Helper()
	names, err := mem.List(directoryPath("/data", 1))
	if err != nil {
		t.Fatal(err)
	}
	newest := ""
	for _, name := range names {
		if strings.HasPrefix(name, prefix) && strings.HasSuffix(name, suffix) {
			newest = max(newest, name)
		}
	}
	data, err := mem.UnsafeGetFileDataBuffer(mem.PathJoin(directoryPath("/data", 1), newest))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// mustBeFound opens a store on a damaged disk. Either everything that was
// acknowledged must be there, or everything must be raised.
func mustBeFound(t *testing.T, mem *vfs.MemFS, damage string) {
	t.Helper()
	s := mustOpen(t, memOptions(mem))
	defer mustClose(t, s)
	got := raisedTags(t, s)
	if got["all"] > 0 {
		return
	}
	for i := range intactTags {
		if got[tagOf(i)] == 0 {
			t.Fatalf("%s: directory %d is in use without tag %d, and nothing says so", damage, s.Directory(), i)
		}
	}
}

// Pebble documents neither the names of its WALs nor all of their format as stable.
// If logFile could not read them, it would take a whole log for one that a crash has
// cut short, and notice no damage.
func TestPebbleWritesItsLogsInChunksThatSayHowFarTheyWereSynced(t *testing.T) {
	t.Parallel()
	left := killedWith(t, 0, false)
	wal := newestFile(t, left, "", ".log")
	for name, l := range map[string]logFile{
		"WAL": {wal, binary.LittleEndian.Uint32(wal[7:])}, "MANIFEST": {newestFile(t, left, "MANIFEST-", ""), 0},
	} {
		var last chunk
		for {
			c, ok, _ := l.next(l.start(last.end))
			if !ok {
				break
			}
			last = c
		}
		if last.end == 0 || last.end != len(l.data) || name == "WAL" && last.synced == 0 {
			t.Errorf("%s: the last chunk that can be read is %+v, of %d bytes", name, last, len(l.data))
		}
	}
	if _, err := left.Stat(left.PathJoin(directoryPath("/data", 1), fmt.Sprintf("%06d.log", binary.LittleEndian.Uint32(wal[7:])))); err != nil {
		t.Errorf("the WAL is not named after the number in its chunks: %v", err)
	}
}

func TestOneWrongBitInTheWALIsFound(t *testing.T) {
	testkit.WithoutRace(t)
	t.Parallel()
	for _, reopened := range []bool{false, true} {
		left := killedWith(t, 0, reopened)
		length := len(newestFile(t, left, "", ".log"))
		// In the last two batches, damage cannot be distinguished from a crash
		// that cut them short.
		for at := 0; at < length-2000; at += 701 {
			mem := left.CrashClone(vfs.CrashCloneCfg{})
			newestFile(t, mem, "", ".log")[at] ^= 1 << (at % 8)
			mustBeFound(t, mem, fmt.Sprintf("byte %d of %d of the WAL, reopened %t", at, length, reopened))
		}
	}
}

// This checks many more bits, but does not open the directory.
func TestOneWrongBitAnywhereInTheWALIsDamage(t *testing.T) {
	testkit.WithoutRace(t)
	t.Parallel()
	left := killedWith(t, 0, false)
	data := newestFile(t, left, "", ".log")
	l := logFile{data, binary.LittleEndian.Uint32(data[7:])}
	if at, damaged := l.damage(); damaged {
		t.Fatalf("damaged at %d before a bit was changed", at)
	}
	missed := 0
	for bit := 0; bit < 8*(len(data)-4000); bit += 3 {
		data[bit/8] ^= 1 << (bit % 8)
		if _, damaged := l.damage(); !damaged {
			missed++
			t.Logf("bit %d of byte %d of %d", bit%8, bit/8, len(data))
		}
		data[bit/8] ^= 1 << (bit % 8)
	}
	if missed > 0 {
		t.Errorf("%d wrong bits were not noticed", missed)
	}
}

func TestOneWrongBitInTheMANIFESTIsFound(t *testing.T) {
	testkit.WithoutRace(t)
	t.Parallel()
	left := killedWith(t, 5, true)
	length := len(newestFile(t, left, "MANIFEST-", ""))
	for at := 0; at < length; at += 7 {
		mem := left.CrashClone(vfs.CrashCloneCfg{})
		newestFile(t, mem, "MANIFEST-", "")[at] ^= 1 << (at % 8)
		mustBeFound(t, mem, fmt.Sprintf("byte %d of %d of the MANIFEST", at, length))
	}
}

// If opening fails while a compaction runs, Pebble frees memory that the
// compaction uses.
func TestADirectoryThatOpensNotToTheEndEndsNoProcess(t *testing.T) {
	t.Parallel()
	left := killedWith(t, 1, true)
	for range 20 {
		mem := left.CrashClone(vfs.CrashCloneCfg{})
		full := errorfs.Wrap(mem, errorfs.InjectorFunc(failing(syscall.ENOSPC, ".dbtmp")))
		o := memOptions(full)
		o.Reopen = -1
		mustClose(t, mustOpen(t, o))
	}
}

func TestDamageAmongLargeEntriesInTheWALIsFound(t *testing.T) {
	t.Parallel()
	mem := vfs.NewCrashableMem()
	s := mustOpen(t, memOptions(mem))
	defer mustClose(t, s)
	if err := tryPut(t, s, testEntry("large", 1, 200<<10)); err != nil {
		t.Fatal(err)
	}
	for i := range 6 { // Pebble notes a sync after it has woken the writer, so two records may show the same offset.
		if err := invalidate(t, s, tagOf(i), registry.Position(10+i)); err != nil {
			t.Fatal(err)
		}
	}
	data := newestFile(t, mem.CrashClone(vfs.CrashCloneCfg{}), "", ".log")
	l := logFile{data, binary.LittleEndian.Uint32(data[7:])}
	if _, damaged := l.damage(); damaged || len(data) < 4*logBlock {
		t.Fatalf("a WAL of %d bytes, damaged %t; want a sound one of several blocks", len(data), damaged)
	}
	data[len(data)/2] ^= 1
	if _, damaged := l.damage(); !damaged {
		t.Error("the damage is taken for a crash, so the invalidations behind it are dropped in silence")
	}
}
