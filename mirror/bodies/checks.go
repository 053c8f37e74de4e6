package bodies

import (
	"io/fs"
	"os"
	"sync"
	"time"
)

// Checking a block costs more than to have the kernel send it. So a block that was right is trusted until
// the times of its file change. A device can do damage without such a change, and these bound the harm.
const (
	// checkedFor is how long any number of readers trust a check.
	checkedFor = time.Minute
	// In a file above [Short], a check counts beyond that until it was used mostUses times, so that
	// checks are a small part of the cost however rarely the file is read.
	mostUses = 64
	// It also ends after scrubbedFor, unless [Store.Scrub] has renewed it.
	scrubbedFor = 7 * 24 * time.Hour
)

// A stamp has the times of a file, in Unix nanoseconds. A program can set the first one back, but not the second.
type stamp struct{ modified, changed int64 }

func stampOf(info fs.FileInfo) stamp { return stamp{info.ModTime().UnixNano(), changeTime(info)} }

// checks are the blocks of a file that were found right. Those of a file above [Short] outlast its descriptor.
type checks struct {
	mu     sync.Mutex // protects the fields below; no other is taken under it
	stamp  stamp      // under which the blocks were right; zero while the file is being written
	blocks []blockCheck
}

// A blockCheck is zero if the block was not checked.
type blockCheck struct {
	at   seconds
	uses uint8
}

// seconds count from 1 at the start of the store. They are small, because a terabyte has a million blocks.
type seconds uint32

func (s *Store) now() seconds { return seconds(time.Since(s.began)/time.Second) + 1 }

func (s seconds) since(then seconds) time.Duration {
	return (time.Duration(s) - time.Duration(then)) * time.Second
}

// use reports whether an earlier check of a block still counts for a file with this stamp.
func (c *checks) use(block int64, is stamp, now seconds, large bool) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if is != c.stamp {
		c.stamp, c.blocks = is, nil
	}
	if block >= int64(len(c.blocks)) || c.blocks[block].at == 0 {
		return false
	}
	b := &c.blocks[block]
	age, usedUp := now.since(b.at), b.uses == mostUses
	if !usedUp {
		b.uses++
	}
	return age < checkedFor || large && !usedUp && age < scrubbedFor
}

// note records that a block was right. The stamp must be from before the block was read.
func (c *checks) note(block int64, was stamp, now seconds) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if was != c.stamp {
		return
	}
	if lacking := int(block) + 1 - len(c.blocks); lacking > 0 {
		c.blocks = append(c.blocks, make([]blockCheck, lacking)...)
	}
	c.blocks[block] = blockCheck{at: now}
}

// restamp keeps the checks through a change of the times that has left the bytes alone.
func (c *checks) restamp(before, after stamp) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stamp == before {
		c.stamp = after
	}
}

// next returns the first block that was checked, from this one on. It may be called on nil.
func (c *checks) next(from int64) (block int64, ok bool) {
	if c == nil {
		return 0, false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for block = from; block < int64(len(c.blocks)); block++ {
		if c.blocks[block].at != 0 {
			return block, true
		}
	}
	return 0, false
}

// check compares a block of the file with its checksum. The block that is being written has none yet.
// A file that somebody has deleted fails only the first check of a reader. With anew, no earlier check counts.
func (b *body) check(block int64, first, anew bool) error {
	b.mu.Lock()
	file, ended := b.file, b.end != nil // before Stat, or a file that becomes whole meanwhile would look cut
	b.mu.Unlock()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	deleted := first && ended && isUnlinked(file, info)
	b.mu.Lock()
	sums, filed := b.sums, b.filed
	cut := ended && info.Size() < b.item.Offset()+b.onDisk
	deleted = deleted && !b.forgotten
	b.mu.Unlock()
	switch {
	case deleted:
		return os.ErrNotExist
	case cut:
		return errDamaged
	case block >= int64(len(sums)):
		return nil
	}
	var is stamp
	if ended {
		is = stampOf(info)
	}
	now := b.store.now()
	if b.checked.use(block, is, now, ended && filed > Short) && !anew {
		return nil
	}
	base := b.item.Offset()
	if err := checkBlock(file, base+block*blockSize, base+min((block+1)*blockSize, filed), sums[block]); err != nil {
		return err
	}
	b.checked.note(block, is, now)
	return nil
}

// setTimes dates a whole file, and keeps its checks unless somebody else has changed it too. After
// an error, the file is at worst checked again, or evicted a little early.
func (b *body) setTimes(to time.Time) {
	if !b.item.IsZero() {
		_ = b.store.segments.SetUsed(parseID(b.id), b.item, to)
		return
	}
	to = to.Truncate(time.Microsecond) // not all file systems keep nanoseconds
	before, err := b.file.Stat()
	if err != nil || os.Chtimes(b.store.path(b.id), to, to) != nil {
		return
	}
	if after, err := b.file.Stat(); err == nil && after.ModTime().Equal(to) {
		b.checked.restamp(stampOf(before), stampOf(after))
	}
}
