package core

import (
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// A Host is the cache and the disk of a leaf. Its methods do not call this package.
type Host interface {
	// Apply applies records at once, and begins to write that to disk. It returns the
	// position of the first.
	Apply(records []protocol.Record) registry.Position
	// Raise does the same for an invalidation of everything.
	Raise(mode registry.Mode, why Cause)
	// Withdraw does the same for a hard invalidation that stands for records which are gone.
	Withdraw(selectors []registry.Selector)
	// Position returns that of the newest invalidation. If one of the leaf's own is
	// applied and not yet submitted, it returns the position before that one.
	Position() registry.Position
	// Ended says that a request needs no place on disk any more, or has another result.
	Ended(id protocol.RecordID, r Result)
}

// A Leaf follows one parent at a time. It is also the [Parent] of its own leaves.
type Leaf struct {
	*Parent
	host Host
	wire Wire // nil: there is no connection

	welcomed   bool
	caughtUp   bool // a grant has come since the welcome
	welcomedAt time.Duration
	rejoined   bool // a welcome has come since the last lease
	places     places
	heartbeats heartbeats
	outbox     outbox
	presence   presence
	resigned   bool

	ahead   set               // the records that this leaf has and its parent lacks
	aheadAt registry.Position // no later than the first of them; 0: not known
	// withdrawn is the change of the log that last took records out of the marks, until it
	// is on disk. So long, a restart would bring back marks that new copies do not honour.
	withdrawn   uint64
	withdrawnAt registry.Position // as aheadAt
}

// NewLeaf returns a leaf that starts with the marks from its disk. It is not synced.
func NewLeaf(host Host, limits Limits, marks Marks) *Leaf {
	return &Leaf{Parent: &Parent{log: NewLog(limits, marks)}, host: host, outbox: newOutbox()}
}

// Standing returns until when the leaf is synced.
func (l *Leaf) Standing() Standing { return l.standing }

// CaughtUp reports whether the leaf has got the records that it lacked when it connected.
func (l *Leaf) CaughtUp() bool { return l.caughtUp }

// Connected begins a connection to a parent.
func (l *Leaf) Connected(now time.Duration, w Wire) {
	l.wire, l.places = w, places{}
	l.heartbeats.connected(now)
	l.retireTicket(now)
	l.hello(now)
	l.sendRequests()
}

// Disconnected ends the connection. The leaf stays synced until its lease ends.
func (l *Leaf) Disconnected() {
	l.wire, l.welcomed = nil, false
	l.outbox.disconnected()
}

func (l *Leaf) hello(now time.Duration) {
	l.welcomed = false
	l.wire.Send(Hello{l.log.Marks()})
	l.sendHeartbeat(now)
}

// Received handles a frame of the parent, which is nil if its kind is unknown. After
// [Records] and a [RollCall], the caller flushes this leaf's own leaves.
func (l *Leaf) Received(now time.Duration, f Frame) {
	l.places.received++
	switch f := f.(type) {
	case nil:
		return
	case Again:
		l.hello(now)
		return
	case Welcome:
		if !l.welcomed {
			l.welcome(now, f)
			return
		}
	default:
		if l.welcomed {
			l.follow(now, f)
			return
		}
	}
	l.wire.Close(ErrProtocol)
}

func (l *Leaf) follow(now time.Duration, f Frame) {
	switch f := f.(type) {
	case Records:
		l.places.note(l.position())
		l.apply(now, f.List)
		l.excuseBacklog(now)
	case Grant:
		if l.caughtUp = true; !l.resigned {
			l.endLapse(now, f)
			l.granted(now, f)
		}
	case RollCall:
		l.presence.call, l.presence.logged = l.CallRoll(), false
	case Taken:
		l.places.note(l.position())
		l.outbox.taken(f)
		l.sendRequests()
	case Answer:
		l.answered(f)
	}
}

func (l *Leaf) welcome(now time.Duration, w Welcome) {
	l.welcomed, l.caughtUp, l.welcomedAt = true, false, now
	l.places.begin()
	ahead, folded := w.splitAhead()
	l.ahead, l.aheadAt, l.rejoined = ahead, 0, l.standing.Until != 0
	if index, ok := l.log.find(l.ahead); ok && len(l.ahead) > 0 {
		l.aheadAt = l.log.entries[index-l.log.first].position
	}
	unknown := sharesNothing(l.log.Marks(), w)
	if unknown {
		l.host.Raise(max(w.Raise, registry.ModeVerify), UnknownHistory)
		l.standing, l.rejoined = Standing{}, false // it is the lease of other members
		l.withdraw()
	} else if w.Raise > registry.ModeNone {
		l.host.Raise(w.Raise, Gap)
	}
	if missed := w.Ledger.Missed(); len(missed) > 0 && w.Raise < registry.ModeHard {
		l.host.Withdraw(missed)
	}
	if w.Adopt != nil {
		l.log.forget(folded)
		l.adopt(*w.Adopt)
		l.log.Learn(w.Ledger...)
		l.again(registry.ModeNone)
	} else if w.Raise > registry.ModeNone {
		l.again(w.Raise)
	}
}

// adopt takes over the marks of records in whose place everything was invalidated.
func (l *Leaf) adopt(m Marks) {
	old := l.log
	withdraws := old.scope != 0 && old.scope != m.Scope || old.folded != 0 && old.folded != m.Folded
	if old.scope != m.Scope {
		l.log.reset(m)
		l.standing, l.rejoined = Standing{}, false // the new parent may be behind the one that granted it
	} else {
		l.log.folded, l.log.foldedHard = m.Folded, m.FoldedHard
		l.log.changes++
		l.log.adopt(m.List)
	}
	if withdraws {
		l.withdrawn, l.withdrawnAt = l.log.changes, 0
	}
	l.tidy()
}

func (l *Leaf) apply(now time.Duration, records []protocol.Record) {
	if len(records) == 0 {
		return
	}
	position := l.host.Apply(records)
	for _, r := range records {
		l.log.add(now, r, position)
		l.ahead.remove(r.ID)
	}
	l.log.trim(now)
	l.tidy()
}

// tidy folds old epochs, unless records may still have to be taken out of them.
func (l *Leaf) tidy() {
	if len(l.ahead) == 0 {
		l.log.fold()
	}
}

// excuse gives up the records that the parent lacks, because no majority has them. Otherwise
// one record of a member that has died would make all copies stale for ever.
func (l *Leaf) excuse() {
	l.host.Raise(registry.ModeVerify, UnknownHistory)
	l.withdraw()
}

// withdraw takes the records that the parent lacks out of the marks.
func (l *Leaf) withdraw() {
	l.log.forget(l.ahead)
	for id, records := range l.ahead {
		l.log.ledger.forget(id, records)
	}
	if l.withdrawn == 0 || l.aheadAt < l.withdrawnAt {
		l.withdrawnAt = l.aheadAt
	}
	l.withdrawn, l.ahead = l.log.changes, nil
	l.tidy()
	l.again(registry.ModeNone)
}

// MustSave reports whether copies are held back until the marks are on disk.
func (l *Leaf) MustSave() bool { return l.withdrawn != 0 }

// Saved notes that the marks are on disk as they were at a value of [Log.Changes]. The
// caller may write marks only when all that [Host] was told before is on disk.
func (l *Leaf) Saved(changes uint64) {
	if changes >= l.withdrawn {
		l.withdrawn = 0
	}
}
