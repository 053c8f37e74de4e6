package stall_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/edgecache/edgecache/internal/netio/stall"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type client struct {
	*stall.Client
	closed atomic.Bool
}

func (c *client) Close() error {
	c.closed.Store(true)
	return nil
}

const unit = 100 << 10

// clients returns a budget for four units, and its clients.
func clients(n int) (*stall.Budget, []*client) {
	b, all := stall.NewBudget(func() int { return 4 * unit }), make([]*client, n)
	for i := range all {
		all[i] = new(client)
		all[i].Client = b.Client(all[i])
	}
	return b, all
}

func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// expect takes an x for each client that is closed, and a dot for each other.
func expect(t *testing.T, all []*client, want string) {
	t.Helper()
	synctest.Wait()
	got := ""
	for _, c := range all {
		got += map[bool]string{true: "x", false: "."}[c.closed.Load()]
	}
	if got != want {
		t.Errorf("closed: %s, want %s", got, want)
	}
}

func TestTheSlowestAreDroppedUntilAllFit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, all := clients(6)
		wait := func(c *client) {
			c.Wait(unit - stall.Overhead)
			pass(time.Millisecond)
		}
		for _, c := range all[:4] {
			wait(c)
		}
		all[0].Done(64 << 10) // that is progress
		wait(all[0])
		all[1].Done(1) // and that is none
		wait(all[1])
		expect(t, all, "......")
		wait(all[4])
		expect(t, all, ".x....")
		wait(all[5])
		expect(t, all, ".xx...")
		for _, c := range all {
			c.Done(0)
		}
		if held, dropped := b.Stats(); held != 0 || dropped != 2 {
			t.Errorf("%d bytes are held, and %d clients dropped", held, dropped)
		}
	})
}

func TestLargeRequestsDoNotPushOutASmallOneThatIsOnItsWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, all := clients(6)
		all[0].Wait(0)
		for _, c := range all[1:] {
			pass(50 * time.Millisecond)
			c.Wait(100 * unit)
		}
		expect(t, all, ".xx...")
	})
}

func TestALongWaitCountsAfterASecondWithWhatPilesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, all := clients(5)
		var bytes atomic.Int64
		holds := func() int { return int(bytes.Load()) }
		for _, c := range all {
			c.WaitLong(holds)
			pass(time.Millisecond)
		}
		if held, _ := b.Stats(); held != 0 {
			t.Errorf("%d bytes count at once", held)
		}
		pass(time.Second)
		if held, _ := b.Stats(); held != 5*stall.Overhead {
			t.Errorf("%d bytes count after a second", held)
		}
		bytes.Store(unit)
		pass(time.Second)
		expect(t, all, "x....")
		for _, c := range all {
			c.Done(0)
		}
		pass(time.Minute)
		if held, _ := b.Stats(); held != 0 {
			t.Errorf("%d bytes count afterwards", held)
		}
	})
}
