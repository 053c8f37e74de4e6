package bodies_test

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/mirror/bodies/segment"
	"github.com/edgecache/edgecache/registry"
)

// A page is a document that repeats its name, so that any part of it can be found on a disk.
type page struct {
	key      registry.Key
	id       string
	document []byte
}

const pageSize, pageSpace = 20_000, 5 * segment.Block

func newPage(n, size int) page {
	name := fmt.Sprintf("<page %05d>", n)
	p := page{key: registry.Key{Registry: "r", Name: name}, document: bytes.Repeat([]byte(name), size/len(name)+1)[:size]}
	p.id = bodies.FileID(p.key, p.document)
	return p
}

func (p page) put(t *testing.T, s *bodies.Store) page {
	t.Helper()
	hold := s.Put(p.key, p.id, p.document)
	if hold == nil {
		t.Fatalf("%s is not stored: %+v", p.key.Name, s.Stats())
	}
	hold.Release()
	return p
}

// isIn fails the test if the store has other bytes.
func (p page) isIn(t *testing.T, s *bodies.Store) bool {
	t.Helper()
	got, err := s.Get(p.key, p.id, int64(len(p.document)))
	if err == nil && !bytes.Equal(got, p.document) {
		t.Errorf("%s has other bytes", p.key.Name)
	}
	return err == nil
}

// putPages skips the test unless the pages go into segments.
func putPages(t *testing.T, s *bodies.Store, count int) (pages []page) {
	t.Helper()
	for n := range count {
		pages = append(pages, newPage(n, pageSize).put(t, s))
	}
	if len(segmentsIn(s.Dir)) == 0 {
		t.Skip("this file system gets no segments")
	}
	return pages
}

func segmentsIn(dir string) []string {
	return must(filepath.Glob(filepath.Join(dir, "segments", "????????")))
}

// contentsOf returns the files below a directory, by their paths from there.
func contentsOf(dir string) map[string][]byte {
	all := map[string][]byte{}
	must(0, fs.WalkDir(os.DirFS(dir), ".", func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			all[path], err = os.ReadFile(filepath.Join(dir, path))
		}
		return err
	}))
	return all
}

func writeContents(dir string, all map[string][]byte) {
	for path, content := range all {
		must(0, os.MkdirAll(filepath.Dir(filepath.Join(dir, path)), 0o700))
		must(0, os.WriteFile(filepath.Join(dir, path), content, 0o600))
	}
}

// wantOnly checks that the store has just the wanted pages, and the disk no trace of the others, not even their keys.
func wantOnly(t *testing.T, s *bodies.Store, pages []page, wanted func(n int) bool) {
	t.Helper()
	contents := contentsOf(s.Dir)
	for n, p := range pages {
		if p.isIn(t, s) != wanted(n) {
			t.Errorf("the store has page %d: %t", n, !wanted(n))
		}
		for path, content := range contents {
			if !wanted(n) && bytes.Contains(content, []byte(p.key.Name)) {
				t.Errorf("%s still has page %d", path, n)
			}
		}
	}
}

// sweepBut sweeps all pages away but the wanted ones.
func sweepBut(s *bodies.Store, pages []page, wanted func(n int) bool) {
	s.Sweep(func(_ registry.Key, id string) bool {
		return wanted(slices.IndexFunc(pages, func(p page) bool { return p.id == id }))
	})
}

func everyPage(int) bool  { return true }
func noPage(int) bool     { return false }
func oddPages(n int) bool { return n%2 == 1 }

func TestPagesShareASegmentThroughARestart(t *testing.T) {
	o := bodies.Options{Dir: t.TempDir(), Block: 4096}
	first := open(t, o)
	pages := append(putPages(t, first, 10), newPage(10, bodies.MostInSegment).put(t, first), newPage(11, bodies.MostInSegment+1).put(t, first))
	first.Close()
	s := open(t, o)
	wantOnly(t, s, pages, everyPage)
	s.Load(t.Context())
	if files := len(contentsOf(o.Dir)); files != 3 || s.Stats() != first.Stats() {
		t.Errorf("%d files, want a segment, the table and the longest page; %+v, and before %+v", files, s.Stats(), first.Stats())
	}
}

func TestAnItemThatNoEntryNeedsIsErasedWithItsKey(t *testing.T) {
	o := bodies.Options{Dir: t.TempDir()}
	s := open(t, o)
	pages := putPages(t, s, 10)
	pages[2].isIn(t, s)
	sweepBut(s, pages, oddPages)
	wantOnly(t, s, pages, oddPages)
	s.Close()
	s = open(t, o)
	if s.Load(t.Context()); s.Stats() != (bodies.Stats{Files: 5, Bytes: 5*pageSpace + segment.Block}) {
		t.Errorf("after a restart: %+v", s.Stats())
	}
	sweepBut(s, pages, noPage)
	if left := must(os.ReadDir(o.Dir)); len(left) > 0 || s.Stats() != (bodies.Stats{}) {
		t.Errorf("%v, %+v", left, s.Stats())
	}
}

func TestASweepSparesAnItemWhoseRecordIsBeingWritten(t *testing.T) {
	s, p := open(t, bodies.Options{Dir: t.TempDir()}), newPage(0, pageSize)
	hold := s.Put(p.key, p.id, p.document)
	for _, held := range []bool{true, false} {
		if sweepBut(s, nil, noPage); s.Has(p.key, p.id) != held {
			t.Errorf("it is held: %t, and %+v", held, s.Stats())
		}
		hold.Release()
	}
}

func TestAReaderKeepsItsItem(t *testing.T) {
	s := open(t, bodies.Options{Dir: t.TempDir()})
	pages := putPages(t, s, 3)
	r := must(s.Open(pages[2].key, pages[2].id))
	sweepBut(s, pages, oddPages)
	if got, err := io.ReadAll(r); !bytes.Equal(got, pages[2].document) || err != nil {
		t.Errorf("%d bytes, %v", len(got), err)
	}
	r.Close()
	s.Trim()
	wantOnly(t, s, pages, oddPages)
}

func TestItemsKeepTheirOrderOfUseThroughARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := bodies.Options{Dir: t.TempDir()}
		s := open(t, o)
		pages := putPages(t, s, 6)
		time.Sleep(2 * time.Hour)
		for n := 1; n < len(pages); n += 2 {
			pages[n].isIn(t, s)
		}
		s.Close()
		o.Room = func() int64 { return 3*pageSpace + 2*segment.Block }
		s = open(t, o)
		s.Load(t.Context())
		s.Trim()
		wantOnly(t, s, pages, oddPages)
	})
}

func TestTheTableShrinksWithTheStore(t *testing.T) {
	s := open(t, bodies.Options{Dir: t.TempDir()})
	pages := putPages(t, s, 120)
	sweepBut(s, pages, func(n int) bool { return n == 119 })
	next := newPage(120, pageSize).put(t, s)
	s.Sweep(func(_ registry.Key, id string) bool { return id == next.id })
	if size := must(os.Stat(filepath.Join(s.Dir, "segments", "table"))).Size(); size != 40 || s.Stats().Bytes != pageSpace+segment.Block {
		t.Errorf("the table has %d bytes; %+v", size, s.Stats())
	}
}

func TestNoChangedByteOfASegmentOrItsTableIsServed(t *testing.T) {
	first := open(t, bodies.Options{Dir: t.TempDir()})
	pages := putPages(t, first, 2)
	for path, content := range contentsOf(first.Dir) {
		for at := range content {
			if at >= 40 && at < pageSize-1 || at >= pageSize+38 || at >= 40 && len(content) < pageSize {
				continue // it is the middle of the first page, or no part of it
			}
			all, dir := contentsOf(first.Dir), t.TempDir()
			all[path][at] ^= 1
			writeContents(dir, all)
			s := bodies.New(bodies.Options{Dir: dir})
			if pages[0].isIn(t, s) || !pages[1].isIn(t, s) {
				t.Errorf("byte %d of %s has not cost just its page", at, path)
			}
			s.Close()
		}
	}
}

func TestPagesAreStoredAgainAfterTheirDirectoryWasDeleted(t *testing.T) {
	o := bodies.Options{Dir: t.TempDir()}
	s := open(t, o)
	pages := putPages(t, s, 2)
	must(0, os.RemoveAll(o.Dir))
	for _, p := range pages {
		if p.isIn(t, s) {
			t.Error("a deleted page is served")
		}
		p.put(t, s)
	}
	s.Trim()
	wantOnly(t, open(t, o), pages, everyPage)
}

// 0.8 knows no segments, and gives a page a file.
func TestAFileOfAShortDocumentIsUsedAndNotKeptTwice(t *testing.T) {
	for _, alsoAnItem := range []bool{false, true} {
		o, p := bodies.Options{Dir: t.TempDir()}, newPage(0, pageSize)
		if alsoAnItem {
			putPages(t, open(t, o), 1)
		}
		other := bodies.Options{Dir: t.TempDir(), Block: 2 * segment.Block}
		p.put(t, open(t, other))
		must(0, os.Rename(filepath.Join(other.Dir, p.id), filepath.Join(o.Dir, p.id)))
		s := open(t, o)
		s.Load(t.Context())
		p.put(t, s)
		if _, err := os.Stat(filepath.Join(o.Dir, p.id)); !p.isIn(t, s) || (err != nil) != alsoAnItem || s.Stats().Files != 1 {
			t.Errorf("also an item: %t; the file: %v; %+v", alsoAnItem, err, s.Stats())
		}
	}
}

func TestOnlyANewSegmentNeedsAnInode(t *testing.T) {
	spare := int64(1)
	s := open(t, bodies.Options{Dir: t.TempDir(), Room: func() int64 { return 4 << 20 }, Inodes: func() int64 { return spare }})
	putPages(t, s, 1)
	spare = 0
	newPage(1, bodies.MostInSegment).put(t, s)
	if p := newPage(2, bodies.MostInSegment); s.Put(p.key, p.id, p.document) != nil || s.Stats().Files != 2 {
		t.Errorf("a page has taken an inode, although its record could keep it: %+v", s.Stats())
	}
}

func TestReadersGetTheirOwnBytesWhileItemsComeAndGo(t *testing.T) {
	s := open(t, bodies.Options{Dir: t.TempDir(), MostOpen: 2, Room: func() int64 { return 10 * pageSpace }})
	pages := putPages(t, s, 16)
	var readers sync.WaitGroup
	var done atomic.Bool
	for range 2 {
		readers.Go(func() {
			for n := 0; !done.Load(); n++ {
				pages[n%len(pages)].isIn(t, s)
			}
		})
	}
	for n := range 64 {
		p := pages[n*7%len(pages)]
		if hold := s.Put(p.key, p.id, p.document); hold != nil {
			hold.Release()
		}
		if n%16 == 0 {
			sweepBut(s, pages, oddPages)
		}
	}
	done.Store(true)
	readers.Wait()
	if sweepBut(s, pages, noPage); s.Stats() != (bodies.Stats{Evicted: s.Stats().Evicted}) || len(contentsOf(s.Dir)) > 0 {
		t.Errorf("%+v", s.Stats())
	}
}
