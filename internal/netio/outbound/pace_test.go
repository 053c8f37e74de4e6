package outbound_test

import (
	"context"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/internal/netio/outbound"
	"github.com/edgecache/edgecache/registry"
)

func TestAPassedReadGivesUpItsTurnAfterAWhileAndAWriteAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var before, after error
		shared := outbound.Shared{Pacing: func(ctx context.Context, _ netip.Addr) context.Context {
			return registry.Pacing(ctx, func(ctx context.Context, _ time.Duration) {
				before = ctx.Err()
				<-ctx.Done()
				after = ctx.Err()
			})
		}}
		left, leave := context.WithCancel(t.Context())
		leave()
		for _, c := range []struct {
			ctx           context.Context
			write         bool
			waits         time.Duration
			before, after error
		}{
			{t.Context(), false, 2 * time.Second, nil, context.DeadlineExceeded},
			{t.Context(), true, 0, context.DeadlineExceeded, context.DeadlineExceeded},
			{left, false, 0, context.Canceled, context.Canceled},
		} {
			began := time.Now()
			if shared.Pace(c.ctx, netip.Addr{}, c.write); time.Since(began) != c.waits || before != c.before || after != c.after {
				t.Errorf("%v and %v after %v, want %+v", before, after, time.Since(began), c)
			}
		}
	})
}
