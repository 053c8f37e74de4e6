package simulator

import (
	"fmt"
	"time"

	"github.com/edgecache/edgecache/fleet/lease/core"
	"github.com/edgecache/edgecache/gossip/protocol"
	"github.com/edgecache/edgecache/registry"
)

// reachWindow is how long a member is synced after its moment.
const reachWindow = 3800 * time.Millisecond

type member struct {
	node
	index       int
	epoch, seq  uint64
	journal     []*record // in the order in which it applied them
	setting     time.Duration
	term        *core.Term
	offer, hold time.Duration // on disk
	shows       terms
	others      [3]reached
	cutTill     [3]time.Duration // until when it cannot talk to each member
	waits       []fleetWait
}

type terms struct{ offer, hold time.Duration }

// reached says what a member knows of another.
type reached struct {
	terms
	at   time.Duration // it has all that the other had then
	read int           // of the other's journal
}

type record struct {
	protocol.Record
	inv      *registry.Invalidation
	origin   *member
	life     int
	has      [3]bool
	majority bool
	done     func()
}

type fleetWait struct {
	since time.Duration
	inv   *registry.Invalidation
}

func (s *sim) startMembers() {
	for i := range s.members {
		m := &member{index: i}
		m.node = s.newNode(fmt.Sprint("member ", i), m)
		s.members[i] = m
		m.set(core.DefaultLease)
		m.offer, m.hold = m.setting, m.setting
	}
	for _, m := range s.members {
		m.start()
	}
}

func (m *member) set(lease time.Duration) {
	m.setting, m.truth.longest = lease, max(m.truth.longest, lease)
	if m.up {
		m.term.Set(lease)
		m.show()
	}
}

func (m *member) start() {
	if m.up || m.now < m.rebuiltAt {
		return
	}
	m.MemberStarts++
	m.up, m.epoch, m.seq, m.waits, m.others = true, m.rand.Uint64(), 0, nil, [3]reached{}
	m.term, m.parent = core.NewTerm(m.clock(), m.setting, m.offer, m.hold), core.NewParent(limits)
	var kept []protocol.Record
	for _, r := range m.journal {
		kept = append(kept, r.Record)
	}
	m.parent.Begin(m.clock(), nil, kept)
	m.show()
	m.issue(&registry.Invalidation{Mode: registry.ModeSoft}, nil) // as the change of a member does
	m.round()
}

func (m *member) show() {
	m.shows.offer, m.shows.hold = m.term.Show(m.clock())
	if m.Fault == ShortHold {
		m.shows = terms{m.setting, m.setting}
	}
	m.offer, m.hold = m.term.Kept()
}

func (m *member) talksTo(o *member) bool {
	return o != m && m.up && o.up && m.now > m.cutTill[o.index] && m.now > o.cutTill[m.index]
}

// round asks the other members what they have.
func (m *member) round() {
	m.show()
	asked := m.clock()
	for _, o := range m.members {
		if !m.talksTo(o) {
			continue
		}
		journal, shows := o.journal, o.shows
		m.later(m.upto(50*time.Millisecond), func() {
			known := &m.others[o.index]
			m.log(journal[min(known.read, len(journal)):]...)
			*known = reached{shows, asked, len(journal)}
			m.stand()
		})
	}
	m.later(time.Second, m.round)
}

func (m *member) moment() time.Duration { return max(m.others[0].at, m.others[1].at, m.others[2].at) }

func (m *member) synced() bool { return m.moment() > 0 && m.clock() < m.moment()+reachWindow }

// stand grants the shortest offer of the members that answer, and lets callers wait for
// the longest hold.
func (m *member) stand() {
	t := m.shows
	for _, o := range m.others {
		if o.at > 0 && m.clock() < o.at+reachWindow && m.Fault != OwnLease {
			t = terms{min(t.offer, o.offer), max(t.hold, o.hold)}
		}
	}
	m.parent.Stand(core.Granted(m.moment(), t.offer))
	for len(m.waits) > 0 && m.waits[0].since <= m.moment() {
		w := m.waits[0]
		m.waits = m.waits[1:]
		m.later(max(w.since+t.hold-m.clock(), 0), func() { m.Waits++; m.truth.fallDue(w.inv) })
	}
}

func (m *member) fetch(name int) {
	m.entries[name] = entry{held: true, version: m.truth.versions[name], confirmed: m.now, born: m.clock(), asOf: m.position}
}

func (m *member) issue(inv *registry.Invalidation, done func()) {
	m.seq++
	m.Records++
	inv.Origin, inv.Epoch, inv.Seq = uint64(m.index+1), m.epoch, m.seq
	r := &record{Record: recordOf(inv), inv: inv, origin: m, life: m.life, done: done}
	m.log(r)
	for _, o := range m.members {
		if m.talksTo(o) && !m.oneIn(10) { // a lost record leaves a hole until the next round
			o.later(m.upto(20*time.Millisecond), func() { o.log(r) })
		}
	}
}

func (m *member) log(records ...*record) {
	for _, r := range records {
		if r.has[m.index] {
			continue
		}
		r.has[m.index], m.journal = true, append(m.journal, r)
		m.apply(r.inv)
		m.parent.Add(m.clock(), []protocol.Record{r.Record})
		if m != r.origin && !r.majority {
			r.majority = true
			m.confirmed(r)
		}
	}
	m.flush()
}

// confirmed begins what follows once a majority has a record.
func (s *sim) confirmed(r *record) {
	if len(r.inv.Selectors) == 0 {
		return
	}
	s.truth.confirm(r)
	rebuilds := s.Rebuilds
	s.after(s.truth.longest, func() {
		inv := *r.inv
		if s.Rebuilds != rebuilds {
			inv.Mode = registry.ModeVerify // no node may know any more that it was hard
		}
		s.truth.fallDue(&inv)
	})
	s.pollRoll(&rollWait{record: r, until: s.now + s.truth.longest})
	if m := r.origin; m.life == r.life {
		m.waits = append(m.waits, fleetWait{m.clock(), r.inv})
		if r.done != nil {
			m.later(time.Millisecond, r.done)
		}
	}
}
