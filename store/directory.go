package store

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// A directory is one of the numbered directories, with its Pebble database.
type directory struct {
	number uint32
	path   string
	db     *pebble.DB // until writable is closed, only a read that [readings] knows of may use it
	epoch  uint64     // the epoch of the invalidations that are appended while it is in use

	files      *holdingFS
	keeps      atomic.Bool                // it has data to lose, so its writes wait for the end of a shortage
	short      chan struct{}              // holds one token once a write has waited
	unfinished func() (*pebble.DB, error) // see open_readonly.go; nil: db was writable from the start
	writable   chan struct{}              // closed once it is in use, and db is writable

	opening  sync.WaitGroup // goroutines that read it before it is in use, see within
	once     sync.Once
	reason   error         // why it died; set before dead is closed
	dead     chan struct{} // closed when it dies
	replaced atomic.Bool   // it was in use, and the store was told to begin another
	done     chan struct{} // closed when its committer has ended

	queue  []*op         // ops that wait to be committed; Store.mu protects it
	ending bool          // nothing more is queued; Store.mu protects it
	wake   chan struct{} // holds one token if the queue may have grown
	since  atomic.Int64  // when the commit under way began, in the time of Store.elapsed; 0: there is none

	engine    atomic.Pointer[Engine] // the newest sample; nil: none yet
	keys      keyFilters
	committed // what its committer knows
}

func newDirectory(number uint32, path string) *directory {
	return &directory{
		number: number, path: path, epoch: rand.Uint64(),
		dead: make(chan struct{}), done: make(chan struct{}), wake: make(chan struct{}, 1),
		short: make(chan struct{}, 1), writable: make(chan struct{}),
	}
}

func (d *directory) alive() bool {
	select {
	case <-d.dead:
		return false
	default:
		return true
	}
}

// A data directory holds the file lockName, the directories store-000001,
// store-000002 and so on, and the ballasts. For each directory that broke there
// is a note, such as store-000001.broken.
const (
	lockName        = "LOCK"
	directoryPrefix = "store-"
	noteSuffix      = ".broken"
)

// errUnusable marks errors of the data directory that only an operator can fix.
// With such an error a node does not start.
var errUnusable = errors.New("data directory not usable")

// lockDir makes the data directory if it is missing, and locks it against other
// processes until the Closer is closed. Errors that match errUnusable are for
// the operator, and all others come from the disk.
func lockDir(fs vfs.FS, dir string) (io.Closer, error) {
	err := fs.MkdirAll(dir, 0o700)
	if info, statErr := fs.Stat(dir); statErr == nil && !info.IsDir() {
		err = syscall.ENOTDIR
	}
	if err != nil {
		return nil, dirError(dir, err)
	}
	lock, err := fs.Lock(fs.PathJoin(dir, lockName))
	if err != nil {
		return nil, dirError(dir, err)
	}
	return lock, nil
}

// dirError says what the operator can do about a data directory.
func dirError(dir string, err error) error {
	var path *os.PathError
	switch {
	case errors.Is(err, syscall.ENOTDIR):
		return fmt.Errorf("%w: %s is not a directory: name one, or a path that does not exist yet", errUnusable, dir)
	case errors.Is(err, syscall.EAGAIN), strings.Contains(err.Error(), "lock held"), errors.Is(err, syscall.EACCES) && !errors.As(err, &path):
		return fmt.Errorf("%w: %s is in use by another process: stop it, or give this node a directory of its own", errUnusable, dir)
	case errors.Is(err, os.ErrPermission):
		return fmt.Errorf("%w: %s: %w: let the user that runs this node write it", errUnusable, dir, err)
	}
	return fmt.Errorf("data directory %s: %w", dir, err)
}

func isNotExist(err error) bool { return errors.Is(err, os.ErrNotExist) }

func directoryPath(dir string, number uint32) string {
	return filepath.Join(dir, fmt.Sprintf("%s%06d", directoryPrefix, number))
}

func notePath(dir string, number uint32) string { return directoryPath(dir, number) + noteSuffix }

// newest returns the greatest number among the directories and notes of a data
// directory, or 0 if there are none. broken says that there is a note with this
// number.
func newest(fs vfs.FS, dir string) (number uint32, broken bool, err error) {
	names, err := fs.List(dir)
	if err != nil {
		return 0, false, err
	}
	for _, name := range names {
		n, note, ok := parseDirectory(name)
		if !ok || n < number {
			continue
		}
		broken = note || broken && n == number
		number = n
	}
	return number, broken, nil
}

// parseDirectory reads the name of a numbered directory, or of the note beside
// one.
func parseDirectory(name string) (number uint32, note, ok bool) {
	name, note = strings.CutSuffix(name, noteSuffix)
	digits, ok := strings.CutPrefix(name, directoryPrefix)
	if !ok || len(digits) < 6 {
		return 0, false, false
	}
	n, err := strconv.ParseUint(digits, 10, 32)
	return uint32(n), note, err == nil && n > 0
}

// quarantine puts a note with the reason beside a broken directory, which stays
// as it is for the operator. The store never uses a directory again that has a
// note or a successor.
func quarantine(fs vfs.FS, dir string, number uint32, reason error) error {
	text := fmt.Sprintf("%s: %s is broken and not used any more: %v\n"+
		"The node goes on in a directory with a greater number and needs nothing more of this one.\n"+
		"It is kept for you to look at until another breaks. To free its space, delete it and this note.\n",
		time.Now().UTC().Format(time.RFC3339), filepath.Base(directoryPath(dir, number)), reason)
	return errors.Join(writeFile(fs, notePath(dir, number), text), syncDir(fs, dir))
}

// hasNote reports whether there is a note beside a directory.
func hasNote(fs vfs.FS, dir string, number uint32) bool {
	_, err := fs.Stat(notePath(dir, number))
	return err == nil
}

func writeFile(fs vfs.FS, path, text string) error {
	f, err := fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.Write([]byte(text))
	return errors.Join(err, f.Sync(), f.Close())
}

func syncDir(fs vfs.FS, dir string) error {
	d, err := fs.OpenDir(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
