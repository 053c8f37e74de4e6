package guest

import (
	"context"
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// A wish is a subscription as a guest writes it.
type wish struct {
	kind     byte
	ns       uint64
	absolute byte
}

// poll calls poll_oneoff, and returns the numbers of the wishes that have an event.
func poll(i *Instance, wishes ...wish) (events []uint64, err error) {
	const in, out, count = 1024, 2048, 4096
	defer func() { err, _ = recover().(error) }()
	for n, w := range wishes {
		b := i.Buffer(in+48*uint64(n), 48)
		binary.LittleEndian.PutUint64(b, uint64(n))
		binary.LittleEndian.PutUint64(b[24:], w.ns)
		b[8], b[40] = w.kind, w.absolute
	}
	wasiPoll(i, []uint64{in, out, uint64(len(wishes)), count})
	for n := range uint64(binary.LittleEndian.Uint32(i.Buffer(count, 4))) {
		events = append(events, binary.LittleEndian.Uint64(i.Buffer(out+32*n, 8)))
	}
	return events, nil
}

func TestASleepWaitsUntilItsTimeOrTheDeadline(t *testing.T) {
	const second = uint64(time.Second)
	i := started(t)
	bubbleBegins := uint64(time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC).UnixNano())
	for what, c := range map[string]struct {
		wishes []wish
		waits  time.Duration
		events []uint64 // nil: the call ends
	}{
		"a sleep":             {[]wish{{ns: 3 * second}}, 3 * time.Second, []uint64{0}},
		"a very short one":    {[]wish{{ns: 1}}, time.Millisecond, []uint64{0}},
		"the first of two":    {[]wish{{ns: 3 * second}, {ns: second}}, time.Second, []uint64{1}},
		"until a time":        {[]wish{{ns: bubbleBegins + 2*second, absolute: 1}}, 2 * time.Second, []uint64{0}},
		"until the past":      {[]wish{{ns: second, absolute: 1}}, 0, []uint64{0}},
		"with a descriptor":   {[]wish{{ns: second}, {kind: 1}}, 0, []uint64{1}},
		"beyond the deadline": {[]wish{{ns: math.MaxUint64}}, 5 * time.Second, nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			i.budget.ctx = ctx
			began := time.Now()
			events, err := poll(i, c.wishes...)
			if waited := time.Since(began); waited != c.waits || !slices.Equal(events, c.events) || errors.Is(err, errOutOfTime) != (c.events == nil) {
				t.Errorf("%s: events %v and %v after %s, want %v after %s", what, events, err, waited, c.events, c.waits)
			}
		})
	}
}

func TestFiltersAndFixturesWithAFixedTimeDoNotWait(t *testing.T) {
	i := started(t)
	synctest.Test(t, func(t *testing.T) {
		began, hour := time.Now(), wish{ns: uint64(time.Hour)}
		if events, err := poll(i, hour); len(events) != 1 || err != nil {
			t.Errorf("without a budget: %v, %v", events, err)
		}
		i.budget.ctx = t.Context()
		i.Program.Stand(1000)
		if _, err := poll(i, hour); err != nil || i.Program.Now() != 1000+time.Hour.Milliseconds() {
			t.Errorf("with a fixed time: %v, and the guest's time is %d", err, i.Program.Now())
		}
		if waited := time.Since(began); waited != 0 {
			t.Errorf("waited %s", waited)
		}
	})
}
