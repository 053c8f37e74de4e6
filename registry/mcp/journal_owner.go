package mcp

import (
	"crypto/rand"
	"errors"
	"io"
	"os"
	"path/filepath"
)

// ownerFile says which journal may write to the directory. During a reload, the
// old source still gets answers when the new one has read the files already,
// and the two may belong to different registries.
const ownerFile = "owner"

// errReplaced means that another journal has taken over the directory.
var errReplaced = errors.New("another source has taken over the replica on disk")

// claim makes this the journal that may write, and calls read before anybody
// writes again.
func (j *journal) claim(read func() error) error {
	return j.locked(func(owner *os.File) error {
		j.id = rand.Text()
		if err := owner.Truncate(0); err != nil {
			return err
		}
		if _, err := owner.WriteAt([]byte(j.id), 0); err != nil {
			return err
		}
		return read()
	})
}

// owning calls write if this journal may still write.
func (j *journal) owning(write func() error) error {
	return j.locked(func(owner *os.File) error {
		if id, err := io.ReadAll(owner); err != nil || string(id) != j.id {
			return errors.Join(errReplaced, err)
		}
		return write()
	})
}

// locked calls do while no other journal is in its own call.
func (j *journal) locked(do func(owner *os.File) error) error {
	f, err := os.OpenFile(filepath.Join(j.dir, ownerFile), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer f.Close() // ends the lock
	if err := lock(f); err != nil {
		return err
	}
	return do(f)
}
