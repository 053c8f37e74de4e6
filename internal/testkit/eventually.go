package testkit

import (
	"errors"
	"testing"
	"time"
)

// Patience is how long a test waits for something that must happen. It only
// ends a test that hangs, so it is long enough for a very busy machine.
const Patience = time.Minute

// Eventually calls check until it returns nil. After [Patience] it fails the
// test with the last error.
func Eventually(t testing.TB, what string, check func() error) {
	t.Helper()
	deadline := time.Now().Add(Patience)
	// Most conditions hold within milliseconds, and the others should not keep a
	// core busy.
	for pause := time.Millisecond; ; pause = min(pause+pause/4, 25*time.Millisecond) {
		// Read before the check, so that a test whose process was stopped for a long
		// time gets one more try.
		late := time.Now().After(deadline)
		err := check()
		if err == nil {
			return
		}
		if late {
			t.Fatalf("%s: not within %v: %v", what, Patience, err)
			return
		}
		time.Sleep(pause)
	}
}

var errFalse = errors.New("the condition is false")

// Until is [Eventually] for a condition that cannot say what is wrong.
func Until(t testing.TB, what string, ok func() bool) {
	t.Helper()
	Eventually(t, what, func() error {
		if !ok() {
			return errFalse
		}
		return nil
	})
}

// Stretch is [Eventually] for a test in which one time limit of the program must
// first be met and then expire, so that it can be neither short nor long. It calls
// try with the limit, and doubles the limit after each error.
func Stretch(t testing.TB, what string, limit time.Duration, try func(limit time.Duration) error) {
	t.Helper()
	Eventually(t, what, func() error {
		err := try(limit)
		limit = min(2*limit, Patience/4)
		return err
	})
}
