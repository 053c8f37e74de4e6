package bodies_test

import (
	"bytes"
	"math/rand/v2"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/edgecache/edgecache/internal/testkit"
	"github.com/edgecache/edgecache/internal/testkit/loopdisk"
	"github.com/edgecache/edgecache/mirror/bodies"
	"github.com/edgecache/edgecache/mirror/bodies/pagecache"
	"github.com/edgecache/edgecache/mirror/bodies/segment"
)

const (
	diskRoom   = 16 << 20
	forInodes  = 2 << 20 // and for the file system's other lists
	imageBytes = 60_000
)

func optionsOn(disk *loopdisk.Disk) bodies.Options {
	return bodies.Options{Dir: disk.Dir + "/bodies", Block: 4096, Room: func() int64 { return diskRoom }}
}

// Each segment would have one page that stays, between others that are evicted.
func TestTheRoomHoldsByTheCountOfRealFileSystems(t *testing.T) {
	testkit.Integration(t, "root")
	for name, c := range map[string]struct {
		kind     string
		options  []string
		segments bool
	}{
		"ext4":               {"ext4", []string{"-b", "4096"}, true},
		"ext4 with clusters": {"ext4", []string{"-b", "4096", "-O", "bigalloc", "-C", "16384"}, false},
		"xfs":                {"xfs", nil, true},
		"btrfs":              {"btrfs", nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			disk := loopdisk.Mount(t, c.kind, c.options...)
			empty, s := disk.Used(), open(t, optionsOn(disk))
			var popular []page
			for n := range 4 * diskRoom / imageBytes {
				if p := newPage(n, imageBytes).put(t, s); n%8 == 0 {
					popular = append(popular, p)
				}
				if n%64 == 0 {
					for _, p := range popular {
						must(s.Open(p.key, p.id)).Close()
					}
					disk.Used() // in place of the kernel's own writeback
				}
			}
			s.Trim()
			wantOnly(t, s, popular, everyPage)
			if has := len(segmentsIn(s.Dir)) > 0; has != c.segments {
				t.Errorf("there are segments: %t", has)
			}
			testkit.Until(t, "the file system counts no more than the room", func() bool { return disk.Used()-empty <= diskRoom+forInodes })
		})
	}
}

func TestSegmentsOnBtrfsOpenAndGiveTheirRoomBack(t *testing.T) {
	testkit.Integration(t, "root")
	first := open(t, optionsOn(loopdisk.Mount(t, "xfs")))
	pages := putPages(t, first, diskRoom/pageSpace/2)
	disk := loopdisk.Mount(t, "btrfs")
	empty, o := disk.Used(), optionsOn(disk)
	writeContents(o.Dir, contentsOf(first.Dir))
	disk.Used()

	s := open(t, o)
	s.Load(t.Context())
	stays := func(n int) bool { return n%8 == 0 }
	sweepBut(s, pages, stays)
	for range segmentsIn(o.Dir) {
		s.Trim()
	}
	wantOnly(t, s, pages, stays)
	if left := segmentsIn(o.Dir); len(left) > 0 || s.Stats().Evicted > 0 {
		t.Errorf("segments %v; %+v", left, s.Stats())
	}
	testkit.Until(t, "the file system counts what the store does", func() bool { return disk.Used()-empty <= s.Stats().Bytes+forInodes })
}

func TestSocketsCostNoLiveBodyOnRealFileSystems(t *testing.T) {
	testkit.Integration(t, "root")
	for _, kind := range loopdisk.Types {
		t.Run(kind, func(t *testing.T) {
			const count = diskRoom/pageSpace - 2
			disk := loopdisk.Mount(t, kind)
			empty, s := disk.Used(), open(t, optionsOn(disk))
			var pages []page
			for n := range count {
				pages = append(pages, newPage(n, pageSize).put(t, s))
			}
			stays := func(n int) bool { return n%20 != 0 }
			for n := 0; n < count; n += 20 {
				sendUnread(t, s, pages[n])
				sendUnread(t, s, pages[n+1])
			}
			before := s.Stats()
			sweepBut(s, pages, stays)
			s.Trim()
			for n, p := range pages {
				if p.isIn(t, s) != stays(n) {
					t.Errorf("the store has page %d: %t", n, !stays(n))
				}
			}
			if used := disk.Used() - empty; used > diskRoom+forInodes || s.Stats().Bytes > before.Bytes {
				t.Errorf("the file system counts %d bytes; %+v, and before %+v", used, s.Stats(), before)
			}
		})
	}
}

func TestDamageOnARealDeviceIsNotSent(t *testing.T) {
	testkit.Integration(t, "root")
	for _, kind := range loopdisk.Types {
		t.Run(kind, func(t *testing.T) {
			disk := loopdisk.Mount(t, kind)
			s, document := open(t, optionsOn(disk)), make([]byte, 3*segment.Block+bodies.MostInSegment)
			_, _ = rand.NewChaCha8([32]byte{1}).Read(document)
			id := put(t, s, document)
			r := must(s.Open(key, id))
			defer r.Close()
			file := must(r.Next(1)).File
			disk.Used()

			image := must(os.OpenFile(disk.Image, os.O_RDWR, 0))
			defer image.Close()
			device := must(unix.Mmap(int(image.Fd()), 0, int(must(image.Stat()).Size()), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED))
			defer unix.Munmap(device)
			device[bytes.Index(device, document[segment.Block:][:64])]++
			testkit.Until(t, "the page cache lacks the file", func() bool {
				pagecache.Drop(file, 0, 0)
				return !must(pagecache.Has(file, segment.Block, 1))
			})
			if _, err := r.Next(int64(len(document))); err == nil || s.Has(key, id) {
				t.Errorf("the client gets %v; %+v", err, s.Stats())
			}
		})
	}
}
