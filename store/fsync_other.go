//go:build !linux

package store

import (
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// systemFS returns the system's files.
func systemFS(int) vfs.FS { return vfs.Default }

// CheckSync returns why an fsync can hold up the lookups of this process. Only Linux has another way.
func CheckSync() error { return errors.ErrUnsupported }
