package server

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestWorkAfterTheResponseIsBoundedInTimeAndNumber(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Server{base: t.Context()}
		begin := func() context.Context {
			ctx, cancel := context.WithCancelCause(t.Context())
			s.linger(ctx.Done(), cancel)
			return ctx
		}
		var last context.Context
		for range maxBackground {
			last = begin()
		}
		if why := context.Cause(begin()); why != errCrowded || last.Err() != nil {
			t.Errorf("one call too many ends with %v, and the one before it with %v", why, last.Err())
		}
		began := time.Now()
		s.running.Wait()
		if why := context.Cause(last); why != errLate || time.Since(began) != backgroundTimeout || s.busy() {
			t.Errorf("it ends with %v after %s; busy: %t", why, time.Since(began), s.busy())
		}
	})
}
