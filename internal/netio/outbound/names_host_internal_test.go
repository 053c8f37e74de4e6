package outbound

import (
	"net/netip"
	"testing"
	"time"
)

// A follower has one connection to a host, and replaces it after each move.
type follower struct {
	host
	now   time.Time
	at    netip.Addr
	moves int
}

func addrs(numbers ...int) (list []netip.Addr) {
	for _, n := range numbers {
		list = append(list, netip.AddrFrom4([4]byte{127, 0, byte(n >> 8), byte(n)}))
	}
	return list
}

func newFollower() *follower {
	f := &follower{host: host{answer: addrs(0), used: map[netip.Addr]*address{}}, now: time.Unix(1e9, 0), at: addrs(0)[0]}
	f.connected(f.at, f.now)
	return f
}

// hear takes an answer after each usual pause, for so long.
func (f *follower) hear(duration time.Duration, answer func(round int) []netip.Addr) {
	for round := range int(duration / usualPause) {
		f.now = f.now.Add(usualPause)
		old := f.used[f.at]
		if f.take(answer(round), f.now) {
			f.moves++
			f.disconnected(f.at, old)
			f.at = f.answer[0]
			f.connected(f.at, f.now)
		}
	}
}

func always(numbers ...int) func(int) []netip.Addr {
	return func(int) []netip.Addr { return addrs(numbers...) }
}

func TestRotatingAnswersRenewFewConnections(t *testing.T) {
	for name, row := range map[string]struct {
		answer func(round int) []netip.Addr
		moves  int // in an hour
	}{
		"another order":          {func(i int) []netip.Addr { return addrs(i%2, (i+1)%2) }, 0},
		"further addresses":      {func(i int) []netip.Addr { return addrs(i, 0) }, 0},
		"one of five":            {func(i int) []netip.Addr { return addrs(i % 5) }, 1},
		"never the same":         {func(i int) []netip.Addr { return addrs(2*i+1, 2*i+2) }, 6},
		"another one per minute": {func(i int) []netip.Addr { return addrs(1 + i/6) }, 6},
	} {
		f := newFollower()
		f.hear(time.Hour, row.answer)
		if f.moves != row.moves {
			t.Errorf("%s: %d moves, want %d", name, f.moves, row.moves)
		}
	}
}

func TestASteadyNameIsFollowedAtOnce(t *testing.T) {
	f := newFollower()
	for next := 1; next < 4; next++ {
		f.hear(usualPause, always(next-1, next)) // a further address is no rotation
		f.hear(usualPause, always(next))
		if f.at != addrs(next)[0] {
			t.Fatalf("at %s after move %d", f.at, next)
		}
		f.hear(steadyAfter, always(next))
	}
}

func TestARotatingNameIsFollowedOnceItSettles(t *testing.T) {
	f := newFollower()
	f.hear(time.Minute, func(i int) []netip.Addr { return addrs(i + 1) })
	f.hear(usualPause+steadyAfter, always(99))
	if f.at != addrs(99)[0] {
		t.Errorf("at %s", f.at)
	}
}

func TestAFailingServerIsLeftEvenIfItsNameRotates(t *testing.T) {
	f := newFollower()
	f.hear(time.Minute, func(i int) []netip.Addr { return addrs(i + 1) })
	f.failing = true
	f.hear(usualPause, always(99))
	if f.at != addrs(99)[0] {
		t.Errorf("at %s", f.at)
	}
	f.failing = true
	if f.take(addrs(100), f.now.Add(firstPause)) {
		t.Error("each failure renews the connections")
	}
}
