package descriptor

import (
	"context"
	"errors"
	"io"
	"time"
)

// A Script takes the place of the network and of time, in tests of plugins. A table with
// a script starts no goroutine and never waits, so each run of a guest is the same.
type Script interface {
	// Poll reads what has come by now. If that is nothing, it returns [ErrAgain].
	Poll(stream io.Reader, b []byte) (int, error)
	// Wait is [Table.Wait], but only moves the guest's clock.
	Wait(ctx context.Context, patience time.Duration, ready func() bool) error
}

// poll is Ready for a table with a script.
func (d *Descriptor) poll() bool {
	if len(d.rest) > 0 || d.err != nil {
		return true
	}
	n, err := d.table.Script.Poll(d.stream, d.buffer)
	if errors.Is(err, ErrAgain) {
		return false
	}
	d.chunk = chunk{rest: d.buffer[:n], came: time.Now(), err: err}
	return true
}
