package store

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// salvage reads the contents of a directory that cannot be used. If Pebble can
// still open it for reading, salvage does that. Otherwise it reads all tables
// and WALs that are there, whether or not they are in use. That may bring back
// deleted numbers, generations and records, which does no harm. salvage returns
// everything that it could read, with an error that says what it could not. It
// returns if the disk hangs.
func salvage(o Options, path string) (contents, error) {
	type salvaged struct {
		contents
		err error
	}
	done := make(chan salvaged, 1)
	go func() {
		c, err := salvageNow(o.patience.watch(o.FS), path)
		done <- salvaged{c, err}
	}()
	hangs, stop := o.patience.limit()
	defer stop()
	select {
	case s := <-done:
		return s.contents, s.err
	case <-hangs:
		return contents{}, errOpenTooLong
	}
}

func salvageNow(fs vfs.FS, path string) (contents, error) {
	c, err := salvageOne(fs, path)
	switch format := c.numbers[numberFormat]; {
	case format > formatVersion:
		c.complete = false
		return c, errors.Join(err, fmt.Errorf("format %d: a newer program may keep more in it", format))
	case format > 0:
		return c, err
	}
	// The directory was never filled completely. What is missing is in the one
	// before it.
	before, listErr := predecessor(fs, path)
	if before == "" {
		c.complete = c.complete && listErr == nil
		return c, errors.Join(err, listErr)
	}
	old, oldErr := salvageNow(fs, before)
	old.merge(&c)
	return old, errors.Join(err, oldErr)
}

// predecessor returns the path of the directory before the one at path, or ""
// if there is none.
func predecessor(fs vfs.FS, path string) (string, error) {
	dir := fs.PathDir(path)
	number, _, _ := parseDirectory(fs.PathBase(path))
	names, err := fs.List(dir)
	before := uint32(0)
	for _, name := range names {
		if n, note, ok := parseDirectory(name); ok && !note && n < number {
			before = max(before, n)
		}
	}
	if before == 0 {
		return "", err
	}
	return directoryPath(dir, before), err
}

func salvageOne(fs vfs.FS, path string) (contents, error) {
	c, opened, err := readReadOnly(fs, path)
	if err != nil {
		raw := collector{contents: newContents(), newest: map[string]uint64{}}
		rawErr := readRaw(fs, path, kept+string(familyJournal), raw.add)
		c = raw.contents
		// Without a MANIFEST nobody knows whether a table is missing. It
		// certainly is if not even the number of the format is there.
		c.complete = rawErr == nil && !opened && c.numbers[numberFormat] > 0
		if !opened {
			err = rawErr
		}
	}
	c.journal = func(yield func(key, value []byte) error) error {
		return readRaw(fs, path, string(familyJournal), func(key, value []byte, _ uint64) error { return yield(key, value) })
	}
	return c, err
}

// readReadOnly reads a directory that Pebble can open for reading. opened
// reports whether it can.
func readReadOnly(fs vfs.FS, path string) (c contents, opened bool, err error) {
	defer recovered(&err)
	if err := intact(fs, path); err != nil {
		return contents{}, false, err
	}
	db, err := pebble.Open(path, readOnlyOptions(fs))
	if err != nil {
		return contents{}, false, err
	}
	c, err = readContents(db)
	return c, true, errors.Join(err, closePebble(db))
}

func readOnlyOptions(fs vfs.FS) *pebble.Options {
	opts := engineOptions(fs, merger, 0)
	opts.ReadOnly = true
	opts.DisableConsistencyCheck = true // it would fail for any bad table, even for one with nothing to salvage
	opts.Logger = quiet{}
	opts.EventListener = &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {}}
	return opts
}

// recovered turns a panic into an error. Pebble reports some corruptions with a
// panic.
func recovered(err *error) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("%v", r)
	}
}

// quiet drops Pebble's messages, because Pebble returns the same as errors.
type quiet struct{}

func (quiet) Infof(string, ...any)              {}
func (quiet) Errorf(string, ...any)             {}
func (quiet) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }
