package core

import (
	"cmp"
	"slices"
	"time"
)

// mostFormer is how many of its earlier connections a leaf settles.
const mostFormer = 4

// A presence is a leaf's part in the roll calls of its parent.
type presence struct {
	ticket Ticket    // of this connection
	former []grantee // earlier ones, which their parents may still count
	call   uint64    // the leaf's own call that passes the parent's on; 0: it has answered
	logged bool      // what it had applied when that call came is on disk
}

// Introduce follows [Leaf.Connected], and names the leases of the connection. ticket is random.
func (l *Leaf) Introduce(ticket Ticket) {
	l.presence.ticket = ticket
	l.wire.Send(Introduction{ticket})
}

func (l *Leaf) retireTicket(now time.Duration) {
	p := &l.presence
	if p.ticket != 0 {
		counted := 2 * cmp.Or(l.standing.Lease, DefaultLease) // longer than any parent counts it
		p.former = append(p.former[max(len(p.former)+1-mostFormer, 0):], grantee{p.ticket, now + counted})
	}
	*p = presence{former: p.former}
}

// Called returns the roll call that waits for the disk, or 0.
func (l *Leaf) Called() uint64 {
	if l.presence.logged {
		return 0
	}
	return l.presence.call
}

// Logged says that all is on disk that [Host] was told before [Leaf.Called] returned call. Otherwise
// a restart could bring back what a caller believes to be gone from the fleet.
func (l *Leaf) Logged(now time.Duration, call uint64) {
	if call != 0 && call == l.presence.call {
		l.presence.logged = true
		l.Confirm(now)
	}
}

// Confirm answers the parent's roll call if nothing more is to be waited for. The caller calls it
// when one of the leaf's own leaves has sent a frame or has gone, and when time has passed.
func (l *Leaf) Confirm(now time.Duration) {
	p := &l.presence
	if l.wire == nil || !p.logged || l.awaits(now, p.call) {
		return
	}
	t := l.Tally(now, p.call)
	p.former = slices.DeleteFunc(p.former, func(g grantee) bool { return g.ends <= now })
	t.Settled = t.Settled[:min(len(t.Settled), mostTickets-len(p.former))]
	for _, g := range p.former {
		t.Settled = append(t.Settled, g.ticket)
	}
	p.call, p.logged = 0, false
	l.wire.Send(Present{t})
}

// Resign makes a leaf that stops unsynced for good. Unless leaves of its own may still have a lease,
// it tells the parent, so that nobody waits for it.
func (l *Leaf) Resign(now time.Duration) {
	l.resigned, l.standing.Until = true, 0
	if l.wire != nil && !l.hasGranted(now) {
		l.wire.Send(Resignation{})
	}
}

// Resigned reports whether [Leaf.Resign] was called.
func (l *Leaf) Resigned() bool { return l.resigned }
