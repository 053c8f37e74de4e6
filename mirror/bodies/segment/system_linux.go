package segment

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"

	"github.com/edgecache/edgecache/mirror/bodies/pagecache"
)

// writeAt needs one system call, and the kernel then makes no folio that reaches beyond the bytes.
func writeAt(file *os.File, offset int64, first, second []byte) error {
	return pagecache.Control(file, func(fd int) error {
		n, err := unix.Pwritev(fd, [][]byte{first, second}, offset)
		if err == nil && n < len(first)+len(second) {
			err = unix.ENOSPC // a file on a disk takes fewer bytes only for lack of room
		}
		return os.NewSyscallError("pwritev", err)
	})
}

// hasData reports whether a part of a file is more than a hole.
func hasData(file *os.File, from, to int64) bool {
	at, err := file.Seek(from, unix.SEEK_DATA)
	return at < to && !errors.Is(err, unix.ENXIO)
}

// punch makes a hole, and changes no page that a socket may hold.
func punch(file *os.File, x extent) error {
	if x.sent {
		if err := clearEdges(file, x); err != nil {
			return err
		}
	}
	return pagecache.Control(file, func(fd int) error {
		return os.NewSyscallError("fallocate", unix.Fallocate(fd, unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, x.from, x.to-x.from))
	})
}

// clearEdges makes sure that no folio lies across an edge of an extent. Such a folio would have the bytes on both sides,
// and the kernel cannot evict it while a socket holds it. One that comes later is no danger, because nobody sends the extent any more.
func clearEdges(file *os.File, x extent) error {
	const (
		largestFolio = 2 << 20 // with pages of 4 KiB; a larger one makes the segment stuck
		tries        = 5       // the kernel holds a page for a moment after it has written it
	)
	for try := 0; ; try++ {
		if across, err := mayHaveFolioAcross(file, x.from, x.to); err != nil || !across {
			return err
		}
		if try == tries {
			return errors.New("the page cache keeps the pages at the edge of a hole")
		}
		if try > 0 { // the pages may be dirty
			if err := pagecache.Control(file, unix.Fdatasync); err != nil {
				return os.NewSyscallError("fdatasync", err)
			}
		}
		from, to := x.from, x.to
		if try > 1 { // another program may have read the file into large folios
			from, to = max(from-largestFolio, 0), to+largestFolio
		}
		pagecache.Drop(file, from, to-from)
	}
}

func mayHaveFolioAcross(file *os.File, edges ...int64) (across bool, err error) {
	for _, edge := range edges {
		if edge > 0 && !across && err == nil {
			across, err = pagecache.Has(file, edge-1, 2)
		}
	}
	return across, err
}
