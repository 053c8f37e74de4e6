package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/edgecache/edgecache/registry"
)

// hooks are told what happens to one directory. Pebble's goroutines call them,
// some with locks held, so they must not block and must not call into the DB.
// Any hook may be called often, and by several goroutines at once.
type hooks struct {
	died    func(error)                        // the directory is lost for this process
	slow    func(d time.Duration, what string) // a write has lasted d so far
	corrupt func(error)                        // the DB returned other data than was written
	full    func()                             // the disk is full; the failed write waits for this, and is tried once more

	outlast func(err error, write func() error) error // see [Store.outlast]; unlike the others it blocks; nil: no write waits
	short   <-chan struct{}                           // gets a value when outlast waits; may be nil

	counters *engineCounters // nil: not counted
	cache    *pebble.Cache   // of blocks, shared by all directories of a Store; nil: Pebble makes one
}

// engineCounters count what Pebble has reported since the Store was opened.
type engineCounters struct {
	stalls     atomic.Uint64 // times that commits had to wait for flushes or compactions
	background atomic.Uint64 // flushes and compactions that failed
	slow       atomic.Uint64 // reports of a write that lasts longer than Options.Stall
}

const (
	memTableSize = 8 << 20 // a restart has to replay this much of the WAL, and often twice as much
	memTables    = 4       // when all are full, commits wait for a flush; that takes seconds of writing at full rate
	// Large enough for the indexes and filters of a million names. Hot entries
	// are in package cache. The memtables take their memory out of this size.
	cacheSize      = 16<<20 + memTables*memTableSize
	smallMemTables = 8   // replaces memTables in a small directory
	openFiles      = 512 // for tables; far below the usual limit of 1024 files

	probeName  = "probe"
	probeBytes = 256 << 10 // much more than a fresh directory takes
)

var errNotBegun = errors.New("it has files, but no valid MANIFEST")

// memTableFor returns the size of a memtable in a directory of at most this size.
func memTableFor(most registry.Size) uint64 { return min(max(uint64(most)/128, 256<<10), memTableSize) }

// engineOptions returns Pebble's options for a directory. The parameter most is
// the size that the directory may reach.
func engineOptions(fs vfs.FS, m *pebble.Merger, most registry.Size) *pebble.Options {
	// Some data is on disk twice for a while: up to ten WALs, in use or kept
	// for reuse, and the tables of a compaction. In a small directory all of
	// that must be small, too.
	within := func(share, least, usual uint64) uint64 { return min(max(uint64(most)/share, least), usual) }
	o := &pebble.Options{
		FS:                          fs,
		Merger:                      m,
		FormatMajorVersion:          pebble.FormatValueSeparation, // distinguishes a torn WAL from a corrupt one
		CacheSize:                   cacheSize,
		MemTableSize:                memTableFor(most),
		LBaseMaxBytes:               int64(within(64, 512<<10, 64<<20)),
		MemTableStopWritesThreshold: memTables,
		MaxOpenFiles:                openFiles,
		L0CompactionThreshold:       8,               // tables with filters in memory; half the rewriting of a threshold of 2
		L0StopWritesThreshold:       1000,            // the committer never waits for compactions; max_bytes bounds their lag
		BytesPerSync:                512 << 10,       // writes tables steadily, since a burst would delay the fsync of a WAL
		WALBytesPerSync:             512 << 10,       // the same for entries in the WAL, which nobody syncs
		MaxManifestFileSize:         4 << 20,         // a small part of the least max_bytes, 16 MiB
		FlushDelayDeleteRange:       5 * time.Second, // then the space of evicted entries is freed, even if nobody writes
		CompactionConcurrencyRange:  func() (int, int) { return 1, 2 },
	}
	o.TargetFileSizes[0] = int64(within(1024, 32<<10, 2<<20))
	if o.MemTableSize < memTableSize/2 {
		o.MemTableStopWritesThreshold = smallMemTables
		o.L0CompactionThreshold = 2 // frees the space of evicted entries at once
	}
	for i := range o.Levels {
		// Most names have no mark and no confirmation. The filters let only 1 %
		// of these lookups read a table.
		o.Levels[i].FilterPolicy = bloom.FilterPolicy(10)
		// A block holds some entries. It is small because in a corrupt block,
		// Pebble searches for a single wrong bit, which takes quadratic time.
		o.Levels[i].BlockSize = 8 << 10
	}
	// This is Snappy or MinLZ. They halve documents at hundreds of MB/s.
	o.ApplyCompressionSettings(func() pebble.DBCompressionSettings { return pebble.DBCompressionFastest })
	return o
}

// openPebble opens the directory at path, or makes one if nothing is there. It
// returns if the disk hangs, and a directory that opens later is
// closed again. After an error that is no [unfinished], or once hooks.died was
// called, this process must not use the directory any more.
func openPebble(fs vfs.FS, path string, m *pebble.Merger, o Options, h hooks) (*pebble.DB, error) {
	dead := make(chan error, 1)
	died := h.died
	h.died = func(err error) {
		select {
		case dead <- err:
		default:
		}
		died(err)
	}
	type opened struct {
		db  *pebble.DB
		err error
	}
	done := make(chan opened)
	given := make(chan struct{})
	go func() {
		db, err := openGuarded(o.patience.watch(fs), path, m, o, h)
		select {
		case done <- opened{db, err}:
		case <-given:
			if db != nil {
				o.Logger.Warn("store: a directory took too long to open and is closed again", "directory", path)
				closePebble(db)
			}
		}
	}()
	var await func(hangs, short <-chan struct{}) (*pebble.DB, error)
	await = func(hangs, short <-chan struct{}) (*pebble.DB, error) {
		select {
		case r := <-done:
			if r.err != nil {
				return nil, plain{r.err}
			}
			return r.db, nil
		case err := <-dead:
			close(given)
			return nil, err
		case <-hangs:
			close(given)
			died(errOpenTooLong)
			return nil, errOpenTooLong
		case <-short:
			return nil, unfinished{func() (*pebble.DB, error) { return await(nil, nil) }}
		}
	}
	hangs, stop := o.patience.limit()
	defer stop()
	return await(hangs, h.short)
}

// openGuarded opens a directory on the caller's goroutine. If the disk hangs,
// it hangs too, and it may never return.
func openGuarded(fs vfs.FS, path string, m *pebble.Merger, o Options, h hooks) (db *pebble.DB, err error) {
	// Pebble reports some corruptions with a panic.
	defer func() {
		if r := recover(); r != nil {
			db, err = nil, fmt.Errorf("%v\n%s", r, debug.Stack())
		}
	}()
	log := engineLogger{log: o.Logger.With("directory", path), died: h.died}
	full := h.full
	if full == nil {
		full = func() {}
	}
	unchecked := vfs.OnDiskFull(fs, full)
	checked, monitor := vfs.WithDiskHealthChecks(unchecked, o.Stall, nil, func(i vfs.DiskSlowInfo) {
		if h.counters != nil {
			h.counters.slow.Add(1)
		}
		h.slow(i.Duration, i.OpType.String()+" of "+fs.PathBase(i.Path))
	})
	guard := &guardFS{FS: unchecked, checked: checked, monitor: monitor, died: h.died, outlast: h.outlast}
	defer func() {
		if err != nil {
			monitor.Close()
		}
	}()
	begun, err := hasFiles(fs, path)
	if err == nil && begun {
		err = intact(fs, path)
	} else if err == nil {
		err = probe(fs, fs.PathDir(path))
	}
	if err != nil {
		return nil, err
	}
	opts := engineOptions(guard, m, o.MaxBytes)
	opts.Cache = h.cache
	opts.Logger = log
	opts.EventListener = listener(log, h, guard)
	defer limitFailuresOfOpen(opts.EventListener, h.died)()
	// If the MANIFEST is lost, Pebble would take the directory for a new one,
	// and delete its tables as leftovers.
	opts.ErrorIfNotExists = begun
	db, err = pebble.Open(path, opts)
	if errors.Is(err, pebble.ErrDBDoesNotExist) {
		err = errNotBegun
	}
	if err == nil {
		guard.armed.Store(true)
		guard.open.Store(true)
	}
	return db, err
}

// mostFailuresOfOpen leaves time for a full disk to get room, see hooks.full.
const mostFailuresOfOpen = 10

// limitFailuresOfOpen gives a directory up if its flushes keep failing before opened is called.
// Pebble does not open until it has flushed the WAL, and tries that for ever.
func limitFailuresOfOpen(l *pebble.EventListener, died func(error)) (opened func()) {
	var failures atomic.Int32
	var open atomic.Bool
	report := l.BackgroundError
	l.BackgroundError = func(err error) {
		if !open.Load() && failures.Add(1) == mostFailuresOfOpen {
			failAndBlock(died, fmt.Errorf("its WAL cannot be flushed: %w", plain{err}))
		}
		report(err)
	}
	return func() { open.Store(true) }
}

// hasFiles reports whether a directory holds anything but a lock.
func hasFiles(fs vfs.FS, path string) (bool, error) {
	names, err := fs.List(path)
	if err != nil {
		if isNotExist(err) {
			return false, nil
		}
		return false, err
	}
	for _, name := range names {
		if name != lockName {
			return true, nil
		}
	}
	return false, nil
}

// probe finds out whether files can be written where a directory is to be made.
// If not, probe simply fails. Pebble would block in the middle of making the
// directory and keep its files open, at each try.
func probe(fs vfs.FS, dir string) error {
	path := fs.PathJoin(dir, probeName)
	err := writeFile(fs, path, string(make([]byte, probeBytes)))
	if removeErr := fs.Remove(path); err == nil {
		err = removeErr
	}
	return err
}

// closePebble waits for the users of a DB and closes it. If the disk does not
// answer, closePebble returns after closeLimit and abandons the DB.
func closePebble(db *pebble.DB, users ...*sync.WaitGroup) error {
	done := make(chan error, 1)
	go func() {
		var err error
		defer func() { done <- err }()
		defer recovered(&err)
		for _, u := range users {
			u.Wait()
		}
		err = db.Close()
	}()
	limit := time.NewTimer(closeLimit)
	defer limit.Stop()
	select {
	case err := <-done:
		return err
	case <-limit.C:
		return fmt.Errorf("not closed after %s: the disk does not answer", closeLimit)
	}
}

func listener(log engineLogger, h hooks, guard *guardFS) *pebble.EventListener {
	count := func(n *atomic.Uint64) { n.Add(1) }
	var failing, waiting rarely
	if h.counters == nil {
		h.counters = new(engineCounters)
	}
	l := &pebble.EventListener{
		BackgroundError: func(err error) {
			count(&h.counters.background)
			if !failing.now() {
				return
			}
			log.log.Warn("store: a flush or compaction failed, it is tried again", "err", plain{err})
		},
		DataCorruption: func(i pebble.DataCorruptionInfo) {
			h.corrupt(fmt.Errorf("%s: %w", i.Path, plain{i.Details}))
		},
		// After a flush, a compaction may run. If opening failed now, Pebble
		// would free memory that the compaction uses, and the process would
		// panic. So from here on, the guard blocks failed writes instead of
		// returning their errors.
		FlushEnd: func(pebble.FlushInfo) { guard.armed.Store(true) },
		DiskSlow: func(i pebble.DiskSlowInfo) { h.slow(i.Duration, i.OpType.String()) },
		LowDiskSpace: func(i pebble.LowDiskSpaceInfo) {
			// Pebble's thresholds are percentages, which a large disk passes with much room left. min_free decides when to warn.
			log.log.Debug("store: low disk space", "free", i.AvailBytes, "percent", i.PercentThreshold)
		},
		WriteStallBegin: func(i pebble.WriteStallBeginInfo) {
			count(&h.counters.stalls)
			if waiting.now() {
				log.log.Warn("store: writes wait for flushes or compactions", "reason", i.Reason)
			}
		},
		PossibleAPIMisuse: func(i pebble.PossibleAPIMisuseInfo) {
			log.log.Error("store: misuse of the engine", "kind", i.Kind.String(), "info", i.ExtraInfo)
		},
	}
	guard.tables.follow(l)
	return l
}

// A rarely limits how often something is logged: now returns true at most once
// in rarelyEvery.
type rarely struct {
	mu   sync.Mutex
	next time.Time
}

const rarelyEvery = 10 * time.Second

func (r *rarely) now() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Now().Before(r.next) {
		return false
	}
	r.next = time.Now().Add(rarelyEvery)
	return true
}

// plain hides the stack that an error of Pebble's prints in logs.
type plain struct{ error }

func (p plain) Unwrap() error { return p.error }

// An engineLogger passes Pebble's messages to the log.
type engineLogger struct {
	log  *slog.Logger
	died func(error)
}

func (l engineLogger) Infof(format string, args ...any) {
	if l.log.Enabled(context.Background(), slog.LevelDebug) {
		l.log.Debug("store: " + fmt.Sprintf(format, args...))
	}
}

func (l engineLogger) Errorf(format string, args ...any) {
	l.log.Warn("store: " + fmt.Sprintf(format, args...))
}

// Fatalf gives up the directory, and never returns. Pebble relies on that, and
// its own Fatalf would end the process. So the calling goroutine waits for
// ever, and keeps the locks that it holds.
func (l engineLogger) Fatalf(format string, args ...any) {
	failAndBlock(l.died, fmt.Errorf(format, args...))
}

// failAndBlock reports that a directory has died, and never returns.
func failAndBlock(died func(error), err error) {
	died(blocked{err})
	select {}
}

// blocked is the reason of a death that leaves a goroutine of Pebble's waiting
// for ever. The DB must not be closed then, because that would wait for the
// goroutine.
type blocked struct{ error }

func (b blocked) Unwrap() error { return b.error }
