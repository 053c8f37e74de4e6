//go:build !linux

package server

import (
	"errors"

	"github.com/edgecache/edgecache/mirror/bodies"
)

// A fileSender does not exist here, so files are copied through a buffer.
type fileSender struct{}

func newFileSender(*conn) *fileSender { return nil }

func (*fileSender) send(bodies.Span) (int64, error) { return 0, errors.ErrUnsupported }

func (*fileSender) close() {}
