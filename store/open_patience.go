package store

import (
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// openLimit is how long the disk may finish nothing while a directory is opened.
// Then it counts as hanging. A disk that is only slow gets all the time it needs.
const openLimit = 20 * time.Second

var errOpenTooLong = fmt.Errorf("not open: the disk has not answered for %s", openLimit)

// A patience decides when the store stops waiting for a directory.
type patience struct {
	log     *slog.Logger
	steps   atomic.Uint64 // rises when the disk finishes something
	endless atomic.Bool   // even a disk that hangs is waited for
}

// limit returns a channel that is closed when the disk hangs. The caller must
// call stop.
func (p *patience) limit() (hangs <-chan struct{}, stop func()) {
	over, done := make(chan struct{}), make(chan struct{})
	go func() {
		// Ticks are counted, since a process that stood still has not waited.
		tick := time.NewTicker(time.Second)
		defer tick.Stop()
		var waited, silent time.Duration
		for seen := p.steps.Load(); silent < openLimit || p.endless.Load(); {
			select {
			case <-done:
				return
			case <-tick.C:
			}
			waited, silent = waited+time.Second, silent+time.Second
			if steps := p.steps.Load(); steps != seen {
				seen, silent = steps, 0
			}
			if waited%openLimit == 0 {
				p.log.Warn("store: the disk is slow, and the directory is not open yet", "waited", waited, "silent", silent)
			}
		}
		close(over)
	}()
	return over, func() { close(done) }
}

// watch returns a file system whose work counts as steps.
func (p *patience) watch(fs vfs.FS) vfs.FS { return steppingFS{fs, &p.steps} }

type steppingFS struct {
	vfs.FS
	steps *atomic.Uint64
}

func (fs steppingFS) Unwrap() vfs.FS { return fs.FS }

func (fs steppingFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	return fs.opened(fs.FS.Open(name, opts...))
}

func (fs steppingFS) OpenDir(name string) (vfs.File, error) { return fs.opened(fs.FS.OpenDir(name)) }

func (fs steppingFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return fs.opened(fs.FS.Create(name, category))
}

func (fs steppingFS) List(dir string) ([]string, error) {
	defer fs.steps.Add(1)
	return fs.FS.List(dir)
}

func (fs steppingFS) Stat(name string) (vfs.FileInfo, error) {
	defer fs.steps.Add(1)
	return fs.FS.Stat(name)
}

func (fs steppingFS) Remove(name string) error {
	defer fs.steps.Add(1)
	return fs.FS.Remove(name)
}

func (fs steppingFS) opened(f vfs.File, err error) (vfs.File, error) {
	if fs.steps.Add(1); err != nil {
		return nil, err
	}
	return steppingFile{f, fs.steps}, nil
}

type steppingFile struct {
	vfs.File
	steps *atomic.Uint64
}

func (f steppingFile) Read(p []byte) (int, error) {
	defer f.steps.Add(1)
	return f.File.Read(p)
}

func (f steppingFile) ReadAt(p []byte, at int64) (int, error) {
	defer f.steps.Add(1)
	return f.File.ReadAt(p, at)
}

func (f steppingFile) Write(p []byte) (int, error) {
	defer f.steps.Add(1)
	return f.File.Write(p)
}

func (f steppingFile) Sync() error {
	defer f.steps.Add(1)
	return f.File.Sync()
}

func (f steppingFile) SyncData() error {
	defer f.steps.Add(1)
	return f.File.SyncData()
}
