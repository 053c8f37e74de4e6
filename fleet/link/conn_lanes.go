package link

import (
	"time"

	"github.com/edgecache/edgecache/internal/netio/transfer"
)

// A Lane keeps its frames in order. Frames of different lanes overtake each other, because a long
// frame leaves in parts. But no frame overtakes an [Urgent] one, which the stamps of package lease
// rely on.
type Lane uint8

// These are the lanes, by falling share of a busy link.
const (
	Urgent Lane = iota // invalidations, leases, and this package's short frames
	Small              // somebody waits for the frames of this lane and the next three
	Medium
	Large
	Bodies
	Later // short frames for which nobody waits
	Bulk  // long ones
	Lanes // how many there are
)

// costs are those of a byte. Each lane that has frames gets a share, so none starves.
var costs = [Lanes]uint64{Urgent: 1, Small: 2, Medium: 8, Large: 16, Bodies: 16, Later: 64, Bulk: 128}

// spare is how many bytes may leave although the pace has no room, until it has again.
var spare = [Lanes]int{Urgent: 6 << 10, Small: 3 << 10}

const (
	// firstWindow takes half a second at 256 kbit/s.
	firstWindow = 16 << 10
	sparePiece  = 1 << 10
)

// Transfers returns the options for an end of package transfer that sends in a lane.
func (c *Conn) Transfers(l Lane, kind byte, start func(func())) transfer.Options {
	return transfer.Options{Conn: inLane{c, l}, Kind: kind, Go: start, Paced: true, Pack: c.Pack}
}

type inLane struct {
	conn *Conn
	lane Lane
}

func (l inLane) AwaitLull() bool        { return l.conn.await(l.conn.ctx, l.lane) }
func (l inLane) Send(frame []byte) bool { return l.conn.SendIn(l.lane, frame) }

// A queued is a frame that has not left, or only in part.
type queued struct {
	frame  []byte
	left   chan struct{} // closed when all of it has; nil: nobody waits
	sent   int
	number uint64 // in the order of all lanes
}

// weight is what a frame takes of the queue. A sender that waits cannot fill it.
func (q *queued) weight() int {
	if q.left != nil {
		return 0
	}
	return len(q.frame)
}

type lane struct {
	queue []queued
	bytes int
	spent uint64 // the cost of what it has sent, see schedule.spent
}

// A schedule decides what a connection sends next, by weighted fair queueing. It keeps the queues
// of the network short with a pace, whose pieces are the bytes between two frames of kindMark.
// Its zero value has no pace and one lane, for the last frame of a connection.
type schedule struct {
	lanes         [Lanes]lane
	frames, bytes int
	last          uint64 // the number of a frame
	spent         uint64 // by the lane that sent last; one that was idle starts from here

	paced    bool
	pace     transfer.Pace
	unmarked int // bytes
	spared   int // the bytes that have left since the pace had room
}

func newSchedule() schedule {
	return schedule{paced: true, pace: transfer.NewPace(firstWindow)}
}

func (s *schedule) lane(l Lane) *lane {
	if !s.paced {
		l = Urgent
	}
	return &s.lanes[l]
}

func (s *schedule) add(l Lane, q queued) {
	to := s.lane(l)
	if len(to.queue) == 0 {
		to.spent = s.spent
	}
	s.last++
	q.number = s.last
	to.queue, to.bytes = append(to.queue, q), to.bytes+q.weight()
	s.frames, s.bytes = s.frames+1, s.bytes+q.weight()
}

func (s *schedule) hasRoom(l Lane) bool {
	return len(s.lane(l).queue) < roomFrames && s.lane(l).bytes < roomBytes
}

// next returns the frames of a message, or nil. If frames wait only for time to pass, pause says how long.
func (s *schedule) next(now time.Time) (frames [][]byte, pause time.Duration) {
	if s.frames == 0 {
		return nil, 0
	}
	if !s.paced {
		frames, _ = s.gather(packBytes, true)
		return frames, 0
	}
	if s.pace.Allows() {
		pause = s.pace.Pause(now)
	}
	var size int
	if s.pace.Allows() && pause == 0 {
		frames, size = s.gather(s.pace.Piece(), true)
		s.spared = 0
	} else {
		frames, size = s.gather(sparePiece, false)
		s.spared += size
	}
	// Short frames that come one by one, as on an idle link, cost no confirmation each.
	if s.unmarked += size; frames != nil && s.unmarked >= s.pace.Piece()/2 {
		s.pace.Sent(s.unmarked, now)
		frames, s.unmarked = append(frames, []byte{kindMark}), 0
	}
	return frames, pause
}

// gather takes whole frames of up to most bytes together, or a part of a longer one.
func (s *schedule) gather(most int, hasRoom bool) (frames [][]byte, size int) {
	for size < most && len(frames) < packFrames-2 { // a mark and a confirmation may join them
		l, ok := s.choose(most, hasRoom)
		if !ok {
			break
		}
		q := &s.lanes[l].queue[0]
		n := len(q.frame) - q.sent
		if size > 0 && size+n > most {
			break
		}
		if s.paced {
			n = min(n, most)
		}
		frames, size = append(frames, s.take(l, n)), size+n
	}
	return frames, size
}

// choose returns the lane that will have spent least after its next frame or part.
func (s *schedule) choose(most int, hasRoom bool) (best Lane, ok bool) {
	var least uint64
	urgent := s.lanes[Urgent].queue
	for l := range Lanes {
		from := &s.lanes[l]
		if len(from.queue) == 0 || !hasRoom && s.spared >= spare[l] {
			continue
		}
		q := &from.queue[0]
		if len(urgent) > 0 && q.number > urgent[0].number {
			continue
		}
		if spent := from.spent + costs[l]*uint64(min(len(q.frame)-q.sent, most)); !ok || spent < least {
			best, least, ok = l, spent, true
		}
	}
	return best, ok
}

// take returns a frame with the next n bytes of a lane.
func (s *schedule) take(l Lane, n int) []byte {
	from := &s.lanes[l]
	q := &from.queue[0]
	from.spent += costs[l] * uint64(n)
	s.spent = max(s.spent, from.spent)
	frame, rest := q.frame, len(q.frame)-q.sent-n
	if n < len(q.frame) {
		frame = part(l, q.frame[q.sent:q.sent+n], rest == 0)
	}
	if q.sent += n; rest > 0 {
		return frame
	}
	from.bytes, s.bytes, s.frames = from.bytes-q.weight(), s.bytes-q.weight(), s.frames-1
	if q.left != nil {
		close(q.left)
	}
	if *q, from.queue = (queued{}), from.queue[1:]; len(from.queue) == 0 {
		from.queue = nil
	}
	return frame
}
