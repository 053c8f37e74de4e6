package bodies_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/edgecache/edgecache/internal/mirror/bodies"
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
