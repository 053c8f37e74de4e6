package bodies_test

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/mirror/bodies/pagecache"
)

func TestAFileIsReadyOnlyWhileItIsOpenAndInThePageCache(t *testing.T) {
	s, document := open(t, bodies.Options{Dir: t.TempDir(), MostOpen: 2}), noise(bodies.MostInSegment+1)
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

func TestAnItemIsReadyOnceItIsWarm(t *testing.T) {
	s := open(t, bodies.Options{Dir: t.TempDir()})
	p := putPages(t, s, 2)[1]
	file := must(os.Open(segmentsIn(s.Dir)[0]))
	defer file.Close()
	must(0, file.Sync())
	must(s.Open(p.key, p.id)).Close()
	testkit.Until(t, "the page cache lacks the item", func() bool {
		pagecache.Drop(file, pageSpace, 0)
		cached, _ := pagecache.Has(file, pageSpace, pageSize)
		return !cached
	})
	if bodies.CheckReady(file) != nil {
		t.Skip("this file system cannot tell that a read needs no I/O")
	}
	if s.IsReady(p.id) {
		t.Error("it is ready, although only the item before it is in the page cache")
	}
	testkit.Until(t, "the item is warm", func() bool { s.Warm(p.key, p.id); return s.IsReady(p.id) })
}

func TestAFileOnTmpfsIsReady(t *testing.T) {
	s, id := open(t, bodies.Options{Dir: onTmpfs(t)}), bodies.NewID()
	s.Put(key, id, noise(100<<10)).Release()
	if !s.IsReady(id) {
		t.Error("the file is not ready")
	}
}
