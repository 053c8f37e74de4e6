package ratelimit

import (
	"math/rand/v2"
	"net/netip"
	"testing"
)

func TestAQueueServesOneOfEachClientInARound(t *testing.T) {
	var q queue
	greedy, a, b := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2"), netip.MustParseAddr("192.0.2.3")
	add := func(c netip.Addr) { q.add(&Ticket{client: c}) }
	for range 4 {
		add(greedy)
	}
	add(a)
	add(a)
	add(b)
	for i, want := range []netip.Addr{greedy, a, b, greedy, a, greedy} {
		if got := q.pop().client; got != want {
			t.Errorf("ticket %d is that of %v, want %v", i, got, want)
		}
		if i == 0 {
			add(greedy) // greedy has had its turn in this round, so this one comes after all others
		}
	}
	if q.waiting != 2 {
		t.Errorf("%d wait, want 2", q.waiting)
	}
}

// Tickets enter, leave and are served at random. The queue must always count those
// up to a round correctly, and must not remember clients that no longer wait.
func TestAQueueCountsWhoIsBefore(t *testing.T) {
	var q queue
	var waiting []*Ticket
	random := rand.New(rand.NewPCG(1, 2))
	for step := range 20_000 {
		switch {
		case len(waiting) < 300 && random.IntN(2) == 0:
			client := netip.AddrFrom4([4]byte{10, 0, 0, byte(random.ExpFloat64() * 20)})
			n := &Ticket{client: client}
			q.add(n)
			waiting = append(waiting, n)
		case len(waiting) > 0 && random.IntN(4) == 0:
			i := random.IntN(len(waiting))
			q.remove(waiting[i])
			waiting = append(waiting[:i], waiting[i+1:]...)
		case len(waiting) > 0:
			next := q.pop()
			for i, w := range waiting {
				if w == next {
					waiting = append(waiting[:i], waiting[i+1:]...)
					break
				}
			}
		}
		if len(waiting) == 0 {
			continue
		}
		of := waiting[random.IntN(len(waiting))].round
		want := 0
		for _, w := range waiting {
			if w.round <= of {
				want++
			}
		}
		if got := q.waitingUpTo(of); got != want || q.waiting != len(waiting) {
			t.Fatalf("step %d: %d up to round %d of %d, want %d of %d", step, got, of, q.waiting, want, len(waiting))
		}
		if len(q.newest) > 256 {
			t.Fatalf("%d clients are known", len(q.newest))
		}
	}
	for q.waiting > 0 {
		q.pop()
	}
	if q.rounds != nil || q.newest != nil {
		t.Errorf("an empty queue keeps %d rounds and %d clients", len(q.rounds), len(q.newest))
	}
}
