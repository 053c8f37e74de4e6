package bodies_test

import (
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror/bodies"
)

const largeBody = bodies.Short + 1

func start(s *bodies.Store, id string) error {
	r, err := s.Open(key, id)
	if err != nil {
		return err
	}
	defer r.Close()
	return r.Start(0, largeBody)
}

func TestDamageIsFoundAlthoughTheTimeOfModificationWasSetBack(t *testing.T) {
	dir := t.TempDir()
	s := open(t, bodies.Options{Dir: dir})
	id := put(t, s, noise(largeBody))
	path := filepath.Join(dir, id)
	if err := start(s, id); err != nil {
		t.Fatal(err)
	}
	before, file := must(os.Stat(path)), must(os.OpenFile(path, os.O_RDWR, 0))
	defer file.Close()
	must(file.WriteAt([]byte("damaged"), 100))
	testkit.Until(t, "the file system's clock has moved", func() bool {
		_ = os.Chtimes(path, time.Time{}, before.ModTime())
		return must(os.Stat(path)).Sys().(*syscall.Stat_t).Ctim != before.Sys().(*syscall.Stat_t).Ctim
	})
	if start(s, id) == nil {
		t.Error("the damaged file passes")
	}
}

// A write to a mapped page that is dirty already changes no time, like damage by a device.
func TestBytesThatAreReadAreCheckedEachTime(t *testing.T) {
	dir := t.TempDir()
	s := open(t, bodies.Options{Dir: dir})
	id := put(t, s, noise(largeBody))
	file := must(os.OpenFile(filepath.Join(dir, id), os.O_RDWR, 0))
	defer file.Close()
	page := must(syscall.Mmap(int(file.Fd()), 0, os.Getpagesize(), syscall.PROT_WRITE, syscall.MAP_SHARED))
	defer syscall.Munmap(page)
	copy(page, noise(largeBody))
	r := must(s.Open(key, id))
	defer r.Close()
	if err := r.Start(0, 1); err != nil {
		t.Fatal(err)
	}
	page[100]++
	if got, err := io.ReadAll(r); err == nil || len(got) > 0 {
		t.Errorf("%d bytes of a damaged file were read: %v", len(got), err)
	}
}
