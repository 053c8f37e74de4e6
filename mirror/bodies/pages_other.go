//go:build !linux

package bodies

import (
	"errors"
	"os"
)

func isCached(*os.File, int64, int64) (bool, error) { return false, errors.ErrUnsupported }

func readOnce(*os.File, int64, int64) (restore func()) { return func() {} }
