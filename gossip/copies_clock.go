package gossip

import (
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// A copy ages on its way, and the clocks of two nodes cannot be compared. So
// each node tells its peers the time on its own clock, in a stamp. A peer counts
// on from the moment at which the stamp arrives, and so knows a time that this
// clock has certainly reached. It writes that time into each copy, and the
// receiver adds to the age what has passed since.

const (
	// stampEvery is the longest time between two stamps on a stream.
	stampEvery = 10 * time.Second
	// A peer's clock is taken to lose at most one part in driftParts against
	// this node's. NTP slews each of the two by at most 500 ppm.
	driftParts = 1000
)

// A peerClock gives a lower bound of the time on a peer's clock.
type peerClock struct {
	stamp   protocol.Time // on the peer's clock; 0: no stamp has arrived yet
	arrived protocol.Time // on this node's clock
}

// reached returns a time that the peer's clock has reached by now, or 0.
func (c peerClock) reached(now protocol.Time) protocol.Time {
	if c.stamp == 0 {
		return 0
	}
	passed := now - c.arrived
	return c.stamp + passed - passed/driftParts
}

// note takes a stamp, unless it was so long on its way that an earlier one gives
// a better bound.
func (c *peerClock) note(stamp, now protocol.Time) {
	if stamp > c.reached(now) {
		*c = peerClock{stamp, now}
	}
}

// sendStamps sends the stamps that are due. A new stream gets them more often,
// because its first one may have been slow.
func (d *driver) sendStamps() {
	now := d.now()
	for _, l := range d.links {
		if now-l.stamped >= min(l.stamped-l.opened, protocol.Time(stampEvery)) {
			l.sendStamp(now)
		}
	}
}

func (l *link) sendStamp(now protocol.Time) {
	l.stamped = now
	l.stream.Send(appendStamp(nil, now))
}
