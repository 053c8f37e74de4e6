package link

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/edgecache/edgecache/internal/base/retry"
)

// A parent cannot see the others that its leaves may dial. So now and then it sends some leaves to
// scout: each greets another parent, and stays there if that has clearly fewer leaves.
const (
	// One round sends this share of the leaves. It is less than "clearly fewer", so no herd overshoots.
	scoutShare = 16
	// scoutRest is how long a leaf is left alone after it has come, and after it has scouted.
	scoutRest = 30 * time.Second
	// After this many rounds in which no scout has moved, the pause between rounds doubles.
	roundsEach = 3
)

var scoutPauses = retry.Backoff{Min: sweepEvery * tickEvery, Max: time.Minute, Jitter: 0.2}

// A spreader decides who scouts when. Only Parent.watch uses it.
type spreader struct {
	due             time.Time
	fruitless       int        // rounds
	scouts          []*session // that may still move
	leaves, members int        // at the last sweep
}

// sweep begins a round if one is due. members is how many other members answer.
func (sp *spreader) sweep(leaves []*session, members int) {
	now := time.Now()
	gone := func(s *session) bool { return s.conn.ctx.Err() != nil }
	// Leaves that come in numbers have lost a parent, which will soon be back.
	hasNews := len(leaves) > sp.leaves+sp.leaves/8 || members > sp.members
	if hasNews || slices.ContainsFunc(sp.scouts, gone) {
		sp.due, sp.fruitless = now, 0
	}
	sp.leaves, sp.members = len(leaves), members
	rested := func(s *session) bool { return now.Sub(s.scouted) >= scoutRest }
	sp.scouts = slices.DeleteFunc(sp.scouts, func(s *session) bool { return gone(s) || rested(s) })
	if sp.leaves < 2 || now.Before(sp.due) {
		return
	}
	leaves = slices.DeleteFunc(leaves, func(s *session) bool { return !rested(s) })
	slices.SortFunc(leaves, func(a, b *session) int { return a.scouted.Compare(b.scouted) })
	for i, s := range leaves[:min(len(leaves), 1+sp.leaves/scoutShare)] {
		s.scouted, sp.scouts = now, append(sp.scouts, s)
		s.conn.Send(binary.AppendUvarint([]byte{kindScout}, uint64(sp.leaves-i))) // as if those before it had moved
	}
	if len(leaves) > 0 {
		sp.due = now.Add(scoutPauses.After(1 + sp.fruitless/roundsEach))
		sp.fruitless++
	}
}

// members returns how many other members answer.
func (p *Parent) members() (n int) {
	if p.setup.Above != nil {
		return 0
	}
	for _, m := range p.setup.Members.Peers() {
		if m.Connected {
			n++
		}
	}
	return n
}
