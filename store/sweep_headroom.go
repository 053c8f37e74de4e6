package store

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/registry"
)

// How much space the store may use. Entries are evicted before the disk counts
// as full, so it only gets full if eviction is too slow. It counts as full
// below max_bytes already, for two reasons: memtables are still to be flushed,
// and a compaction has its tables on disk twice. The slack leaves room for
// both. It also keeps the state from changing with every file.
const (
	slackShare = 0.10 // of max_bytes, but at least slackBytes, and at most slackMost of max_bytes
	slackBytes = 16 << 20
	slackMost  = 0.25

	fullAbove  = 1.0  // slacks below max_bytes: when more is used, no entries are written
	fullUntil  = 1.3  // until no more than this is used
	evictAbove = 1.5  // when more is used, entries are evicted
	evictUntil = 2.0  // until no more than this is used
	freeMargin = 1.10 // times min_free: with more free space, a full disk counts as free again

	ballastName  = "ballast"
	ballastBytes = 64 << 20
	ballastShare = 0.01 // of the file system, if that is less
)

// A headroom watches how much a data directory uses, and how much its file
// system has left. It also keeps a ballast, which is a file that it deletes
// when the disk is full. Pebble then gets that space for its WAL, whose writes
// must not fail, until entries are no longer written and others are evicted.
type headroom struct {
	fs  vfs.FS // without Pebble's checks, because deleting the ballast must not wait for a write
	dir string
	max uint64         // bytes that the directory in use and the files beside it may have
	min registry.Share // the share of the file system that must be free
	log *slog.Logger

	measure  func() fileSystem
	failing  rarely          // limits how often failures are logged
	closing  <-chan struct{} // closed when the store is
	regained chan struct{}   // see [Store.Regained]

	mu           sync.Mutex   // protects the fields below; never held over a call of fs
	used         uint64       // bytes of the directory in use
	entries      uint64       // of those, about how many an eviction could free; only measured while space is short
	sharer       func() int64 // see [Store.ShareWith]; nil: there is none
	beside       uint64       // bytes of its files
	usage        vfs.DiskUsage
	system       fileSystem
	waiting      int       // writes that wait for the end of a shortage
	cause        error     // why the last of them does
	noSpace      bool      // a write has failed for lack of space since the last check
	reason       string    // why no entries may be written; "": they may
	ballast      bool      // the ballast exists
	inodeBallast bool      // so does that of inodes
	shortage     *shortage // nil: none
}

func newHeadroom(o Options) *headroom {
	return &headroom{fs: o.FS, dir: o.Dir, max: uint64(o.MaxBytes), min: o.MinFree, log: o.Logger, measure: fileSystemOf(o.FS, o.Dir), regained: make(chan struct{}, 1)}
}

// diskFull is called when a write has failed for lack of space. It deletes the
// ballasts.
func (h *headroom) diskFull() {
	h.mu.Lock()
	news := h.reason == ""
	hadInodes := h.system.inodes > 0
	h.noSpace, h.ballast, h.inodeBallast = true, false, false
	if h.waiting == 0 { // otherwise the reason says more
		h.reason = "no space left on the disk"
	}
	h.mu.Unlock()
	if hadInodes {
		_ = h.fs.RemoveAll(h.inodeBallastPath()) // what keeps this from being deleted also keeps the other, which is logged
	}
	switch err := h.fs.Remove(h.ballastPath()); {
	case err == nil:
		h.log.Warn("store: the disk is full: the reserve file is deleted, to make room for invalidations", "dir", h.dir)
	case news && isNotExist(err):
		h.log.Warn("store: the disk is full", "dir", h.dir)
	case !isNotExist(err) && h.failing.now():
		h.log.Warn("store: the disk is full, and the reserve file cannot be deleted", "err", err)
	}
}

// check measures the space, decides whether the disk counts as full, and makes
// the ballast again if there is enough space. number is the directory in use,
// or 0 if there is none.
func (h *headroom) check(number uint32) {
	used := uint64(0)
	if number > 0 {
		used = directoryBytes(h.fs, directoryPath(h.dir, number))
	}
	beside := h.besideNow()
	h.noteFileSystem()
	usage, err := h.fs.GetDiskUsage(h.dir)
	if err != nil && !errors.Is(err, vfs.ErrUnsupported) && h.failing.now() {
		h.log.Warn("store: the free space of the disk cannot be measured", "err", err)
	}
	if err != nil {
		usage = vfs.DiskUsage{}
	}
	h.mu.Lock()
	before, failed := h.reason, h.noSpace
	h.used, h.beside, h.usage, h.noSpace = used, beside, usage, false
	h.reason = h.judgeLocked(failed)
	reason, make := h.reason, h.reason == "" && !h.ballast && usage.TotalBytes > 0 && h.missingLocked()+2*h.ballastSizeLocked() <= usage.AvailBytes
	makeInodes := reason == "" && !h.inodeBallast && h.system.fitsInodeBallast()
	h.inodeBallast = h.inodeBallast || makeInodes
	h.mu.Unlock()
	switch {
	case before == "" && reason != "":
		h.log.Warn("store: full, so only invalidations are written, no entries", "full", true, "reason", reason)
	case before != "" && reason == "":
		h.log.Warn("store: there is space again, so entries are written again", "full", false)
	}
	h.endShortage()
	if make {
		h.makeBallast()
	}
	if makeInodes {
		if err := makeInodeBallast(h.fs, h.inodeBallastPath()); err != nil {
			h.log.Warn("store: the reserve of inodes for a full disk cannot be made", "err", err)
		}
	}
}

func (h *headroom) noteFileSystem() {
	system := h.measure()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.system = system
}

// shortageRetry is how often a write that waits for room is tried again.
const shortageRetry = 100 * time.Millisecond

// outlast repeats a write of d as long as it fails for a shortage, and returns its last error. It gives up
// when d dies or the store closes. Meanwhile the store counts as full, and bodies give way if that helps.
func (s *Store) outlast(d *directory, err error, write func() error) error {
	if errors.Is(err, syscall.EDQUOT) { // Pebble does this only for ENOSPC
		s.room.diskFull()
		err = write()
	}
	if !isShortage(err) || !d.keeps.Load() {
		return err
	}
	defer s.room.await(err)()
	select {
	case d.short <- struct{}{}:
	default:
	}
	for isShortage(err) && d.alive() && s.pause(shortageRetry) {
		err = write()
	}
	return err
}

// await notes a write that waits, until end is called.
func (h *headroom) await(cause error) (end func()) {
	h.mu.Lock()
	h.waiting, h.cause = h.waiting+1, cause
	h.reason = h.judgeLocked(true)
	h.mu.Unlock()
	if h.failing.now() {
		h.log.Warn("store: writes wait until there is room, so invalidations are not confirmed", "err", plain{cause})
	}
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.waiting--
	}
}

// awaited returns why writes wait, or nil if none does.
func (h *headroom) awaited() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.waiting == 0 {
		return nil
	}
	return h.cause
}

// judgeLocked returns why the disk counts as full, or "" if it does not.
func (h *headroom) judgeLocked(failed bool) string {
	least := h.leastLocked()
	enough := uint64(float64(least) * freeMargin)
	if h.usage.TotalBytes > 0 && h.min == 0 {
		enough = 2 * h.ballastSizeLocked()
	}
	big := h.used > h.below(fullAbove) || h.reason != "" && h.used > h.below(fullUntil)
	low := h.usage.TotalBytes > 0 && (h.usage.AvailBytes < least || (h.reason != "" || failed) && h.usage.AvailBytes < enough)
	switch {
	case h.waiting > 0:
		return fmt.Sprintf("invalidations wait for room too: %v", h.cause)
	case h.system.lacksInodes(h.reason != ""):
		return fmt.Sprintf("%d of %d inodes are free", h.system.freeInodes, h.system.inodes)
	case big:
		return fmt.Sprintf("%s used of max_bytes %s, and compactions need the rest", registry.Size(h.used), registry.Size(h.max))
	case low && failed:
		return "no space left on the disk"
	case low:
		return fmt.Sprintf("%s free, min_free is %s", registry.Size(h.usage.AvailBytes), registry.Size(least))
	}
	return ""
}

// below returns the entries' part of max_bytes less a number of slacks.
func (h *headroom) below(slacks float64) uint64 {
	part := h.max - min(h.beside, h.max/2)
	return part - uint64(slacks*slackOf(part))
}

func slackOf(limit uint64) float64 {
	return min(max(slackShare*float64(limit), slackBytes), slackMost*float64(limit))
}

// soon returns how long to wait until the next check. The time is shorter if
// that check may find the disk full.
func (h *headroom) soon() time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.used > h.below(evictUntil)/2 {
		return roomSoon
	}
	return roomEvery
}

// leastLocked returns the bytes that must be free.
func (h *headroom) leastLocked() uint64 { return Options{MinFree: h.min}.Reserve(h.usage.TotalBytes) }

// missingLocked returns the free space that an eviction restores.
func (h *headroom) missingLocked() uint64 { return uint64(float64(h.leastLocked()) * freeMargin) }

// spareLocked returns how many bytes the files beside the directory may have, or entries
// take in their place, at a safe distance from eviction for free space. It may be negative.
func (h *headroom) spareLocked() int64 {
	keptFree := uint64(float64(h.missingLocked())*freeMargin) + 2*h.ballastSizeLocked()
	return int64(h.beside+h.usage.AvailBytes) - int64(keptFree)
}

// full returns why no entries may be written, or "" if they may.
func (h *headroom) full() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.reason
}

// bytes returns how much the directory in use took at the last check.
func (h *headroom) bytes() uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.used
}

// excess returns how many bytes of entries should be evicted.
func (h *headroom) excess() uint64 {
	n, _ := h.excessWithout(0)
	return n
}

// excessWithout returns the excess that is left once some bytes are freed. scarce
// says that the file system lacks free space, whatever max_bytes allows.
func (h *headroom) excessWithout(freed uint64) (n uint64, scarce bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	used := h.used - min(h.used, freed)
	if used > h.below(evictAbove) {
		n = used - h.below(evictUntil)
	}
	if lacks := h.deficitLocked(freed); lacks > h.beside { // the files give way first
		return max(n, lacks-h.beside), true
	}
	return n, false
}

// short reports whether the file system has so little free space that an eviction may be due.
func (h *headroom) short() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.usage.AvailBytes < max(h.missingLocked(), h.ballastSizeLocked())
}

// deficitLocked returns how many bytes of entries and files must go for free space, besides those
// that are about to be freed. That is 0 unless it helps: a store that is small beside what
// others write would lose everything, and prevent nothing.
func (h *headroom) deficitLocked(freed uint64) uint64 {
	free, held := h.usage.AvailBytes+freed, h.entries+h.beside
	enough, forInvalidations := h.missingLocked(), h.ballastSizeLocked()/2
	ample := uint64(float64(enough) * freeMargin)
	switch {
	case free < enough && ample-free <= held/2: // a store that fills the disk itself goes on writing
		return ample - free
	case free < enough && h.reason != "" && enough-free <= held:
		return enough - free
	case free < forInvalidations/2 && forInvalidations-free <= held:
		return forInvalidations - free
	}
	return 0
}

func (h *headroom) ballastPath() string { return h.fs.PathJoin(h.dir, ballastName) }

func (h *headroom) inodeBallastPath() string { return h.fs.PathJoin(h.dir, inodeBallastName) }

// ballastSizeLocked returns the bytes of the ballast.
func (h *headroom) ballastSizeLocked() uint64 {
	return min(ballastBytes, uint64(ballastShare*float64(h.usage.TotalBytes)))
}

func (h *headroom) makeBallast() {
	h.mu.Lock()
	size := h.ballastSizeLocked()
	h.mu.Unlock()
	f, err := h.fs.Create(h.ballastPath(), vfs.WriteCategoryUnspecified)
	if err == nil {
		err = errors.Join(h.fill(f, size), f.Close())
	}
	if err != nil {
		if !errors.Is(err, errClosed) {
			h.log.Warn("store: the reserve file for a full disk cannot be written", "err", err)
		}
		if err := h.fs.Remove(h.ballastPath()); err != nil && !isNotExist(err) {
			h.log.Warn("store: the incomplete reserve file cannot be deleted", "err", err)
		}
		return
	}
	h.mu.Lock()
	h.ballast = !h.noSpace
	h.mu.Unlock()
}

// fill makes an empty file take up size bytes on the disk. Writing them may take
// longer than Close waits, so it gives up when the store is closed.
func (h *headroom) fill(f vfs.File, size uint64) error {
	// ZFS, and Pebble on other systems than Linux, report success and reserve nothing.
	if f.Fd() != vfs.InvalidFd && f.Preallocate(0, int64(size)) == nil {
		if info, err := f.Stat(); err == nil && spaceOf(info) >= int64(size) {
			return f.Sync()
		}
	}
	noise, piece := rand.NewChaCha8([32]byte{}), make([]byte, 1<<20) // a file system that compresses would store no zeros
	for size > 0 {
		select {
		case <-h.closing:
			return errClosed
		default:
		}
		_, _ = noise.Read(piece) // it never fails
		n, err := f.Write(piece[:min(size, uint64(len(piece)))])
		if err != nil {
			return err
		}
		size -= uint64(n)
	}
	return f.Sync()
}

// directoryBytes returns the space that the files in a directory take. It leaves out
// files that disappear meanwhile.
func directoryBytes(fs vfs.FS, path string) uint64 {
	names, err := fs.List(path)
	if err != nil {
		return 0
	}
	var n uint64
	for _, name := range names {
		if info, err := fs.Stat(fs.PathJoin(path, name)); err == nil {
			n += uint64(max(spaceOf(info), 0))
		}
	}
	return n
}
