package link_test

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgecache/edgecache/fleet/link"
)

var current = link.Peer{Minor: link.Minor}

// A stopwatch notes the longest time that a frame of each lane has taken.
type stopwatch struct {
	link.Split
	mu      sync.Mutex
	longest [link.Lanes]time.Duration
}

// timed returns a frame that says its lane and when it was made.
func timed(l link.Lane, size int) []byte {
	frame := make([]byte, size)
	frame[0], frame[1] = link.FirstLease, byte(l)
	binary.BigEndian.PutUint64(frame[2:], uint64(time.Now().UnixNano()))
	return frame
}

func (s *stopwatch) Received(_ *link.Conn, frame []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.longest[frame[1]] = max(s.longest[frame[1]], time.Since(time.Unix(0, int64(binary.BigEndian.Uint64(frame[2:])))))
}

func (s *stopwatch) took(l link.Lane) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.longest[l]
}

func TestLongFramesFillALinkAndKeepNoShortOneWaitingForASecond(t *testing.T) {
	const size = 1_000_000
	for _, row := range []struct {
		rate          int
		oneWay, takes time.Duration
		both          bool
	}{
		{32_000, 5 * time.Millisecond, 35 * time.Second, false},
		{32_000, 300 * time.Millisecond, 35 * time.Second, false},
		{32_000, time.Second, 46 * time.Second, false},
		{32_000, time.Second, 48 * time.Second, true},
		{64_000, 300 * time.Millisecond, 18 * time.Second, false},
		{1_000_000, 40 * time.Millisecond, 1500 * time.Millisecond, false},
		{100_000_000, 100 * time.Microsecond, 12 * time.Millisecond, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var up, down stopwatch
			l := link.Pipe(link.PipeOptions{Parent: &up, Leaf: &down, ParentPeer: current, LeafPeer: current, Rate: row.rate, Delay: row.oneWay})
			defer l.Close()
			for range 2 { // the second begins on an idle link whose window is wide
				go l.AtParent.Deliver(link.Bulk, timed(link.Bulk, size))
				if row.both {
					l.AtLeaf.SendIn(link.Bulk, timed(link.Bulk, size))
				}
				for range 200 {
					time.Sleep(row.takes / 150)
					for _, c := range []*link.Conn{l.AtParent, l.AtLeaf} {
						c.Send(timed(link.Urgent, 60))
						c.SendIn(link.Small, timed(link.Small, 200))
					}
				}
			}
			for _, s := range []*stopwatch{&up, &down} {
				waited := max(s.took(link.Urgent), s.took(link.Small)) - row.oneWay
				if waited > time.Second || s.took(link.Bulk) > row.takes || down.took(link.Bulk) == 0 {
					t.Errorf("%+v: a long frame took %v, and a short one waited %v", row, s.took(link.Bulk), waited)
				}
			}
		})
	}
}

func TestFramesKeepTheOrderOfTheirLaneAndOvertakeNoUrgentOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var leaf recorder
		l := link.Pipe(link.PipeOptions{Parent: link.Split{}, Leaf: &leaf, LeafPeer: current, Rate: 100_000, Delay: 20 * time.Millisecond})
		defer l.Close()
		random := rand.New(rand.NewPCG(1, 2))
		var sent [][]byte
		for i := range 400 {
			lane := link.Lane(random.IntN(int(link.Lanes)))
			frame := binary.BigEndian.AppendUint16([]byte{link.FirstLease, byte(lane)}, uint16(i))
			frame = append(frame, bytes.Repeat([]byte{byte(i)}, random.IntN(1<<random.IntN(16)))...)
			if sent = append(sent, frame); i%3 == 0 {
				frame = l.AtParent.Pack(frame)
			}
			l.AtParent.SendIn(lane, frame)
			time.Sleep(time.Duration(random.IntN(10)) * time.Millisecond)
		}
		time.Sleep(time.Minute)
		_, frames, _ := leaf.seen()
		var newest [link.Lanes]int
		newestOfAll, overtaken := 0, 0
		for _, f := range frames {
			lane, i := link.Lane(f[1]), int(binary.BigEndian.Uint16([]byte(f[2:4])))
			if f != string(sent[i]) || i < newest[lane] {
				t.Fatalf("frame %d has changed, or follows %d of its lane", i, newest[lane])
			}
			if i < newestOfAll && lane == link.Urgent {
				t.Fatalf("frame %d of lane %d follows %d", i, lane, newestOfAll)
			} else if i < newestOfAll {
				overtaken++
			}
			newest[lane], newestOfAll = i, max(newestOfAll, i)
		}
		if len(frames) != len(sent) || overtaken == 0 {
			t.Errorf("%d of %d frames, of which %d were overtaken", len(frames), len(sent), overtaken)
		}
	})
}

func TestNoLaneStarves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var down stopwatch
		l := link.Pipe(link.PipeOptions{Parent: link.Split{}, Leaf: &down, LeafPeer: current, Rate: 32_000, Delay: 20 * time.Millisecond})
		defer l.Close()
		go func() {
			for l.AtParent.AwaitRoom(t.Context()) {
				l.AtParent.Send(timed(link.Urgent, 8000))
			}
		}()
		time.Sleep(time.Second)
		for lane := link.Small; lane < link.Lanes; lane++ {
			l.AtParent.SendIn(lane, timed(lane, 1000))
		}
		time.Sleep(10 * time.Second)
		for lane := range link.Lanes {
			if took := down.took(lane); took == 0 || lane == link.Small && took > 1500*time.Millisecond {
				t.Errorf("lane %d: %v", lane, took)
			}
		}
	})
}
