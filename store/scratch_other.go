//go:build !linux

package store

import (
	"errors"
	"os"
)

// Only Linux can read a file without waiting for its device.

func openScratch(string) (*os.File, error) { return nil, errors.ErrUnsupported }

func readCached(*os.File, []byte, int64) error { return errors.ErrUnsupported }
