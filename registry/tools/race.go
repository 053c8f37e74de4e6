package tools

import (
	"context"
	"time"
)

// An attempt tries to begin a talk, which lasts no longer than ctx.
type attempt func(ctx context.Context) (*talk, error)

// race makes attempts in their order, and returns the first talk that begins. The
// next attempt starts when one has failed and goOn agrees, or after headStart. An
// attempt that takes longer goes on beside it, because a slow server must not lose
// its time to the others. Without a talk, race returns the error of each attempt
// that it made.
func race(ctx context.Context, attempts []attempt, headStart time.Duration, goOn func(at int, err error) bool) (*talk, []error) {
	type outcome struct {
		at  int
		t   *talk
		err error
	}
	ended := make(chan outcome)
	var cancels []context.CancelFunc
	var errs []error
	var won *talk
	late := time.NewTimer(headStart)
	defer late.Stop()
	for running, next := 0, true; next || running > 0; {
		if at := len(errs); next && won == nil && at < len(attempts) && (at == 0 || ctx.Err() == nil) {
			own, cancel := context.WithCancel(ctx)
			cancels, errs, running = append(cancels, cancel), append(errs, nil), running+1
			go func() { t, err := attempts[at](own); ended <- outcome{at, t, err} }()
			late.Reset(headStart)
		}
		if next = false; running == 0 {
			break
		}
		select {
		case <-late.C:
			next = true
		case o := <-ended:
			running--
			switch {
			case o.err != nil:
				cancels[o.at]()
				errs[o.at], next = o.err, goOn(o.at, o.err)
			case won != nil:
				o.t.close(ctx)
			default:
				won = o.t
				won.release, cancels[o.at] = append(won.release, cancels[o.at]), func() {}
				for _, cancel := range cancels {
					cancel()
				}
			}
		}
	}
	if won != nil {
		return won, nil
	}
	return nil, errs
}
