//go:build !linux

package pagecache

import (
	"errors"
	"os"
)

// Has cannot tell here.
func Has(*os.File, int64, int64) (bool, error) { return false, errors.ErrUnsupported }

// A View cannot tell here.
type View struct{}

// Has cannot tell here.
func (*View) Has(*os.File, int64, int64) (bool, error) { return false, errors.ErrUnsupported }

// Close does nothing here.
func (*View) Close() {}

// NoReadahead does nothing here.
func NoReadahead(*os.File) {}

// Fetch does nothing here.
func Fetch(*os.File, int64, int64) {}
