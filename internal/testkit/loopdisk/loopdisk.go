// Package loopdisk gives a test a real file system of its own, on a loop device. That needs Linux, root and scripts/install/mkfs.
package loopdisk

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/edgecache/edgecache/internal/testkit"
)

// Types are the file systems on which a node is tested.
var Types = []string{"ext4", "xfs", "btrfs"}

// size is a little more than XFS needs.
const size = 320 << 20

// A Disk is a file system that is mounted until its test ends.
type Disk struct {
	Dir   string // where it is mounted
	Image string // the file that stands for its device

	t testing.TB
}

// Mount makes a new file system. The options go to its mkfs. It skips the test on a machine that may not mount one.
func Mount(t testing.TB, kind string, options ...string) *Disk {
	t.Helper()
	if _, err := os.Stat("/dev/loop-control"); err != nil || os.Geteuid() != 0 {
		t.Skip("a file system of the test's own needs root and loop devices")
	}
	if _, err := exec.LookPath("mkfs." + kind); err != nil {
		testkit.Missing(t, "scripts/install/mkfs has not run: "+err.Error())
	}
	d := &Disk{Dir: t.TempDir(), Image: filepath.Join(t.TempDir(), "image"), t: t}
	d.run("truncate", "--size", strconv.Itoa(size), d.Image)
	d.run("mkfs."+kind, append(options, "-q", d.Image)...)
	if out, err := exec.Command("mount", "-o", "loop", d.Image, d.Dir).CombinedOutput(); err != nil {
		t.Skipf("this machine does not mount %s: %s", kind, out)
	}
	t.Cleanup(func() { d.run("umount", "--lazy", d.Dir) }) // the loop device goes with the last open file
	return d
}

// Used returns the bytes that are in use by the file system's own count, once it has written all.
func (d *Disk) Used() int64 {
	d.t.Helper()
	for range 2 { // Btrfs frees an extent with the next transaction
		d.run("sync", "--file-system", d.Dir)
	}
	column := strings.Fields(d.run("df", "--block-size=1", "--output=used", d.Dir))
	used, err := strconv.ParseInt(column[len(column)-1], 10, 64)
	if err != nil {
		d.t.Fatal(err)
	}
	return used
}

func (d *Disk) run(program string, args ...string) string {
	d.t.Helper()
	out, err := exec.Command(program, args...).CombinedOutput()
	if err != nil {
		d.t.Fatalf("%s: %v: %s", program, err, out)
	}
	return string(out)
}
