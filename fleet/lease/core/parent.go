package core

import (
	"errors"
	"slices"
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// These errors end a connection.
var (
	ErrSlow     = errors.New("the leaf reads invalidations more slowly than they come")
	ErrProtocol = errors.New("a frame came out of turn")
)

const (
	frameBytes = 32 << 10 // of records in a frame, unless one alone is longer
	mostHeld   = 4096     // answers that wait behind records
	// slowAfter is how long a leaf that has fallen behind the log has to read what it was sent.
	slowAfter = 5 * time.Second
)

// A Parent passes a node's records and its standing on to leaves.
type Parent struct {
	log      *Log
	standing Standing
	children []*Child
	roll     roll
}

// A Child is the connection of one leaf.
type Child struct {
	wire  Wire
	rules string
	at    int // its index in Parent.children

	greeted  bool          // its hello has come since the last Again
	welcomed bool          // and was answered
	raise    registry.Mode // is added to the next welcome
	next     uint64        // the index of the next record to look at
	lacks    set           // of the records below since, only these are sent
	since    uint64
	held     []held
	granting bool          // held has a grant
	dropAt   time.Duration // unless its hello has come by then; 0: never

	sent       uint64 // frames
	attendance attendance
}

// A held frame waits until the records below an index have been sent.
type held struct {
	below     uint64
	frame     Frame // nil: the grant of standing for heartbeat
	standing  Standing
	heartbeat uint64
}

// NewParent returns the parent's part of a member. It welcomes no leaf before
// [Parent.Begin].
func NewParent(limits Limits) *Parent { return &Parent{log: NewLog(limits, Marks{})} }

// Log returns the node's log.
func (p *Parent) Log() *Log { return p.log }

// Begin starts over with what a member's journal has: records that are gone, and records
// that it keeps, oldest first.
func (p *Parent) Begin(now time.Duration, gone []Mark, kept []protocol.Record) {
	p.log.reset(Marks{Scope: WholeScope, List: gone})
	p.standing = Standing{}
	p.Add(now, kept)
	p.again(registry.ModeNone)
}

// Add notes records that a member has applied. [Parent.Flush] sends them.
func (p *Parent) Add(now time.Duration, records []protocol.Record) {
	for _, r := range records {
		p.log.add(now, r, 0)
	}
	p.log.trim(now)
	p.log.fold()
}

// Raised notes that a member has invalidated everything, in place of these records or
// of records that nobody has.
func (p *Parent) Raised(mode registry.Mode, instead []Mark) {
	if len(instead) > 0 {
		p.log.adopt(instead)
		mode = registry.ModeNone // a leaf may have them from another parent
	}
	p.again(mode)
}

// Dropped notes that a member has dropped the marks of folded epochs.
func (p *Parent) Dropped(past protocol.Past) {
	before := p.log.total()
	if p.log.refold(past); p.log.total() != before {
		p.again(registry.ModeNone)
	}
}

// Stand sets the standing of a member, which must have added all records that it stands for.
func (p *Parent) Stand(s Standing) { p.standing = s }

// again has all leaves show their marks again. They learn of that at once, because later
// copies may lack a record that this node has shown them.
func (p *Parent) again(raise registry.Mode) {
	for _, c := range p.children {
		if c.raise = max(c.raise, raise); c.greeted {
			c.again()
		}
	}
}

func (c *Child) again() {
	c.greeted, c.welcomed, c.lacks, c.granting = false, false, nil, false
	c.held = slices.DeleteFunc(c.held, func(h held) bool { return h.frame == nil })
	c.send(Again{})
}

// Connect adds a leaf. rules stand for the names that its token may read; "": all.
func (p *Parent) Connect(w Wire, rules string) *Child {
	c := &Child{wire: w, rules: rules, at: len(p.children)}
	p.children = append(p.children, c)
	return c
}

// Disconnect removes a leaf, of which only the end of its lease remains.
func (p *Parent) Disconnect(c *Child) {
	p.roll.noteGone(c.attendance.grantee)
	last := len(p.children) - 1
	p.children[c.at], p.children[last].at = p.children[last], c.at
	p.children[last] = nil
	p.children = p.children[:last]
}

// Leaves returns how many leaves are connected.
func (p *Parent) Leaves() int { return len(p.children) }

// Receive handles a frame of a leaf. The caller handles requests and waits, and passes the
// results to [Parent.Reply].
func (p *Parent) Receive(now time.Duration, c *Child, f Frame) {
	switch f := f.(type) {
	case Hello:
		p.welcome(c, f.Marks)
	case Heartbeat:
		if c.welcomed && !c.granting {
			c.granting = true
			c.held = append(c.held, held{below: p.log.end(), standing: p.standing, heartbeat: f.Number})
			c.attendance.noteGrant(now, p.standing)
		}
	case Introduction:
		c.attendance.ticket = f.Ticket
	case Present:
		c.attendance.noteAnswer(now, f.Tally)
	case Resignation:
		c.attendance.ends = 0
	}
	p.Flush(now, c)
}

func (p *Parent) welcome(c *Child, marks Marks) {
	if c.greeted {
		c.wire.Close(ErrProtocol)
		return
	}
	if c.greeted, c.dropAt = true, 0; p.log.scope == 0 {
		return // this node has nothing to compare with yet, and sends Again when it has
	}
	w, lacks := p.log.compare(marks, narrowed(p.log.scope, c.rules))
	w.Raise, c.raise = max(w.Raise, c.raise), registry.ModeNone
	c.welcomed, c.lacks, c.since = true, lacks, p.log.end()
	c.next, _ = p.log.find(lacks)
	c.send(w)
}

// Reply sends a [Taken] or an [Answer] behind the records that this node has now. So a
// leaf has the record of its request when it stops holding on to the request.
func (p *Parent) Reply(now time.Duration, c *Child, f Frame) {
	if len(c.held) >= mostHeld {
		c.wire.Close(ErrSlow)
		return
	}
	c.held = append(c.held, held{below: p.log.end(), frame: f})
	p.Flush(now, c)
}

// Flush sends a leaf what is due, as far as its wire has room. The caller flushes all
// leaves after new records, and one whose wire has room again.
func (p *Parent) Flush(now time.Duration, c *Child) {
	if c.welcomed && c.next < p.log.first {
		// After a burst the leaf catches up on this connection. On another, it would repeat
		// its requests, which may have been the burst.
		c.again()
		c.dropAt = now + slowAfter
	}
	if c.dropAt != 0 && now >= c.dropAt {
		c.dropAt = 0
		c.wire.Close(ErrSlow)
	}
	if !c.welcomed {
		return
	}
	p.call(c)
	for c.next < p.log.end() && c.wire.HasRoom() {
		if list := p.nextRecords(c); len(list) > 0 {
			c.send(Records{list})
		}
	}
	n := 0
	for ; n < len(c.held) && c.held[n].below <= c.next; n++ {
		if h := c.held[n]; h.frame != nil {
			c.send(h.frame)
		} else {
			c.granting = false
			c.send(h.grant(now))
		}
	}
	c.held = slices.Delete(c.held, 0, n)
}

func (p *Parent) nextRecords(c *Child) (list []protocol.Record) {
	for size := 0; c.next < p.log.end() && size < frameBytes; c.next++ {
		if r := p.log.entries[c.next-p.log.first].Record; c.next >= c.since || c.lacks.contains(r.ID) {
			list, size = append(list, r), size+len(r.Raw)
		}
	}
	if c.next >= c.since {
		c.lacks = nil
	}
	return list
}

func (h held) grant(now time.Duration) Grant {
	s := h.standing
	if s.Until <= now {
		return Grant{Heartbeat: h.heartbeat}
	}
	return Grant{Heartbeat: h.heartbeat, Age: max(now-s.Moment, 0), Left: s.Until - now, Lease: s.Lease}
}

// Behind reports whether records wait for room on a leaf's wire.
func (p *Parent) Behind(c *Child) bool { return c.welcomed && c.next < p.log.end() }

// Stamp returns the stamp for copies that are read from now on, see [Leaf.Position].
func (p *Parent) Stamp(now time.Duration, c *Child) uint64 {
	p.Flush(now, c)
	return c.sent
}

func (c *Child) send(f Frame) {
	c.sent++
	c.wire.Send(f)
}
