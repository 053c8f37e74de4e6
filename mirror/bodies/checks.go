package bodies

import (
	"hash/crc32"
	"io"
	"os"
	"time"
)

// A device can damage a file without a sign, so bytes that come from it are checked before anybody gets them.
//
// Bytes that the node copies are compared with a checksum in the very buffer that it hands on, see [body.readStripes].
//
// Bytes that the kernel sends never pass through the node, and to check them costs more than to send them. So a block
// is checked in the page cache, and the kernel may send it for as long as it stays there, see [body.check].

const (
	// checkedFor is how long the check of a cached block counts. The kernel tells whether it has a page, but not since when.
	// So the node may not notice that a page was evicted, if another reader has brought it back.
	checkedFor = 5 * time.Second

	// A stripe is the least part of a block that a copy can be checked in.
	stripeSize = 32 << 10
)

// A stamp has the times of a file, in Unix nanoseconds. The node's own reads change none of them.
type stamp struct{ modified, changed, accessed int64 }

// stripeSums has the checksum of a block from its beginning to that of each stripe. The file does not have them.
type stripeSums [blockSize / stripeSize]uint32

// checks are what is known of the blocks of an open file. The body's mutex protects them.
type checks struct {
	stripes map[int64]*stripeSums // of the blocks that were written, or once found right

	stamp stamp           // zero while the file is being written
	until []time.Duration // how long the cached pages of each block count as right, see [Store.now]
	voids int             // counts the calls of voidFrom
}

// now returns the age of the store.
func (s *Store) now() time.Duration { return time.Since(s.began) }

func (c *checks) counts(block int64, now time.Duration) bool {
	return block < int64(len(c.until)) && now < c.until[block]
}

// trust notes that the cached pages of a block were right.
func (c *checks) trust(block int64, now time.Duration) {
	if lacking := int(block) + 1 - len(c.until); lacking > 0 {
		c.until = append(c.until, make([]time.Duration, lacking)...)
	}
	c.until[block] = now + checkedFor
}

// voidFrom ends the trust in a block. That in the following ones ends too, because the kernel reads ahead.
func (c *checks) voidFrom(block int64) {
	c.until = c.until[:min(block, int64(len(c.until)))]
	c.voids++
}

func (c *checks) setStripes(block int64, sums *stripeSums) {
	if c.stripes == nil {
		c.stripes = map[int64]*stripeSums{}
	}
	c.stripes[block] = sums
}

// An extent is a part of a body within one block, with that block's checksum up to its end.
type extent struct {
	from, to int64
	sum      uint32
}

// blockLocked returns as much of a block as the file has so far.
func (b *body) blockLocked(block int64) extent {
	return extent{from: block * blockSize, to: min((block+1)*blockSize, b.filed), sum: b.sums[block]}
}

// inspect returns the stamp of the file, or an error if it was cut. A file that somebody has deleted fails only with mustExist.
func (b *body) inspect(mustExist bool) (stamp, error) {
	b.mu.Lock()
	file, ended := b.file, b.end != nil // before Stat, or a file that becomes whole meanwhile would look cut
	b.mu.Unlock()
	info, err := file.Stat()
	if err != nil || !ended {
		return stamp{}, err
	}
	deleted := mustExist && isUnlinked(file, info)
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case deleted && !b.forgotten:
		return stamp{}, os.ErrNotExist
	case info.Size() < b.item.Offset()+b.onDisk:
		return stamp{}, errDamaged
	}
	return stampOf(info), nil
}

// check compares a block with its checksum, unless it has stayed in the page cache since that was last done.
// sendable says that the kernel may send the block now. It never may where it does not tell what it has cached.
func (b *body) check(block int64, mustExist bool) (sendable bool, err error) {
	is, err := b.inspect(mustExist)
	if err != nil {
		return false, err
	}
	b.mu.Lock()
	if b.freed {
		b.mu.Unlock()
		return false, os.ErrClosed
	}
	x := b.blockLocked(block)
	b.mu.Unlock()

	// The page cache is asked first. Whoever fills it has voided the checks before.
	evicted := false
	if b.local {
		cached, err := b.pages.Has(b.file, b.item.Offset()+x.from, x.to-x.from)
		sendable = err == nil
		evicted = sendable && !cached
	}

	now := b.store.now()
	b.mu.Lock()
	c := &b.checks
	if is != c.stamp {
		c.stamp = is
		c.voidFrom(0)
	}
	if evicted {
		c.voidFrom(block)
	}
	counts, voids := c.counts(block, now), c.voids
	b.mu.Unlock()
	if counts {
		return sendable, nil
	}

	stripes, err := b.readBlock(x)
	if err != nil {
		return false, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if c.stripes[block] == nil {
		c.setStripes(block, stripes)
	}
	if c.voids == voids {
		c.trust(block, now)
	}
	return sendable, nil
}

// readBlock returns the checksums of a block's stripes, if the block is right.
func (b *body) readBlock(x extent) (*stripeSums, error) {
	piece := pieces.Get().(*[pieceSize]byte)
	defer pieces.Put(piece)
	stripes := new(stripeSums)
	var sum uint32
	for at := x.from; at < x.to; at += pieceSize {
		p := piece[:min(pieceSize, x.to-at)]
		if err := b.readAt(p, at); err != nil {
			return nil, err
		}
		for i := 0; i < len(p); i += stripeSize {
			stripes[(at-x.from+int64(i))/stripeSize] = sum
			sum = crc32.Update(sum, castagnoli, p[i:min(i+stripeSize, len(p))])
		}
	}
	if sum != x.sum {
		return nil, errDamaged
	}
	return stripes, nil
}

// readStripes fills p with as many whole stripes of one block as fit, and checks them there. The last stripe of a file may be
// shorter. It returns no bytes if none fits. from is the beginning of a stripe, in a block that has passed [body.check].
func (b *body) readStripes(p []byte, from int64) ([]byte, error) {
	b.mu.Lock()
	if b.freed {
		b.mu.Unlock()
		return nil, os.ErrClosed
	}
	x, stripes := b.blockLocked(from/blockSize), b.checks.stripes[from/blockSize]
	sumBefore := stripes[(from-x.from)/stripeSize]
	if end := from + int64(len(p)); end < x.to {
		x.to = end - end%stripeSize
		x.sum = stripes[(x.to-x.from)/stripeSize]
	}
	b.mu.Unlock()
	p = p[:x.to-from]
	if err := b.readAt(p, from); err != nil {
		return nil, err
	}
	if crc32.Update(sumBefore, castagnoli, p) != x.sum {
		return nil, errDamaged
	}
	return p, nil
}

// readAt fills p with unchecked bytes of the body's file.
func (b *body) readAt(p []byte, from int64) error {
	_, err := b.file.ReadAt(p, b.item.Offset()+from)
	if err == io.EOF {
		return errDamaged
	}
	return err
}

// noteWrittenLocked adds bytes to those of the file. They lie within one stripe, and the page cache has them from memory.
func (b *body) noteWrittenLocked(x extent) {
	block := x.from / blockSize
	if x.from%blockSize == 0 {
		b.sums = append(b.sums, 0)
		b.checks.setStripes(block, new(stripeSums))
		b.checks.trust(block, b.store.now())
	}
	if x.from%stripeSize == 0 {
		b.checks.stripes[block][x.from%blockSize/stripeSize] = b.sums[block]
	}
	b.sums[block] = x.sum
	b.filed = x.to
}
