package segment

import (
	"errors"
	"fmt"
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

// tryHole returns nil if a hole in a new file gives the room of a sent item back to the file system, and
// [errors.ErrUnsupported] if it does not.
func tryHole(file *os.File) error {
	// No quick trial shows that Btrfs keeps an extent while any part of it is in use, and ZFS a record. An overlay may lie on either.
	var system unix.Statfs_t
	if err := pagecache.Control(file, func(fd int) error { return unix.Fstatfs(fd, &system) }); err != nil {
		return os.NewSyscallError("fstatfs", err)
	}
	if system.Type != unix.EXT4_SUPER_MAGIC && system.Type != unix.XFS_SUPER_MAGIC {
		return fmt.Errorf("%w: holes are known to free room only on ext4 and XFS", errors.ErrUnsupported)
	}
	_ = file.Truncate(2 * Block) // see [Log.Append]
	if err := writeAt(file, 0, make([]byte, 2*Block), nil); err != nil {
		return err
	}
	_, err := punch(file, []extent{{from: Block, to: 2 * Block, sent: true}})
	if errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) || errors.Is(err, unix.EIO) {
		return err
	}
	if err != nil {
		return fmt.Errorf("%w: %v", errors.ErrUnsupported, err)
	}
	// A hole in a larger block or cluster only writes zeros. The block that is left then takes more than its bytes.
	var before, after unix.Stat_t
	err = pagecache.Control(file, func(fd int) error {
		return errors.Join(unix.Fstat(fd, &before), unix.Ftruncate(fd, 0), unix.Fstat(fd, &after))
	})
	if taken := (before.Blocks - after.Blocks) * 512; err == nil && taken > Block {
		return fmt.Errorf("%w: the file system gives out room in units of %d bytes", errors.ErrUnsupported, taken)
	}
	return err
}

var errHeld = errors.New("the page cache keeps the pages at the edge of a hole")

// punch makes holes, and changes no page that a socket may hold. It returns those that it has made, and why any other is missing.
//
// No folio may lie across an edge of an extent that was sent. Such a folio would have the bytes on both sides, and the kernel
// cannot evict it while a socket holds it. One that comes later is no danger, because nobody sends the extent any more.
func punch(file *os.File, wanted []extent) (holes []extent, err error) {
	const tries = 5 // the kernel holds a page for a moment after it has written it
	for try := 0; ; try++ {
		var held []extent
		for _, x := range wanted {
			switch err := punchUnlessHeld(file, x); err {
			case nil:
				holes = append(holes, x)
			case errHeld:
				held = append(held, x)
			default:
				return holes, err
			}
		}
		if len(held) == 0 {
			return holes, nil
		}
		if try == tries {
			return holes, errHeld
		}
		if err := evict(file, held, try); err != nil {
			return holes, err
		}
		wanted = held
	}
}

func punchUnlessHeld(file *os.File, x extent) error {
	if x.sent {
		across, err := mayHaveFolioAcross(file, x.from, x.to)
		if err != nil {
			return err
		}
		if across {
			return errHeld
		}
	}
	return pagecache.Control(file, func(fd int) error {
		return os.NewSyscallError("fallocate", unix.Fallocate(fd, unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, x.from, x.to-x.from))
	})
}

// evict asks the kernel to drop the pages of extents. Each further try costs more.
func evict(file *os.File, held []extent, try int) error {
	const largestFolio = 2 << 20 // with pages of 4 KiB; a larger one waits until the kernel evicts it by itself

	if try > 0 { // the pages may be dirty
		if err := pagecache.Control(file, unix.Fdatasync); err != nil {
			return os.NewSyscallError("fdatasync", err)
		}
	}
	for _, x := range held {
		from, to := x.from, x.to
		if try > 1 { // another program may have read the file into large folios
			from, to = max(from-largestFolio, 0), to+largestFolio
		}
		pagecache.Drop(file, from, to-from)
	}
	return nil
}

func mayHaveFolioAcross(file *os.File, edges ...int64) (across bool, err error) {
	for _, edge := range edges {
		if edge > 0 && !across && err == nil {
			across, err = pagecache.Has(file, edge-1, 2)
		}
	}
	return across, err
}
