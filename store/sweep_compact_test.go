package store

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/registry"
)

// A tardyFS takes its time to delete tables, as a busy disk does.
type tardyFS struct {
	vfs.FS
	delay time.Duration
}

func (fs tardyFS) Remove(name string) error {
	if strings.HasSuffix(name, ".sst") {
		time.Sleep(fs.delay)
	}
	return fs.FS.Remove(name)
}

func TestEvictionLeavesWhatFitsOnASlowDisk(t *testing.T) {
	testkit.Costly(t)
	testkit.WithoutRace(t)
	t.Parallel()
	const bound, size = 16 * mib, 64 << 10
	o := Defaults()
	o.Dir, o.MaxBytes, o.FS = testDir, bound, tardyFS{vfs.NewMem(), 15 * time.Millisecond}
	s, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for i := range bound / size {
		e := expiring(fmt.Sprintf("entry-%03d", i), time.Hour+time.Duration(i)*time.Minute, size)
		if err := tryPut(t, s, e); err != nil && !errors.Is(err, errFull) {
			t.Fatal(err)
		}
	}
	testkit.Eventually(t, "nothing more has to go", func() error {
		if s.room.check(s.Directory()); s.room.excess() > 0 {
			return fmt.Errorf("%d bytes are used", s.room.bytes())
		}
		return nil
	})
	if left := s.Status().Entries; left < bound/size/8 {
		t.Errorf("%d entries of 64 KiB are left in 16 MiB", left)
	}
}

func TestBatchesOfTheAdvisedSizeKeepTheLogsSmall(t *testing.T) {
	t.Parallel()
	const bound, size = 16 * mib, 16 << 10
	o := Defaults()
	o.Dir, o.MaxBytes, o.FS = testDir, bound, vfs.NewMem()
	s, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for range 2 {
		var batch []*registry.Stored
		for i := range s.BatchBytes() / size {
			batch = append(batch, expiring(fmt.Sprint("entry-", i), time.Hour, size))
		}
		if err := tryPut(t, s, batch...); err != nil {
			t.Fatal(err)
		}
	}
	if wal := s.dir.Load().db.Metrics().WAL; wal.PhysicalSize+wal.ObsoletePhysicalSize > bound/16 {
		t.Errorf("the logs take %d bytes after two batches", wal.PhysicalSize+wal.ObsoletePhysicalSize)
	}
}
