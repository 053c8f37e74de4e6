package bodies_test

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/registry"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var key = registry.Key{Registry: "r", Name: "a#"}

func noise(size int) []byte {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func open(t *testing.T, o bodies.Options) *bodies.Store {
	s := bodies.New(o)
	t.Cleanup(s.Close)
	return s
}

// put makes a file of a body, however short it is.
func put(t *testing.T, s *bodies.Store, body []byte) (id string) {
	t.Helper()
	id = bodies.NewID()
	d := must(s.Begin(bodies.Incoming{Key: key, ID: id, Body: io.NopCloser(bytes.NewReader(body)), Length: int64(len(body)), InMemory: 1}))
	defer d.Release()
	if document, err := d.Wait(t.Context()); document != nil || err != nil {
		t.Fatalf("a document of %d bytes, %v", len(document), err)
	}
	return id
}

func read(s *bodies.Store, id string) ([]byte, error) {
	r, err := s.Open(key, id)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}

func TestARestartFindsWholeFilesAndDeletesTheOthers(t *testing.T) {
	dir, body := t.TempDir(), noise(1<<20+1)
	first := open(t, bodies.Options{Dir: dir})
	whole, half := put(t, first, body), put(t, first, body)
	if err := errors.Join(os.Truncate(filepath.Join(dir, half), 1000), os.WriteFile(filepath.Join(dir, "notes"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	s := open(t, bodies.Options{Dir: dir})
	if got, err := read(s, whole); !bytes.Equal(got, body) || err != nil {
		t.Errorf("before Load: %d bytes, %v", len(got), err)
	}
	s.Load(t.Context())
	s.Sweep(func(registry.Key, string) bool { return true })
	if left := must(os.ReadDir(dir)); len(left) != 2 || !s.Has(key, whole) || s.Stats().Bytes != must(os.Stat(filepath.Join(dir, whole))).Size() {
		t.Errorf("%v, %+v; want the whole file, and the one that is no body", left, s.Stats())
	}
}

func TestNoChangedByteOfAFileIsServed(t *testing.T) {
	dir, body := t.TempDir(), noise(20)
	id := put(t, open(t, bodies.Options{Dir: dir}), body)
	path := filepath.Join(dir, id)
	file := must(os.ReadFile(path))
	for i := range file {
		changed := bytes.Clone(file)
		changed[i] ^= 1
		for _, harmed := range [][]byte{changed, file[:i]} {
			if err := os.WriteFile(path, harmed, 0o600); err != nil {
				t.Fatal(err)
			}
			lost := 0
			s := open(t, bodies.Options{Dir: dir, Lost: func(registry.Key, string) { lost++ }})
			if got, err := read(s, id); len(got) > 0 || err == nil || lost != 1 || len(must(os.ReadDir(dir))) > 0 {
				t.Fatalf("byte %d of %d: got %q, %v, and %d reports", i, len(harmed), got, err, lost)
			}
		}
	}
}

func TestABodyIsOnlyForItsKey(t *testing.T) {
	s := open(t, bodies.Options{Dir: t.TempDir()})
	id := put(t, s, noise(20))
	for other, id := range map[registry.Key]string{{Registry: "r", Name: "b#"}: id, key: "../" + id[3:]} {
		if _, err := s.Open(other, id); !errors.Is(err, bodies.ErrMissing) {
			t.Errorf("%v, %s: %v", other, id, err)
		}
	}
}

func TestTheLeastRecentlyUsedFileThatNobodyReadsMakesRoom(t *testing.T) {
	var room atomic.Int64
	room.Store(3500)
	s, body := open(t, bodies.Options{Dir: t.TempDir(), Room: room.Load}), noise(1000)
	a := put(t, s, body)
	slow := must(s.Open(key, a))
	b, c := put(t, s, body), put(t, s, body)
	must(read(s, b))
	put(t, s, body)
	if !s.Has(key, a) || !s.Has(key, b) || s.Has(key, c) {
		t.Errorf("it has a: %t, b: %t, c: %t", s.Has(key, a), s.Has(key, b), s.Has(key, c))
	}
	room.Store(500)
	s.Sweep(func(_ registry.Key, id string) bool { return id != a })
	if s.Trim() || s.Stats().Bytes < 1000 || len(must(os.ReadDir(s.Dir))) > 0 {
		t.Errorf("while a deleted file is read: %+v", s.Stats())
	}
	if got, err := io.ReadAll(slow); !bytes.Equal(got, body) || err != nil {
		t.Errorf("%d bytes, %v", len(got), err)
	}
	if slow.Close(); !s.Trim() || s.Stats() != (bodies.Stats{Evicted: 3}) {
		t.Errorf("afterwards: %+v", s.Stats())
	}
}

func TestASweepSparesWhatIsHeldOrNeeded(t *testing.T) {
	s := open(t, bodies.Options{Dir: t.TempDir()})
	needed, held, other := put(t, s, noise(9)), put(t, s, noise(9)), put(t, s, noise(9))
	defer must(s.Hold(key, held)).Release()
	s.Sweep(func(_ registry.Key, id string) bool { return id == needed })
	if !s.Has(key, needed) || !s.Has(key, held) || s.Has(key, other) || len(must(os.ReadDir(s.Dir))) != 2 {
		t.Errorf("%+v", s.Stats())
	}
}

func TestFilesStayWithoutRoomForMoreAndKeepTheirOrderThroughARestart(t *testing.T) {
	o, body := bodies.Options{Dir: t.TempDir()}, noise(1000)
	s := open(t, o)
	used, idle := put(t, s, body), put(t, s, body)
	for i, id := range []string{used, idle} {
		if err := os.Chtimes(filepath.Join(o.Dir, id), time.Time{}, time.Unix(int64(i+1), 0)); err != nil {
			t.Fatal(err)
		}
	}
	must(read(open(t, o), used))
	o.Room, o.Keep = func() int64 { return 0 }, func() int64 { return 1500 }
	s = open(t, o)
	s.Load(t.Context())
	if s.Trim(); !s.Has(key, used) || s.Has(key, idle) {
		t.Errorf("it has the used file: %t, the idle one: %t", s.Has(key, used), s.Has(key, idle))
	}
}
