package store

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/klauspost/compress/s2"
)

func TestADirectoryCountsTheBlocksOfItsFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	hole := filepath.Join(dir, "hole")
	if err := writeFile(vfs.Default, hole, "x"); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(hole, 100*mib); err != nil {
		t.Fatal(err)
	}
	if got := directoryBytes(vfs.Default, dir); got > 10*mib {
		t.Errorf("a file that is nearly all a hole takes %d bytes", got)
	}
	if got := fileSystemOf(systemFS(1), dir)(); got.block < 512 {
		t.Errorf("%+v, want the blocks of a real file system", got)
	}
}

// A hollowFile reports success for a reservation and makes none, as on ZFS.
type hollowFile struct{ vfs.File }

func (hollowFile) Preallocate(_, _ int64) error { return nil }

func TestTheBallastTakesRoomWhereAReservationDoesNot(t *testing.T) {
	t.Parallel()
	const size = 2 * mib
	path := filepath.Join(t.TempDir(), ballastName)
	f, err := vfs.Default.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := new(headroom).fill(hollowFile{f}, size); err != nil {
		t.Fatal(err)
	}
	written, err := os.ReadFile(path)
	if packed := len(s2.Encode(nil, written)); err != nil || packed < size {
		t.Errorf("a file system that compresses keeps %d of %d bytes: %v", packed, size, err)
	}
}
