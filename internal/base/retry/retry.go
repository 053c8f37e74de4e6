// Package retry has the pauses between tries: how long they are, and how to wait
// for their end.
package retry

import (
	"context"
	"math/rand/v2"
	"time"
)

// Sleep waits for d. If ctx ends before, Sleep returns its error.
func Sleep(ctx context.Context, d time.Duration) error {
	if d <= 0 {
		return ctx.Err()
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// A Backoff is a pause that doubles with each failure, from Min up to Max.
type Backoff struct {
	Min, Max time.Duration
	Jitter   float64 // see [Jitter]; 0: none
}

// After returns the pause after this number of failures in a row. It is Min
// after the first failure, and also if there was none.
func (b Backoff) After(failures int) time.Duration {
	d := b.Max
	// Shifting Max down cannot overflow, as shifting Min up would.
	if doublings := max(failures-1, 0); b.Min <= b.Max>>doublings {
		d = b.Min << doublings
	}
	return Jitter(d, b.Jitter)
}

// Jitter shortens d at random by up to this share of it, so that callers that
// failed together do not try again together.
func Jitter(d time.Duration, share float64) time.Duration {
	return d - time.Duration(float64(d)*share*rand.Float64())
}
