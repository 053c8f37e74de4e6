package httpclient

import (
	"context"
	"errors"
	"time"

	edgecache "github.com/edgecache/edgecache/pdk/go/adapter"
)

// failure returns the error for a request that has failed, in the form that users of
// net/http look for.
func failure(ctx context.Context, err error) error {
	deadline, limited := ctx.Deadline()
	switch {
	case errors.Is(err, edgecache.ErrTimeout), limited && !time.Now().Before(deadline):
		return timeout{}
	case ctx.Err() != nil:
		return ctx.Err()
	}
	return err
}

// A timeout is both the kit's error and that of a context.
type timeout struct{}

func (timeout) Error() string   { return edgecache.ErrTimeout.Error() }
func (timeout) Timeout() bool   { return true }
func (timeout) Unwrap() []error { return []error{edgecache.ErrTimeout, context.DeadlineExceeded} }
