package store

import (
	"errors"
	"io"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Pebble must write to open a database. If a shortage holds that up, the store opens the same files once more, only
// for reading, and takes the directory into use. To its callers that is a disk that stalls: reads work, and changes
// wait in the queue. When there is room, the first opening ends, and its database takes the place of the second.

// An unfinished is the error of an opening that waits for room, and goes on.
type unfinished struct{ await func() (*pebble.DB, error) }

func (unfinished) Error() string { return "the directory does not open until there is room" }

// A holdingFS lets a reader use the files of a database that another goroutine is opening.
type holdingFS struct {
	vfs.FS
	names sync.RWMutex // held for reading while a name is made, changed or deleted

	mu    sync.Mutex // protects the fields below
	holds bool       // tables are not deleted
	held  []string   // the tables that should have been
}

func (fs *holdingFS) Unwrap() vfs.FS { return fs.FS }

func (fs *holdingFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	fs.names.RLock()
	defer fs.names.RUnlock()
	return fs.FS.Create(name, c)
}

func (fs *holdingFS) ReuseForWrite(oldname, newname string, c vfs.DiskWriteCategory) (vfs.File, error) {
	fs.names.RLock()
	defer fs.names.RUnlock()
	return fs.FS.ReuseForWrite(oldname, newname, c)
}

func (fs *holdingFS) Rename(oldname, newname string) error {
	fs.names.RLock()
	defer fs.names.RUnlock()
	return fs.FS.Rename(oldname, newname)
}

func (fs *holdingFS) Remove(name string) error {
	fs.names.RLock()
	defer fs.names.RUnlock()
	fs.mu.Lock()
	held := fs.holds && isTable(name)
	if held {
		fs.held = append(fs.held, name)
	}
	fs.mu.Unlock()
	if held {
		return nil
	}
	return fs.FS.Remove(name)
}

// openReadOnly opens the database as a crash would leave it now. Its tables stay until release.
func (fs *holdingFS) openReadOnly(path string, cache *pebble.Cache) (*pebble.DB, error) {
	fs.names.Lock()
	defer fs.names.Unlock()
	fs.mu.Lock()
	fs.holds = true
	fs.mu.Unlock()
	opts := readOnlyOptions(unlockedFS{fs.FS})
	opts.Cache = cache
	return pebble.Open(path, opts)
}

func (fs *holdingFS) release() (err error) {
	fs.mu.Lock()
	held := fs.held
	fs.holds, fs.held = false, nil
	fs.mu.Unlock()
	for _, name := range held {
		err = errors.Join(err, fs.FS.Remove(name))
	}
	return err
}

// An unlockedFS takes no lock on a database, because the other opening has that.
type unlockedFS struct{ vfs.FS }

func (unlockedFS) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }

// openReadOnly gives d a database for reading while its opening is unfinished.
func (s *Store) openReadOnly(d *directory, opening unfinished) error {
	s.log.Warn("store: the directory can only be read until there is room", "directory", d.path)
	var db *pebble.DB
	err := d.within(s.opts.patience, func() (err error) { db, err = d.files.openReadOnly(d.path, s.cache); return err })
	if err != nil {
		s.failDirectory(d, err) // which ends the opening
		return err
	}
	d.db, d.unfinished = db, opening.await
	d.since.Store(int64(s.elapsed()))
	return nil
}

// finishOpening waits until d can be written. It runs on the committer's goroutine.
func (s *Store) finishOpening(d *directory) error {
	defer d.since.Store(0)
	db, err := d.unfinished()
	if err != nil {
		return err
	}
	readOnly := d.db
	s.reads.whileNone(func() { d.db = db })
	if err := errors.Join(closePebble(readOnly), d.files.release()); err != nil {
		s.log.Warn("store: old tables stay until the next start", "directory", d.path, "err", err)
	}
	close(d.writable)
	return nil
}
