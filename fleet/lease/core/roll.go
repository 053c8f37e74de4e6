package core

import (
	"slices"
	"time"
)

// mostTickets bounds the lists of a [Tally], and a parent's memory of connections that have ended.
const mostTickets = 256

// A Ticket names the leases that one connection has brought. The leaf makes it up, and only
// its ancestors learn it. 0 stands for leases without a name, which nobody can settle.
type Ticket uint64

// A Tally is what a roll call has found so far.
type Tally struct {
	Open    []Open   // leases of leaves that have not answered
	Settled []Ticket // earlier connections of those that have
}

// An Open lease has ended after Left, by the clock of whoever made the [Tally].
type Open struct {
	Ticket Ticket
	Left   time.Duration
}

// Left returns after how long, by any clock, all leases have ended that no answer settles.
func Left(tallies ...Tally) (left time.Duration) {
	settled := map[Ticket]bool{}
	for _, t := range tallies {
		for _, ticket := range t.Settled {
			settled[ticket] = ticket != 0
		}
	}
	for _, t := range tallies {
		for _, o := range t.Open {
			if !settled[o.Ticket] {
				left = max(left, o.Left)
			}
		}
	}
	return AtMost(left)
}

// AtMost returns what another clock may measure while one measures d.
func AtMost(d time.Duration) time.Duration { return d + d/(driftShare-1) }

// AtLeast is the other bound.
func AtLeast(d time.Duration) time.Duration { return d - d/driftShare }

// A grantee is a ticket whose leases have ended by a time on this node's clock.
type grantee struct {
	ticket Ticket
	ends   time.Duration
}

// grantees is a bounded list. When it is full, its last place stands for all further ones.
type grantees []grantee

func (list *grantees) add(now time.Duration, g grantee) {
	switch {
	case g.ends <= now:
	case len(*list) < mostTickets:
		*list = append(*list, g)
	default:
		last := &(*list)[mostTickets-1]
		*last = grantee{0, max(last.ends, g.ends)}
	}
}

// A roll is a parent's part in roll calls.
type roll struct {
	last uint64    // the number of the newest
	gone []grantee // of the last connections that have ended, oldest first
}

func (r *roll) noteGone(g grantee) {
	if g.ends == 0 {
		return
	}
	if r.gone = append(r.gone, g); len(r.gone) > mostTickets {
		r.gone[1] = grantee{0, max(r.gone[0].ends, r.gone[1].ends)}
		r.gone = slices.Delete(r.gone, 0, 1)
	}
}

// An attendance is what a parent knows of one leaf for roll calls. A leaf is called again only when
// it has answered, so any number of calls cost a link one frame for each round trip.
type attendance struct {
	grantee
	called, answered uint64   // numbers of calls
	open             grantees // of its last answer
	settled          []Ticket // likewise
}

func (a *attendance) noteGrant(now time.Duration, s Standing) {
	if s.Until > now {
		a.ends = max(a.ends, now+AtMost(s.Until-now))
	}
}

func (a *attendance) noteAnswer(now time.Duration, t Tally) {
	a.answered, a.open, a.settled = a.called, nil, t.Settled
	for _, o := range t.Open {
		a.open.add(now, grantee{o.Ticket, now + AtMost(o.Left)})
	}
}

// CallRoll begins to ask all leaves whether they have the records that this node has now. It
// returns the number of the call. The caller flushes all leaves.
func (p *Parent) CallRoll() uint64 {
	p.roll.last++
	return p.roll.last
}

// call queues the newest roll call for a leaf, behind the records.
func (p *Parent) call(c *Child) {
	if a := &c.attendance; a.answered == a.called && a.called < p.roll.last {
		a.called = p.roll.last
		c.held = append(c.held, held{below: p.log.end(), frame: RollCall{}})
	}
}

// Tally returns what a roll call has found until now.
func (p *Parent) Tally(now time.Duration, call uint64) (t Tally) {
	var open grantees
	for _, g := range p.roll.gone {
		open.add(now, g)
	}
	for _, c := range p.children {
		a := &c.attendance
		if a.answered < call {
			open.add(now, a.grantee)
			continue
		}
		for _, g := range a.open {
			open.add(now, g)
		}
		t.Settled = append(t.Settled, a.settled[:min(len(a.settled), mostTickets-len(t.Settled))]...)
	}
	for _, g := range open {
		t.Open = append(t.Open, Open{g.ticket, g.ends - now})
	}
	return t
}

// awaits reports whether a connected leaf that has a lease may still answer a call.
func (p *Parent) awaits(now time.Duration, call uint64) bool {
	for _, c := range slices.Backward(p.children) { // the last is called last, so the search is short
		if a := &c.attendance; a.ticket != 0 && a.answered < call && a.ends > now {
			return true
		}
	}
	return false
}

// hasGranted reports whether a lease that this node has granted may still run.
func (p *Parent) hasGranted(now time.Duration) bool {
	return len(p.Tally(now, p.roll.last+1).Open) > 0
}
