package expr

import (
	"fmt"
	"time"
)

// A Meter is the budget of one request. Once a method has returned an error, the
// evaluation must end. Only one goroutine uses a Meter.
type Meter interface {
	// Spend counts work, in steps of at most a microsecond. It may wait for a turn
	// on the processor, which the caller then has until Pause.
	Spend(steps int) error
	// Pause gives up the turn. The caller of Spend calls it before it does anything
	// else.
	Pause()
	// Acquire sends to a channel that serves as a lock, unless the budget ends first.
	Acquire(lock chan<- struct{}) error
}

// TooSlow returns the error of a Meter whose time is over.
func TooSlow(limit time.Duration) error {
	return fmt.Errorf("judging the instances took longer than %s; use a simpler expression", limit)
}
