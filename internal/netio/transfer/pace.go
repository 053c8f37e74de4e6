package transfer

import (
	"errors"
	"time"
)

const (
	firstPace = 2 * pieceBytes
	// fastestPace carries 80 MB/s over a round trip of 100 ms.
	fastestPace = 8 << 20
	// mostPieces bounds the pieces on the way, however short they are.
	mostPieces = 1024
	// tolerance is how long pieces may wait in queues, besides a quarter of a round trip. With half
	// of one, TCP overruns a router that queues for one round trip, and each loss holds up all frames.
	tolerance = 25 * time.Millisecond
	// longestQueue takes the place of that quarter on a very long link.
	longestQueue = 450 * time.Millisecond
	// A piece occupies the link for about pieceTime. Below leastPiece, headers would cost too much.
	pieceTime  = 100 * time.Millisecond
	leastPiece = 2 << 10
	// nearby is the longest round trip of a local network.
	nearby = 2 * time.Millisecond
)

// A Pace bounds the bytes that have been sent and have not arrived. TCP would fill the buffers of
// gRPC, of the system and of the network, which takes seconds to drain on a slow link. So the
// window follows the time that pieces take.
type Pace struct {
	window    int
	bytes     int // of onTheWay
	onTheWay  []sentPiece
	shortest  time.Duration // round trip
	busyUntil time.Time     // if the link carries a window in a round trip
}

type sentPiece struct {
	at    time.Time
	bytes int
	ahead int // the bytes that were on the way before it
}

// NewPace returns a pace that lets so many bytes go before it knows the network.
func NewPace(first int) Pace { return Pace{window: first} }

// Allows reports whether the window has room for a piece.
func (p *Pace) Allows() bool { return p.bytes < p.window && len(p.onTheWay) < mostPieces }

// Pause returns how long the next piece should wait although the window has room. A long link holds
// seconds of bytes, which would form a queue if they all left at once.
func (p *Pace) Pause(now time.Time) time.Duration {
	if len(p.onTheWay) == 0 {
		return 0
	}
	return max(p.busyUntil.Sub(now)-pieceTime, 0)
}

// Piece returns the size of a piece behind which no frame waits long.
func (p *Pace) Piece() int {
	inWindow := int(max(p.allowed()/pieceTime, 4))
	return min(max(p.window/inWindow, leastPiece), pieceBytes)
}

// Near reports whether the other end is known to be on a local network. A slow link behind a
// shaper has a short round trip too, but its window stays small.
func (p *Pace) Near() bool { return p.shortest > 0 && p.shortest < nearby && p.window >= firstPace }

// Sent notes a piece that leaves.
func (p *Pace) Sent(bytes int, now time.Time) {
	if len(p.onTheWay) == 0 || p.busyUntil.Before(now) {
		p.busyUntil = now
	}
	p.busyUntil = p.busyUntil.Add(p.shortest * time.Duration(bytes) / time.Duration(max(p.window, bytes, 1)))
	p.onTheWay = append(p.onTheWay, sentPiece{now, bytes, p.bytes})
	p.bytes += bytes
}

// Arrived notes that the oldest pieces have arrived.
func (p *Pace) Arrived(pieces uint64, now time.Time) error {
	if pieces > uint64(len(p.onTheWay)) {
		return errors.New("the other end confirms more pieces than were sent")
	}
	for range pieces {
		s := shift(&p.onTheWay)
		p.bytes -= s.bytes
		p.adjust(s, now.Sub(s.at))
	}
	return nil
}

func (p *Pace) allowed() time.Duration {
	return p.shortest + min(p.shortest/4, longestQueue) + tolerance
}

// adjust sets the window to what the network delivers in the allowed time.
func (p *Pace) adjust(s sentPiece, took time.Duration) {
	// A route that has become longer shrinks the window until a piece is alone. One that is alone for
	// other reasons proves nothing, because its confirmation may have waited in the other direction.
	rerouted := s.ahead == 0 && p.window <= s.bytes
	if p.shortest == 0 || took < p.shortest || rerouted {
		p.shortest = took
	}
	allowed := p.allowed()
	// The window at most doubles, because a shaper lets a short burst pass at any speed.
	factor := float64(allowed) / float64(max(took, allowed/2))
	fitting := int(factor * float64(s.ahead+s.bytes))
	least := p.window   // there may have been little to send
	if took > allowed { // it at most halves in a round trip, because a busy machine also makes pieces late
		least -= s.bytes / 2
	}
	p.window = min(max(fitting, least, 1), fastestPace)
}
