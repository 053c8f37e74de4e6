package bodies_test

import (
	"bytes"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

const medium = 4 * bodies.Tiny

// receive downloads a body for a reader that reads nothing until finish is called. It returns where the body went.
func receive(t *testing.T, s *bodies.Store, length int64) (stage string, finish func()) {
	body := noise(medium)
	d, w := begin(s, bodies.Incoming{Length: length})
	defer d.Release()
	r := must(d.Open())
	go func() {
		_, err := w.Write(body)
		w.CloseWithError(err)
	}()
	switch document, err := d.Wait(t.Context()); {
	case errors.Is(err, bodies.ErrTooLarge):
		stage = "passing"
	case document != nil:
		stage = "memory"
	case err == nil:
		stage = "file"
	}
	return stage, func() {
		defer r.Close()
		if got, err := io.ReadAll(r); !bytes.Equal(got, body) || err != nil {
			t.Errorf("%s: %d bytes, %v", stage, len(got), err)
		}
	}
}

func TestDownloadsShareOneBudgetUntilTheirReadersFinish(t *testing.T) {
	for beyond, dir := range map[string]string{"file": t.TempDir(), "passing": ""} {
		for _, length := range []int64{medium, -1} {
			synctest.Test(t, func(t *testing.T) {
				s := open(t, bodies.Options{Dir: dir, Memory: 2*medium - 1})
				for range 3 {
					first, finishFirst := receive(t, s, length)
					second, finishSecond := receive(t, s, length)
					if first != "memory" || second != beyond {
						t.Errorf("length %d: %s and %s, want memory and %s", length, first, second, beyond)
					}
					finishFirst()
					finishSecond()
					synctest.Wait()
				}
			})
		}
	}
}

func TestADownloadWithoutADiskWaitsForAFastReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, bodies.Options{Memory: medium})
		_, finishFirst := receive(t, s, medium)
		go func() {
			synctest.Wait()
			finishFirst()
		}()
		stage, finish := receive(t, s, medium)
		if finish(); stage != "memory" {
			t.Error(stage)
		}
	})
}

func TestADocumentCountsOnceAndSpillsBeyondTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, a, b := open(t, bodies.Options{Dir: t.TempDir(), Memory: medium}), noise(medium), noise(medium)
		readers := []io.ReadCloser{must(s.OpenDocument(key, a, 0)), must(s.OpenDocument(key, a, 0)), must(s.OpenDocument(key, b, 7))}
		if files := s.Stats().Files; files != 1 {
			t.Errorf("%d files, want 1", files)
		}
		s.Sweep(func(registry.Key, string) bool { return false })
		for i, want := range [][]byte{a, a, b[7:]} {
			if !bytes.Equal(must(io.ReadAll(readers[i])), want) {
				t.Errorf("reader %d has other bytes", i)
			}
			readers[i].Close()
		}
		if must(s.OpenDocument(key, b, 0)).Close(); s.Stats() != (bodies.Stats{}) {
			t.Errorf("afterwards: %+v", s.Stats())
		}
	})
}

// withRoomFor returns a store without memory, that has two documents and room for so many files.
func withRoomFor(t *testing.T, files int64) (s *bodies.Store, stored []page) {
	const size = 2 * bodies.MostInSegment
	s = open(t, bodies.Options{Dir: t.TempDir(), Memory: 1, Room: func() int64 { return files * (size + 100) }})
	return s, []page{newPage(0, size).put(t, s), newPage(1, size).put(t, s)}
}

func TestADocumentThatTheDiskHasIsSentFromThere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, stored := withRoomFor(t, 2)
		before, p := s.Stats(), stored[0]
		parkedID := bodies.DocumentID(p.key, p.document)
		if !s.Park(p.key, parkedID, p.document, time.Minute) {
			t.Fatal("the document is not parked")
		}
		for _, r := range []io.ReadCloser{must(s.OpenDocument(p.key, p.document, 0)), must(s.Open(p.key, parkedID))} {
			if got := must(io.ReadAll(r)); !bytes.Equal(got, p.document) || s.Stats() != before {
				t.Errorf("%d bytes; %+v, and before %+v", len(got), s.Stats(), before)
			}
			r.Close()
		}
		time.Sleep(time.Minute + time.Second)
		if _, err := s.Open(p.key, parkedID); err == nil {
			t.Error("the document stays parked")
		}
	})
}

func TestATemporaryFileTakesOnlyFreeRoomAndGoesFirst(t *testing.T) {
	s, stored := withRoomFor(t, 3)
	s.Needed = func(key registry.Key, _ string) bool { return key != registry.Key{} }
	document := noise(len(stored[0].document))
	first := must(s.OpenDocument(key, document, 0))
	if _, err := s.OpenDocument(key, document, 0); !errors.Is(err, bodies.ErrNoMemory) {
		t.Errorf("without free room: %v", err)
	}
	if s.Park(key, bodies.NewID(), document, time.Minute) {
		t.Error("a document is parked without free room")
	}
	first.Close()
	stored = append(stored, newPage(2, len(document)).put(t, s))
	wantOnly(t, s, stored, everyPage)
}
