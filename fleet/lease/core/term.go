package core

import (
	"time"

	"github.com/edgecache/edgecache/gossip/protocol"
)

// The lease that members grant by default, and the limits of that setting.
const (
	DefaultLease = time.Duration(protocol.DefaultLease)
	LeastLease   = time.Duration(protocol.LeastLease)
	MostLease    = time.Duration(protocol.MostLease)
)

// raiseAfter is longer than a member's moment can be old while the member is synced.
const raiseAfter = 4 * time.Second

// A Term is one member's setting of the lease, over time.
//
// Members show each other two durations. Each grants the shortest offer of a majority,
// and waits for the longest hold of a majority. Two majorities share a member, whose
// hold covers every lease that may still run on its offer: the hold rises before the
// offer does, and falls a whole lease after it. When the members change, the majorities
// may share none, so the members inherit the holds.
type Term struct {
	setting time.Duration
	offer   time.Duration
	shownAt time.Duration // when the hold first covered a setting above the offer; 0: not yet
	old     time.Duration // an earlier offer or an inherited hold, on which leases may run until oldEnds
	oldEnds time.Duration
}

// NewTerm returns the term of a member that starts now. offer and hold are what
// [Term.Kept] last returned before the restart.
func NewTerm(now, setting, offer, hold time.Duration) *Term {
	return &Term{setting: setting, offer: offer, old: hold, oldEnds: now + hold}
}

// Set changes the setting. [Term.Kept] must be on disk before the next [Term.Show].
func (t *Term) Set(setting time.Duration) {
	if setting != t.setting {
		t.setting, t.shownAt = setting, 0
	}
}

// Cover makes the hold cover leases of this length that were granted until now.
func (t *Term) Cover(now, lease time.Duration) {
	t.old, t.oldEnds = max(t.old, lease), max(t.oldEnds, now+lease)
}

// Show returns what the member shows the others until the next call.
func (t *Term) Show(now time.Duration) (offer, hold time.Duration) {
	if now >= t.oldEnds {
		t.old = 0
	}
	switch {
	case t.setting < t.offer:
		t.Cover(now, t.offer)
		t.offer = t.setting
	case t.shownAt == 0:
		t.shownAt = now
	case now-t.shownAt >= raiseAfter:
		t.offer = t.setting
	}
	_, hold = t.Kept()
	return t.offer, hold
}

// Kept returns what the member must know after a restart.
func (t *Term) Kept() (offer, hold time.Duration) {
	return min(t.offer, t.setting), max(t.setting, t.offer, t.old)
}

// A Standing says until when a node is synced as far as leaves are concerned. Its
// times are on the node's own clock.
type Standing struct {
	Moment time.Duration // the node has every record that a majority had by then
	Until  time.Duration // 0: the node has no lease
	Lease  time.Duration // the members' setting
}

// Granted returns the standing of a member. It ends a little early, so that it has
// ended after one lease also on a clock that is slow.
func Granted(moment, lease time.Duration) Standing {
	return Standing{Moment: moment, Until: moment + lease - lease/driftShare, Lease: lease}
}
