package ratelimit_test

import (
	"context"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/cache/internal/ratelimit"
)

var greedy, modest = netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")

func within(d time.Duration) func() time.Duration {
	deadline := time.Now().Add(d)
	return func() time.Duration { return time.Until(deadline) }
}

// call waits for one call of a client, and returns how long that took.
func call(t *testing.T, l *ratelimit.Limiter, client netip.Addr) time.Duration {
	t.Helper()
	began := time.Now()
	if _, ok := l.Wait(t.Context(), new(ratelimit.TicketFor(client)), within(time.Hour)); !ok {
		t.Errorf("a call of %v was refused", client)
	}
	return time.Since(began)
}

// backlog returns a limiter of one call a second, which has just allowed a call
// and has n more of greedy in its queue.
func backlog(t *testing.T, n int) *ratelimit.Limiter {
	l := ratelimit.New(1)
	for range n + 1 {
		l.Charge(t.Context(), new(ratelimit.TicketFor(greedy)), 0)
	}
	return l
}

func TestWithoutARateAllCallsPass(t *testing.T) {
	l, ticket := ratelimit.New(0), new(ratelimit.Ticket)
	l.Charge(t.Context(), ticket, time.Hour)
	l.Join(ticket, modest)
	l.Refund()
	if _, ok := l.Wait(t.Context(), ticket, within(0)); !ok || l.Delay(ticket) != 0 {
		t.Error("a call has to wait")
	}
}

func TestABurstIsOneSecondsWorthOfCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := ratelimit.New(4)
		for i, want := range []time.Duration{0, 0, 0, 0, time.Second / 4, time.Second / 4} {
			if got := call(t, l, greedy); got != want {
				t.Errorf("call %d waited %s, want %s", i, got, want)
			}
		}
		l.Refund()
		if got := call(t, l, greedy); got != 0 {
			t.Errorf("the call after a refund waited %s", got)
		}
	})
}

func TestABacklogDelaysOnlyItsOwnClient(t *testing.T) {
	for client, want := range map[netip.Addr]time.Duration{greedy: 11 * time.Second, modest: 2 * time.Second, {}: time.Second} {
		synctest.Test(t, func(t *testing.T) {
			if got := call(t, backlog(t, 10), client); got != want {
				t.Errorf("%v waited %s, want %s", client, got, want)
			}
		})
	}
}

func TestARefusedCallLeavesTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, began := backlog(t, 2), time.Now()
		delay, ok := l.Wait(t.Context(), new(ratelimit.TicketFor(greedy)), within(2*time.Second))
		if ok || delay != 3*time.Second || time.Since(began) != 0 {
			t.Errorf("Wait = %s, %t after %s; want 3s, false at once", delay, ok, time.Since(began))
		}
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		if _, ok := l.Wait(ended, new(ratelimit.TicketFor(greedy)), within(time.Hour)); ok {
			t.Error("a call whose context has ended is allowed")
		}
		if got := call(t, l, greedy); got != 3*time.Second {
			t.Errorf("the next call waited %s, want 3s", got)
		}
	})
}

func TestASharedCallTakesTheEarlierPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, began := backlog(t, 10), time.Now()
		ticket := new(ratelimit.TicketFor(greedy))
		go func() {
			synctest.Wait()
			l.Join(ticket, modest)
			l.Join(ticket, greedy)
		}()
		if _, ok := l.Wait(t.Context(), ticket, within(time.Hour)); !ok || time.Since(began) != 2*time.Second {
			t.Errorf("allowed: %t after %s, want true after 2s", ok, time.Since(began))
		}
	})
}

func TestAnIPv6NetworkIsOneClient(t *testing.T) {
	for addr, want := range map[string]string{"192.0.2.1": "192.0.2.1", "::ffff:192.0.2.1": "192.0.2.1", "2001:db8:0:1:2:3:4:5": "2001:db8:0:1::"} {
		if got := ratelimit.ClientOf(netip.MustParseAddr(addr)); got.String() != want {
			t.Errorf("%s is the client %s, want %s", addr, got, want)
		}
	}
}

func TestOnlyBackgroundCallsYieldToRequestsThatCannotWait(t *testing.T) {
	for name, row := range map[string]struct {
		caller    netip.Addr
		forwarded int // before each call
		want      time.Duration
	}{
		"background alone":    {want: 10 * time.Second},
		"background yields":   {forwarded: 1, want: 20 * time.Second},
		"it does not starve":  {forwarded: 100, want: 20 * time.Second},
		"a client never pays": {caller: modest, forwarded: 100, want: 10 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			l, took := backlog(t, 0), time.Duration(0)
			hurried, cancel := context.WithTimeout(t.Context(), 0)
			defer cancel()
			for range 10 {
				for range row.forwarded {
					l.Charge(hurried, new(ratelimit.TicketFor(greedy)), time.Hour)
				}
				took += call(t, l, row.caller)
			}
			if took != row.want {
				t.Errorf("%s: ten calls took %v, want %v", name, took, row.want)
			}
		})
	}
}
