//go:build !linux

package segment

import (
	"errors"
	"os"
)

func writeAt(*os.File, int64, []byte, []byte) error { return errors.ErrUnsupported }

func hasData(*os.File, int64, int64) bool { return true }

func tryHole(*os.File) error { return errors.ErrUnsupported }

func punch(*os.File, []extent) ([]extent, error) { return nil, errors.ErrUnsupported }
