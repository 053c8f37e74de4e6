package bodies_test

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror/bodies"
)

// openIn returns how many descriptors the process has of the files in a directory.
func openIn(t *testing.T, dir string) (n int) {
	all, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Skip("this system does not list descriptors")
	}
	for _, fd := range all {
		if to, _ := os.Readlink("/proc/self/fd/" + fd.Name()); filepath.Dir(to) == dir {
			n++
		}
	}
	return n
}

func TestReadersShareADescriptorAndFewStayOpen(t *testing.T) {
	s, body := open(t, bodies.Options{Dir: t.TempDir(), MostOpen: 3}), noise(1000)
	s.Load(t.Context())
	ids := []string{put(t, s, body)}
	slow := []*bodies.Reader{must(s.Open(key, ids[0])), must(s.Open(key, ids[0]))}
	if n := openIn(t, s.Dir); n != 1 {
		t.Errorf("two readers have %d descriptors", n)
	}
	for range 20 {
		ids = append(ids, put(t, s, body))
	}
	var readers sync.WaitGroup
	for range 4 {
		readers.Go(func() {
			for i := range 200 {
				if got, err := read(s, ids[i%len(ids)]); !bytes.Equal(got, body) || err != nil {
					t.Errorf("%d bytes, %v", len(got), err)
				}
			}
		})
	}
	readers.Wait()
	s.Trim()
	testkit.Until(t, "at most four files are open", func() bool { return openIn(t, s.Dir) <= 4 })
	for _, r := range slow {
		if got, err := io.ReadAll(r); !bytes.Equal(got, body) || err != nil {
			t.Errorf("a slow reader has %d bytes, %v", len(got), err)
		}
		r.Close()
	}
	s.Close()
	testkit.Until(t, "no file is open", func() bool { return openIn(t, s.Dir) == 0 })
}

func TestAClosedFileThatIsGoneOrCutNoLongerCounts(t *testing.T) {
	s := open(t, bodies.Options{Dir: t.TempDir(), MostOpen: 1})
	s.Load(t.Context())
	gone, cut, whole := put(t, s, noise(99)), put(t, s, noise(99)), put(t, s, noise(99))
	must(0, os.Remove(filepath.Join(s.Dir, gone)))
	must(0, os.Truncate(filepath.Join(s.Dir, cut), 50))
	for _, id := range []string{gone, cut} {
		if _, err := read(s, id); err != bodies.ErrMissing {
			t.Error(err)
		}
	}
	if want := (bodies.Stats{Files: 1, Bytes: must(os.Stat(filepath.Join(s.Dir, whole))).Size(), Damaged: 2}); s.Stats() != want {
		t.Errorf("%+v, want %+v", s.Stats(), want)
	}
}
