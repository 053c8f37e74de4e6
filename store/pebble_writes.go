package store

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// A guardFS keeps failed writes from Pebble. Pebble answers a failed write to
// the WAL with a panic. Sometimes it also unlocks a mutex twice, and no recover
// can stop that. A failed write to the MANIFEST ends it with its main lock
// held. So guardFS blocks the goroutine whose write failed here, where it holds
// few locks, and reports that the directory is dead.
//
// A write that fails for a shortage has not harmed the file, so it waits until it
// succeeds. An fsync cannot: the system may have dropped what it could not write.
//
// Writes of tables may fail. Pebble tries them again at once and for ever, so
// guardFS returns each such error only after a pause.
type guardFS struct {
	vfs.FS              // without health checks
	checked vfs.FS      // the same file system with health checks
	monitor io.Closer   // of the health checks
	died    func(error) // see hooks
	armed   atomic.Bool // false while a directory opens: errors are returned, and opening fails
	open    atomic.Bool // Pebble has opened the directory
	tables  tablePacer
	outlast func(err error, write func() error) error // see hooks

	mu     sync.RWMutex // held for reading during calls of checked, but not during calls of its files
	closed bool         // the directory's lock was released; a health check that begins now would never end
}

const tableErrorPause = 200 * time.Millisecond

func isTable(name string) bool {
	return strings.HasSuffix(name, ".sst") || strings.HasSuffix(name, ".blob")
}

// patiently calls an operation that may be repeated, and then failed. A compaction does not wait, because
// its failure frees its tables. But a directory does not open without those of its WAL.
func (g *guardFS) patiently(op, name string, do func() error) error {
	err := do()
	if mayWait := g.outlast != nil && !(isTable(name) && g.open.Load()); err != nil && mayWait {
		err = g.outlast(err, do)
	}
	return g.failed(op, name, err)
}

// failed handles the result of an operation that Pebble relies on.
func (g *guardFS) failed(op, name string, err error) error {
	if err == nil {
		return nil
	}
	base := g.PathBase(name)
	switch {
	case isTable(base):
		time.Sleep(tableErrorPause)
	case g.armed.Load():
		failAndBlock(g.died, fmt.Errorf("%s of %s: %w", op, base, err))
	}
	return err
}

func (g *guardFS) Unwrap() vfs.FS { return g.FS }

// timed calls op with the file system that has health checks, or with the plain
// one once the checks have ended.
func (g *guardFS) timed(op func(fs vfs.FS) error) error {
	g.mu.RLock()
	defer g.mu.RUnlock()
	if g.closed {
		return op(g.FS)
	}
	return op(g.checked)
}

// Lock returns a lock that also ends the health checks when it is released.
// Pebble releases it at the end of a directory's life, when only cleaning up is
// left.
func (g *guardFS) Lock(name string) (io.Closer, error) {
	l, err := g.FS.Lock(name)
	if err != nil {
		return nil, err
	}
	return &guardLock{l, g}, nil
}

type guardLock struct {
	io.Closer
	g *guardFS
}

func (l *guardLock) Close() error {
	l.g.mu.Lock()
	l.g.closed = true
	l.g.mu.Unlock()
	return errors.Join(l.Closer.Close(), l.g.monitor.Close())
}

// Create makes sure that a MANIFEST is durable before there is a marker that
// puts it into force. Pebble syncs the names of both at the same time, so a
// crash could leave only the marker.
func (g *guardFS) Create(name string, c vfs.DiskWriteCategory) (f vfs.File, err error) {
	if strings.HasPrefix(g.PathBase(name), "marker.manifest.") {
		if err := syncDir(g.FS, g.PathDir(name)); err != nil {
			return nil, g.failed("fsync", name, err)
		}
	}
	err = g.patiently("create", name, func() error {
		return g.timed(func(fs vfs.FS) error { f, err = fs.Create(name, c); return err })
	})
	return g.file(f, name, err)
}

func (g *guardFS) ReuseForWrite(oldname, newname string, c vfs.DiskWriteCategory) (f vfs.File, err error) {
	err = g.patiently("reuse", newname, func() error {
		if err != nil {
			if _, gone := g.FS.Stat(oldname); isNotExist(gone) { // the last try has renamed the file, and could not open it
				oldname = newname
			}
		}
		return g.timed(func(fs vfs.FS) error { f, err = fs.ReuseForWrite(oldname, newname, c); return err })
	})
	return g.file(f, newname, err)
}

func (g *guardFS) Remove(name string) error {
	return g.timed(func(fs vfs.FS) error { return fs.Remove(name) })
}

func (g *guardFS) OpenDir(name string) (f vfs.File, err error) {
	err = g.patiently("open", name, func() error { f, err = g.FS.OpenDir(name); return err })
	return g.file(f, name, err)
}

func (g *guardFS) List(name string) (names []string, err error) {
	err = g.patiently("list", name, func() error { names, err = g.FS.List(name); return err })
	return names, err
}

func (g *guardFS) Rename(oldname, newname string) error {
	return g.patiently("rename", newname, func() error {
		return g.timed(func(fs vfs.FS) error { return fs.Rename(oldname, newname) })
	})
}

func (g *guardFS) file(f vfs.File, name string, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	if isTable(name) {
		f = g.tables.pace(f)
	}
	return &guardFile{File: f, name: name, g: g}, nil
}

type guardFile struct {
	vfs.File
	name string
	g    *guardFS
}

func (f *guardFile) Write(p []byte) (n int, err error) {
	err = f.g.patiently("write", f.name, func() error {
		more, err := f.File.Write(p[n:])
		n += more
		return err
	})
	return n, err
}

func (f *guardFile) WriteAt(p []byte, off int64) (n int, err error) {
	err = f.g.patiently("write", f.name, func() error { n, err = f.File.WriteAt(p, off); return err })
	return n, err
}

func (f *guardFile) Sync() error { return f.g.failed("fsync", f.name, f.File.Sync()) }

func (f *guardFile) SyncData() error { return f.g.failed("fsync", f.name, f.File.SyncData()) }

func (f *guardFile) SyncTo(length int64) (bool, error) {
	full, err := f.File.SyncTo(length)
	return full, f.g.failed("fsync", f.name, err)
}

func (f *guardFile) Close() error { return f.g.failed("close", f.name, f.File.Close()) }
