//go:build !linux

package bodies

import (
	"errors"
	"io/fs"
	"os"
)

// spareDescriptors is small, because no file is ever ready here, see [Store.IsReady].
func spareDescriptors() int { return min(32, mostOpen) }

func isUnlinked(file *os.File, _ fs.FileInfo) bool {
	_, err := os.Stat(file.Name())
	return errors.Is(err, fs.ErrNotExist)
}

func stampOf(info fs.FileInfo) stamp { return stamp{modified: info.ModTime().UnixNano()} }

func prepare(*os.File) error { return errors.ErrUnsupported }
