package store

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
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
