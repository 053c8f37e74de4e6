package bodies

import (
	"bytes"
	"io"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgecache/edgecache/mirror/bodies/pagecache"
	"github.com/edgecache/edgecache/registry"
)

const threeBlocks = Short + 1

// A checkedFile is a whole file that one client has downloaded.
type checkedFile struct {
	t      *testing.T
	store  *Store
	id     string
	length int64
	file   *os.File
	lost   int
}

// withCheckedFile runs a test on a fake clock.
func withCheckedFile(t *testing.T, length int64, test func(f *checkedFile)) {
	synctest.Test(t, func(t *testing.T) {
		f := &checkedFile{t: t, id: NewID(), length: length}
		f.store = New(Options{Dir: t.TempDir(), Lost: func(registry.Key, string) { f.lost++ }})
		defer f.store.Close()
		d, err := f.store.Begin(Incoming{ID: f.id, Body: io.NopCloser(bytes.NewReader(make([]byte, length))), Length: length, InMemory: 1})
		f.must(err)
		_, err = d.Wait(t.Context())
		d.Release()
		f.must(err)
		f.must(os.Chtimes(f.store.path(f.id), time.Now(), time.Now()))
		f.file, err = os.OpenFile(f.store.path(f.id), os.O_RDWR, 0)
		f.must(err)
		defer f.file.Close()
		f.must(f.start())
		test(f)
	})
}

func (f *checkedFile) must(err error) {
	if f.t.Helper(); err != nil {
		f.t.Fatal(err)
	}
}

func (f *checkedFile) start() error {
	r, err := f.store.Open(registry.Key{}, f.id)
	if err != nil {
		return err
	}
	defer r.Close()
	return r.Start(0, f.length)
}

func (f *checkedFile) stamp() stamp {
	info, err := f.file.Stat()
	f.must(err)
	return stampOf(info)
}

func (f *checkedFile) overwrite() {
	_, err := f.file.WriteAt([]byte{1}, f.length-1)
	f.must(err)
}

// rot damages the file as a device does, so that the store sees no change of its times.
func (f *checkedFile) rot() {
	b, err := f.store.find(f.id)
	f.must(err)
	defer b.unuse()
	before := f.stamp()
	f.overwrite()
	f.must(os.Chtimes(f.file.Name(), time.Time{}, time.Unix(0, before.modified)))
	b.checked.restamp(before, f.stamp())
}

func (f *checkedFile) closeIdle() {
	f.store.mu.Lock()
	defer f.store.mu.Unlock()
	f.store.closeIdleLocked(f.store.open.Len())
}

func (f *checkedFile) scrub(steps int) {
	for range steps {
		f.store.Scrub()
	}
}

// evict drops the file from the page cache.
func (f *checkedFile) evict() {
	f.must(f.file.Sync())
	f.must(unix.Fadvise(int(f.file.Fd()), 0, 0, unix.FADV_DONTNEED))
	if cached, err := pagecache.Has(f.file, 0, 1); cached || err != nil {
		f.t.Skip("this file system has no page cache to drop")
	}
}

func TestHowLongACheckCounts(t *testing.T) {
	useUp := func(f *checkedFile) {
		for range mostUses {
			f.must(f.start())
		}
	}
	renew := func(f *checkedFile) { <-time.After(scrubEvery); f.scrub(3) }
	rot, closeIdle, overwrite := (*checkedFile).rot, (*checkedFile).closeIdle, (*checkedFile).overwrite
	type steps []func(*checkedFile)
	for name, c := range map[string]struct {
		length int64
		steps  steps
		rest   time.Duration
		counts bool
	}{
		"after a rest":              {threeBlocks, steps{rot}, checkedFor, true},
		"closed, and dated anew":    {threeBlocks, steps{rot, closeIdle}, 2 * useLag, true},
		"changed, and dated anew":   {threeBlocks, steps{overwrite}, 2 * useLag, false},
		"changed while closed":      {threeBlocks, steps{closeIdle, overwrite}, time.Second, false},
		"much read within a minute": {threeBlocks, steps{rot, useUp}, time.Second, true},
		"much read":                 {threeBlocks, steps{rot, useUp}, checkedFor, false},
		"not scrubbed":              {threeBlocks, steps{rot}, scrubbedFor, false},
		"scrubbed":                  {threeBlocks, steps{renew, rot}, scrubbedFor - time.Second, true},
		"a short file":              {100, steps{rot}, checkedFor, false},
	} {
		t.Run(name, func(t *testing.T) {
			withCheckedFile(t, c.length, func(f *checkedFile) {
				for _, step := range c.steps {
					step(f)
				}
				<-time.After(c.rest)
				if err := f.start(); (err == nil) != c.counts {
					f.t.Errorf("the next download gets %v", err)
				}
			})
		})
	}
}
