package simulator

import (
	"maps"
	"slices"
	"time"

	"github.com/edgecache/edgecache/fleet/lease/core"
	"github.com/edgecache/edgecache/registry"
)

// startFaults begins the changes in the registry, and all that goes wrong. A large fleet
// has as many faults for each leaf and site as a small one.
func (s *sim) startFaults() {
	perLeaf := time.Duration(len(s.leaves))
	s.every(time.Second/2, s.change)
	s.every(time.Minute, s.burst)
	s.every(15*time.Second, s.partMembers)
	s.every(15*time.Second, s.killMember)
	if s.Seed%2 == 1 {
		s.every(8*time.Second, s.changeLease)
	}
	if s.Seed%4 >= 2 {
		s.after(s.upto(s.For*3/4), s.loseMembers)
	}
	s.every(40*time.Second/time.Duration(s.Sites), s.cutSite)
	s.every(90*time.Second/time.Duration(s.Sites), s.restartSite)
	s.every(240*time.Second/perLeaf, s.onLeaf(s.switchOff))
	s.every(40*time.Second/perLeaf, s.onLeaf(s.disturb))
	s.every(60*time.Second/perLeaf, s.onLeaf(s.killLeaf))
	s.every(90*time.Second/perLeaf, s.onLeaf(s.sleep))
	s.every(5*time.Second/perLeaf, s.onLeaf(func(l *leaf) {
		if l.conn != nil && l.conn.atParent {
			l.conn.parent.sendCopy(l.conn, s.rand.IntN(names))
		}
	}))
}

func (s *sim) anyMember() *member { return s.members[s.rand.IntN(len(s.members))] }

func (s *sim) onLeaf(run func(*leaf)) func() {
	return func() {
		if l := s.leaves[s.rand.IntN(len(s.leaves)-len(s.ring))]; l.up {
			run(l)
		}
	}
}

// change changes a name in the registry, and tells a member or a leaf. The first names
// change often, and the last ones so seldom that an entry can outlast a lease.
func (s *sim) change() {
	name := s.rand.IntN(1 + s.rand.IntN(names))
	s.truth.versions[name]++
	inv := invalidation(name, s.truth.versions[name], registry.Mode(1+s.rand.IntN(3)))
	if neverHard(name) {
		inv.Mode = min(inv.Mode, registry.ModeVerify)
	}
	if s.oneIn(3) {
		s.onLeaf(func(l *leaf) {
			s.Requests++
			s.truth.requested[version{name, int(inv.At)}] = l
			l.issue(inv, nil)
		})()
	} else if m := s.anyMember(); m.up {
		m.issue(inv, nil)
	}
}

// burst makes more invalidations of one name at once than a log keeps, while a link
// stalls.
func (s *sim) burst() {
	if m := s.anyMember(); m.up {
		if len(m.conns) > 0 {
			s.stall(m.conns[0])
		}
		for range 60 {
			s.truth.versions[0]++
			m.issue(invalidation(0, s.truth.versions[0], registry.ModeSoft), nil)
		}
	}
}

func (s *sim) partMembers() {
	m, till := s.anyMember(), s.now+s.upto(25*time.Second)
	if m.cutTill[s.rand.IntN(3)] = till; s.oneIn(2) {
		m.cutTill = [3]time.Duration{till, till, till}
	}
}

func (s *sim) killMember() {
	if m := s.anyMember(); m.up {
		m.halt()
		s.after(s.upto(10*time.Second), m.start)
	}
}

// loseMembers cuts a site off, and soon replaces all members by ones with empty disks, or with
// backups from the time of the cut. A restore takes a lease, or else nothing need show it.
func (s *sim) loseMembers() {
	var backups [3][]*record
	down := s.upto(5 * time.Second)
	if s.oneIn(2) {
		down += 30 * time.Second
		for i, m := range s.members {
			backups[i] = slices.Clone(m.journal)
		}
	}
	s.cutSite()
	s.after(s.upto(10*time.Second), func() {
		s.Rebuilds++
		s.truth.dueHard, s.rebuiltAt = [names]int{}, s.now+down
		for i, m := range s.members {
			m.halt()
			for _, r := range m.journal[len(backups[i]):] {
				r.has[i] = false
			}
			m.journal, m.cache = backups[i], cache{}
			s.after(down, m.start)
		}
	})
}

// restartSite restarts both parents of a site with their disks.
func (s *sim) restartSite() {
	for _, l := range s.leaves[s.rand.IntN(s.Sites)*s.PerSite:][:2] {
		if l.up {
			l.stop()
			s.after(s.upto(5*time.Second), l.start)
		}
	}
}

// switchOff keeps a leaf away for longer than its parents keep records.
func (s *sim) switchOff(l *leaf) {
	l.stop()
	s.after(limits.Keep+s.upto(20*time.Second), l.start)
}

// changeLease reloads one member, or all.
func (s *sim) changeLease() {
	lease := []time.Duration{core.LeastLease, core.DefaultLease, 30 * time.Second}[s.rand.IntN(3)]
	if s.anyMember().set(lease); s.oneIn(2) {
		for _, m := range s.members {
			m.set(lease)
		}
	}
}

func (s *sim) cutSite() {
	site := s.rand.IntN(s.Sites)
	s.cutTill[site] = s.now + s.upto(40*time.Second)
	for _, l := range s.leaves[site*s.PerSite:][:2] {
		if l.conn != nil {
			l.conn.cut()
		}
	}
}

// disturb breaks or stalls a leaf's link, or changes its token.
func (s *sim) disturb(l *leaf) {
	switch c := l.conn; {
	case c == nil:
	case s.oneIn(4):
		s.stall(c)
	case s.oneIn(4):
		l.limited = !l.limited && s.oneIn(2)
		fallthrough
	default:
		c.cut()
	}
}

func (s *sim) stall(c *conn) { c.down.last = max(c.down.last, s.now+s.upto(30*time.Second)) }

// killLeaf restarts a leaf with its disk, an empty one, or a copy of another leaf's.
func (s *sim) killLeaf(l *leaf) {
	s.Restarts++
	l.stop()
	if s.oneIn(3) {
		s.truth.loseDisk(l)
		l.cache, l.disk = cache{}, disk{outbox: map[uint64]*registry.Invalidation{}}
		if other := s.leaves[s.rand.IntN(len(s.leaves))]; s.oneIn(2) {
			l.cache, l.disk, l.rate, l.offset = other.cache, other.disk, other.rate, other.offset
			l.disk.outbox = maps.Clone(l.disk.outbox)
		}
	}
	s.after(s.upto(time.Second<<s.rand.IntN(6)), l.start)
}

func (s *sim) sleep(l *leaf) {
	l.stop()
	d := s.upto(30 * time.Second)
	s.after(d, func() {
		if s.Fault == NoSleep {
			l.offset -= d
		}
		l.wake()
	})
}

// closeRing makes two leaves each other's only parent.
func (s *sim) closeRing() {
	for i, l := range s.ring {
		if l.parents = []*node{&s.ring[1-i].node}; l.conn != nil {
			l.conn.cut()
		}
	}
	s.truth.ringSince = s.now
}
