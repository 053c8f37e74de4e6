package simulator

import "github.com/edgecache/edgecache/gossip/protocol"

// recovery is how long a member may take to be synced again after its sickness.
const recovery = 5 * protocol.Second

// onlySickness reports whether nothing in this run excuses a healthy member for
// being unsynced.
func (s *sim) onlySickness() bool {
	comeAndGo := s.Replacements || s.Rolling || s.Stops || s.Shuffles
	oneIsAway := s.Absences || comeAndGo || s.CutOff || s.Stranded+s.Rivals > 0
	return s.Faults&^(SickMembers|RegistryCuts|PeerCopies|Versions) == 0 && s.Nodes >= 3 && !oneIsAway
}

// sicken harms the links of one member, to all others or only to some.
func (s *sim) sicken(n *node, length protocol.Time) bool {
	if s.sick != nil {
		return false
	}
	if s.onlySickness() && s.chance(30) {
		length += 35 * protocol.Second // longer than any timeout of the protocol
	}
	kind, share := s.rng.IntN(4), []float64{50, 100}[s.rng.IntN(2)]
	s.trace("%s is sick, kind %d, with %.0f %% of the others", n.name, kind, share)
	s.sick, s.sickAt = n, s.now
	for _, o := range s.nodes {
		if o == n || !s.chance(share) {
			continue
		}
		switch out, in := s.link(n, o), s.link(o, n); kind {
		case 0:
			out.noTCP, in.noTCP = true, true
		case 1:
			out.narrow, in.narrow = true, true
		case 2:
			in.noTCP = true
		case 3:
			out.noTCP = true
		}
	}
	s.after(length, func() { s.cure(n) })
	return true
}

func (s *sim) cure(n *node) {
	s.trace("%s is cured", n.name)
	for _, o := range s.nodes {
		for _, ends := range [][2]*node{{n, o}, {o, n}} {
			l := s.link(ends[0], ends[1])
			l.noTCP, l.narrow = false, false
			s.healed(ends[0], ends[1])
		}
	}
	s.after(recovery, func() { s.sick = nil })
}

// isLarge reports whether a frame is too large for a narrow link. States pass,
// so the member shows records that it cannot send.
func (s *sim) isLarge(f protocol.Frame) bool {
	switch f.(type) {
	case protocol.Records:
		return s.chance(50)
	case protocol.Pulled:
		return true
	}
	return false
}

// checkHealthy checks that one sick member costs only itself: all others stay
// synced.
func (s *sim) checkHealthy() {
	if !s.onlySickness() {
		return
	}
	for _, n := range s.nodes {
		if n != s.sick && n.synced <= n.clock() {
			s.violated("%s is healthy and has a majority, but is not synced", n.name)
			return
		}
	}
}

// breakAfterHint carries out the breaks that take a hint too seriously.
func (n *node) breakAfterHint(id protocol.RecordID) {
	s := n.s
	if s.Break != BreakHintUnsyncs && s.Break != BreakHintRaises {
		return
	}
	s.after(2*protocol.Second, func() {
		switch {
		case !n.up || n.core.Has(id):
		case s.Break == BreakHintUnsyncs:
			n.synced = 0
		default:
			n.raise(protocol.Raise{Mode: protocol.ModeVerify})
		}
	})
}
