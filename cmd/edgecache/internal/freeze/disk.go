package freeze

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strconv"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// A disk is the folder with the state, and with a file for each snapshot that the state names.
type disk struct {
	fs  vfs.FS // nil: the node has no disk
	dir string
}

const stateFile = "state.json"

func snapshotFile(id uint64) string { return strconv.FormatUint(id, 10) + ".snapshot" }

func (d disk) read(name string) ([]byte, error) {
	if d.fs == nil {
		return nil, fs.ErrNotExist
	}
	file, err := d.fs.Open(d.fs.PathJoin(d.dir, name))
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(file)
}

// write replaces a file as a whole, and returns when that is durable.
func (d disk) write(name string, content []byte) error {
	if d.fs == nil {
		return nil
	}
	path := d.fs.PathJoin(d.dir, name)
	if err := d.fs.MkdirAll(d.dir, 0o700); err != nil {
		return err
	}
	file, err := d.fs.Create(path+".new", vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = file.Write(append([]byte(nil), content...)) // a File may change its argument
	if err = errors.Join(err, file.Sync(), file.Close()); err == nil {
		err = d.fs.Rename(path+".new", path)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return errors.Join(d.sync(d.dir), d.sync(d.fs.PathDir(d.dir)))
}

func (d disk) sync(dir string) error {
	file, err := d.fs.OpenDir(dir)
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close())
}

// keepOnly removes all other files. One that stays costs only room.
func (d disk) keepOnly(names map[string]bool) {
	if d.fs == nil {
		return
	}
	all, _ := d.fs.List(d.dir)
	for _, name := range all {
		if !names[name] {
			_ = d.fs.Remove(d.fs.PathJoin(d.dir, name))
		}
	}
}
