package bodies_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/edgecache/edgecache/mirror/bodies"
)

// The holder of a document's file writes the record, and the disk may hang meanwhile.
func TestNoReaderOfADocumentWaitsForItsHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, document, id := open(t, bodies.Options{Dir: t.TempDir()}), noise(1000), bodies.NewID()
		defer s.Put(key, id, document).Release()
		if got, err := s.Get(key, id, 1000); !bytes.Equal(got, document) || err != nil {
			t.Errorf("%d bytes, %v", len(got), err)
		}
	})
}

func TestPutReplacesADamagedFileAndLeavesNoneWithoutRoom(t *testing.T) {
	s, document, id := open(t, bodies.Options{Dir: t.TempDir(), Room: func() int64 { return 1500 }}), noise(1000), bodies.NewID()
	s.Put(key, id, document).Release()
	must(0, os.Truncate(filepath.Join(s.Dir, id), 500))
	s.Put(key, id, document).Release()
	if s.Put(key, bodies.NewID(), noise(2000)) != nil || len(must(os.ReadDir(s.Dir))) != 1 {
		t.Errorf("%+v", s.Stats())
	}
	if got, err := s.Get(key, id, 1000); !bytes.Equal(got, document) || err != nil {
		t.Errorf("%d bytes, %v", len(got), err)
	}
}

// Whoever writes a page can give two versions one checksum.
func TestAShortFileIsUsedAgainOnlyForTheSameBytes(t *testing.T) {
	s, document := open(t, bodies.Options{Dir: t.TempDir()}), noise(20_000)
	id := bodies.FileID(key, document)
	s.Put(key, id, document).Release()
	s.Put(key, id, document).Release()
	if s.Put(key, id, append([]byte{document[0] + 1}, document[1:]...)) != nil {
		t.Error("the file stands for other bytes")
	}
}

// Members of all releases compare copies by that id, whether they are in memory or in a file.
func TestAFileHasTheContentIDOfItsDocument(t *testing.T) {
	s := open(t, bodies.Options{Dir: t.TempDir()})
	for _, size := range []int{bodies.LeastFiled, 32<<10 - 1, 32 << 10} {
		document := noise(size)
		file, content := bodies.IDsOf(key, document)
		if _, ok := s.ContentOf(key, file, int64(size)); ok {
			t.Errorf("%d bytes: a missing file has a content", size)
		}
		s.Put(key, file, document).Release()
		if got, ok := s.ContentOf(key, file, int64(size)); !ok || got != content || content != bodies.ContentID(key, document) {
			t.Errorf("%d bytes: %s, %t; want %s", size, got, ok, content)
		}
	}
}
