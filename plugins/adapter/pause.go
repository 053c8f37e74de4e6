package adapter

import (
	"errors"
	"strconv"
	"time"

	"github.com/edgecache/edgecache/plugins/guest"
)

// maxPause is the longest pause that a registry can ask for.
const maxPause = 24 * time.Hour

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
	c.pause = time.Duration(min(ms, uint64(maxPause.Milliseconds()))) * time.Millisecond
	return guest.CodeOK
}

// paused adds the pause that the guest has asked for to the failure of a call.
func (c *call) paused(err error) error {
	if c.pause == 0 {
		return err
	}
	return &pauseError{err, c.pause}
}

// pauseOf returns the pause that came with a failure, or 0.
func pauseOf(err error) time.Duration {
	if e, ok := errors.AsType[*pauseError](err); ok {
		return e.pause
	}
	return 0
}
