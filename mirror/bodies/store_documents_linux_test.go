package bodies_test

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror/bodies"
)

func TestAFileIsReadyOnlyWhileItIsOpenAndInThePageCache(t *testing.T) {
	s, document := open(t, bodies.Options{Dir: t.TempDir(), MostOpen: 2}), noise(100<<10)
	closed, dropped, cached := bodies.NewID(), bodies.NewID(), bodies.NewID()
	for _, id := range []string{closed, dropped, cached} {
		s.Put(key, id, document).Release()
	}
	var system unix.Statfs_t
	if must(0, unix.Statfs(s.Dir, &system)); system.Type != unix.EXT4_SUPER_MAGIC && system.Type != unix.XFS_SUPER_MAGIC {
		t.Skip("other file systems may have no page cache to drop")
	}
	file := must(os.Open(filepath.Join(s.Dir, dropped)))
	defer file.Close()
	must(0, file.Sync())
	must(0, unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED))
	if s.IsReady(closed) || s.IsReady(dropped) || !s.IsReady(cached) {
		t.Errorf("closed: %t, dropped: %t, cached: %t", s.IsReady(closed), s.IsReady(dropped), s.IsReady(cached))
	}
	for _, id := range []string{dropped, closed} {
		testkit.Until(t, "a file is warm", func() bool { s.Warm(key, id); return s.IsReady(id) })
	}
}

func TestAFileOnTmpfsIsReady(t *testing.T) {
	var system unix.Statfs_t
	if unix.Statfs("/dev/shm", &system) != nil || system.Type != unix.TMPFS_MAGIC || unix.Access("/dev/shm", unix.W_OK) != nil {
		t.Skip("/dev/shm is no tmpfs that may be written")
	}
	dir := must(os.MkdirTemp("/dev/shm", "edgecache-"))
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	s, id := open(t, bodies.Options{Dir: dir}), bodies.NewID()
	s.Put(key, id, noise(100<<10)).Release()
	if !s.IsReady(id) {
		t.Error("the file is not ready")
	}
}
