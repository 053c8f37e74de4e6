package store

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/loopdisk"
)

func TestTheBallastFreesRoomOnRealFileSystems(t *testing.T) {
	testkit.Integration(t, "root")
	for _, kind := range loopdisk.Types {
		t.Run(kind, func(t *testing.T) {
			disk := loopdisk.Mount(t, kind)
			h := newHeadroom(Options{FS: vfs.Default, Dir: disk.Dir, MaxBytes: 100 * mib}.withDefaults())
			h.check(0)
			with, size := disk.Used(), int64(h.ballastSizeLocked())
			if !h.ballast || size < 2*mib {
				t.Fatalf("there is a ballast: %t, of %d bytes", h.ballast, size)
			}
			h.diskFull()
			testkit.Until(t, "the room of the ballast is free", func() bool { return with-disk.Used() >= size*9/10 })
		})
	}
}
