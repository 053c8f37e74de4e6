package adapter

import (
	"cmp"
	"errors"
	"strconv"
	"time"

	"github.com/edgecache/edgecache/internal/netio/headers"
	"github.com/edgecache/edgecache/plugins/guest"
)

// A pauseError is a failure after which the registry wants to be left alone.
type pauseError struct {
	error
	pause time.Duration
}

func (e *pauseError) Unwrap() error { return e.error }

// setPause reads the output, and returns the code for the guest.
func (c *call) setPause(text string) uint64 {
	ms, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return c.ends("output", guest.CodeInvalid, "output %d: %q: milliseconds in decimal digits expected", outputPause, text)
	}
	c.pause = time.Duration(min(ms, uint64(headers.MaxPause.Milliseconds()))) * time.Millisecond
	return guest.CodeOK
}

// paused adds a pause to the failure of a call: the one that the guest has asked for, or else that of the response.
func (c *call) paused(err error) error {
	pause := cmp.Or(c.pause, c.throttled)
	if pause == 0 {
		return err
	}
	return &pauseError{err, pause}
}

// pauseOf returns the pause that came with a failure, or 0.
func pauseOf(err error) time.Duration {
	if e, ok := errors.AsType[*pauseError](err); ok {
		return e.pause
	}
	return 0
}
