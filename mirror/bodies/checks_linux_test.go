package bodies_test

import (
	"bytes"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/mirror/bodies/pagecache"
)

// A rotting body has a page that a test can damage as a device does, with no change of the file's times.
// A write to a mapped page that is dirty already is such a change.
type rotting struct {
	t     *testing.T
	store *bodies.Store
	id    string
	body  []byte
	file  *os.File
	at    int64 // of the page, in the body and in the file
	page  []byte
}

// eachRotting runs a test on a file and on an item, which one client has downloaded. The clock stands still.
func eachRotting(t *testing.T, test func(r *rotting)) {
	for name, length := range map[string]int{"file": largeBody, "item": bodies.MostInSegment} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := &rotting{t: t, store: open(t, bodies.Options{Dir: t.TempDir()}), id: bodies.NewID(), body: noise(length)}
				r.store.Put(key, r.id, r.body).Release()
				paths := append(segmentsIn(r.store.Dir), filepath.Join(r.store.Dir, r.id))
				r.file = must(os.OpenFile(paths[0], os.O_RDWR|unix.O_NOATIME, 0))
				defer r.file.Close()
				if bodies.CheckReady(r.file) != nil {
					t.Skip("the kernel sends no files of this file system")
				}
				r.at = int64(length / 2 &^ (os.Getpagesize() - 1))
				r.page = must(unix.Mmap(int(r.file.Fd()), r.at, os.Getpagesize(), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED))
				defer unix.Munmap(r.page)
				r.page[0] = r.body[r.at]
				if err := r.send(0, int64(length)); err != nil {
					t.Fatal(err)
				}
				test(r)
			})
		})
	}
}

// rot leaves the damage on the device, and none of the file in the page cache.
func (r *rotting) rot() {
	r.page[0]++
	must(0, unix.Madvise(r.page, unix.MADV_DONTNEED))
	for range 100 { // the kernel may keep pages that are busy
		must(0, r.file.Sync())
		pagecache.Drop(r.file, 0, 0)
		if !must(pagecache.Has(r.file, r.at, 1)) {
			return
		}
	}
	r.t.Skip("this file system has no page cache to drop")
}

// send asks for the spans of a range, as one who has the kernel send them.
func (r *rotting) send(from, to int64) error {
	reader, err := r.store.Open(key, r.id)
	if err != nil {
		return err
	}
	defer reader.Close()
	err = reader.Start(from, from)
	for err == nil && from < to {
		var span bodies.Span
		span, err = reader.Next(to - from)
		if err == nil && span.File == nil {
			r.t.Error("a span is copied")
		}
		from += span.Length
	}
	return err
}

func (r *rotting) wantLost(err error) {
	r.t.Helper()
	if stats := r.store.Stats(); err == nil || stats.Damaged != 1 || stats.Files != 0 {
		r.t.Errorf("the client gets %v; %+v", err, stats)
	}
}

func TestWhatComesFromTheDeviceIsCheckedBeforeItIsSent(t *testing.T) {
	eachRotting(t, func(r *rotting) {
		r.rot()
		r.wantLost(r.send(0, int64(len(r.body))))
	})
}

func TestARangeThatComesFromTheDeviceIsCheckedBeforeItIsSent(t *testing.T) {
	eachRotting(t, func(r *rotting) {
		r.rot()
		r.wantLost(r.send(r.at, r.at+1))
	})
}

func TestWhatTheKernelHasReadAheadIsChecked(t *testing.T) {
	eachRotting(t, func(r *rotting) {
		r.rot()
		_ = r.send(0, 1) // an item has only one block, so it is lost already
		must(io.Copy(io.Discard, io.NewSectionReader(r.file, 0, int64(len(r.body)))))
		r.wantLost(r.send(r.at, r.at+1))
	})
}

func TestWhatIsEvictedWhileTheSenderWaitsIsChecked(t *testing.T) {
	eachRotting(t, func(r *rotting) {
		reader := must(r.store.Open(key, r.id))
		defer reader.Close()
		must(0, reader.Start(r.at, r.at+1))
		span := must(reader.Next(1))
		r.rot()
		r.wantLost(span.Recheck())
	})
}

func TestWhatIsDamagedWhileItIsCopiedIsNotRead(t *testing.T) {
	eachRotting(t, func(r *rotting) {
		reader := must(r.store.Open(key, r.id))
		defer reader.Close()
		must(0, reader.Start(r.at, r.at+1))
		r.page[0]++
		_, err := reader.Read(make([]byte, 1))
		r.wantLost(err)
	})
}

// The damage in the page cache shows whether a block is read.
func TestACachedBlockIsCheckedOnlyEveryFewSeconds(t *testing.T) {
	eachRotting(t, func(r *rotting) {
		r.page[0]++
		for range 100 {
			if err := r.send(r.at, r.at+1); err != nil {
				r.t.Fatal(err)
			}
		}
		time.Sleep(5 * time.Second)
		r.wantLost(r.send(r.at, r.at+1))
	})
}

func TestARangeIsCheckedWithoutTheOtherBlocks(t *testing.T) {
	dir, body := t.TempDir(), noise(4<<20)
	id := put(t, open(t, bodies.Options{Dir: dir}), body)
	file := must(os.OpenFile(filepath.Join(dir, id), os.O_RDWR, 0))
	defer file.Close()
	for _, at := range []int64{1<<20 - 1, 2 << 20} {
		must(file.WriteAt([]byte{^body[at]}, at))
	}
	r := must(open(t, bodies.Options{Dir: dir}).Open(key, id))
	defer r.Close()
	must(0, r.Start(1<<20, 2<<20))
	if got, err := io.ReadAll(io.LimitReader(r, 1<<20)); !bytes.Equal(got, body[1<<20:2<<20]) {
		t.Errorf("%d bytes, %v", len(got), err)
	}
}

func TestReadsOfAnySizeAtAnyOffsetGetTheirBytes(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	dir, body := t.TempDir(), noise(2<<20+40_000)
	writer := open(t, bodies.Options{Dir: dir})
	id := put(t, writer, body)
	for _, s := range []*bodies.Store{writer, open(t, bodies.Options{Dir: dir})} {
		r := must(s.Open(key, id))
		for range 300 {
			from := rng.IntN(len(body)) &^ (1<<rng.IntN(21) - 1)
			got := make([]byte, min(1+rng.IntN(1<<rng.IntN(21)), len(body)-from))
			must(0, r.Start(int64(from), int64(from)))
			if _, err := io.ReadFull(r, got); err != nil || !bytes.Equal(got, body[from:][:len(got)]) {
				t.Fatalf("%d bytes from %d: %v", len(got), from, err)
			}
		}
		r.Close()
	}
}

func TestAClosedFileLeavesNoMappingThatWouldKeepItsRoom(t *testing.T) {
	dir := t.TempDir()
	s := open(t, bodies.Options{Dir: dir})
	r := must(s.Open(key, put(t, s, noise(4<<20))))
	must(0, r.Start(0, 4<<20))
	must(0, r.Close())
	mappings := func() int { return bytes.Count(must(os.ReadFile("/proc/self/maps")), []byte(dir)) }
	if n := mappings(); n > 1 {
		t.Errorf("%d mappings of one file", n)
	}
	s.Close()
	testkit.Until(t, "the mapping has ended", func() bool { return mappings() == 0 })
}
