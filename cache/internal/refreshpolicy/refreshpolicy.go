// Package refreshpolicy decides what a node fetches or watches while no client waits.
//
// A name in use is kept fresh. Any other name that the node keeps is a spare copy, which is
// there for an outage: a [Sweep] renews it now and then, and its first lookup confirms it.
// So the cost to a registry follows the clients' use, and not the registry's size.
//
// Where each name needs a watch of its own, one lookup is not yet use. A script that reads a
// hundred names would hold a hundred watches for an hour, which crowd out those that matter. So the
// first lookup leaves a spare copy, and the second one confirms that and begins the watch.
//
// The package has no clock, lock or goroutine. Times count from any fixed moment.
package refreshpolicy

import "time"

// A Role says what a node does for a name that no client uses.
type Role uint8

// On a leaf, no name is Pinned, because the parent pushes each change.
const (
	Unkept Role = iota // nothing
	Spare              // it keeps a copy for an outage
	Pinned             // it keeps the name fresh, because the operator has asked for that or it costs nothing
)

// A Use describes the lookups of a name.
type Use struct {
	Ago      time.Duration // since the last one
	Returned bool          // clients have come back for it, or could not wait for a confirmation if they did
	Regular  bool          // they have come back, and the name would otherwise rest between two polls
	Followed bool          // a client waits for its changes
}

// regularPause is the longest pause of a client that polls. Prometheus asks once a minute.
const regularPause = 2 * time.Minute

// Renewed reports whether the name is fetched again before a TTL ends.
func (u Use) Renewed(ttl time.Duration) bool {
	if u.Regular {
		ttl = max(ttl, regularPause)
	}
	return u.Followed || u.Ago <= ttl
}

// Recent reports whether any client has wanted the name lately.
func (u Use) Recent(idle time.Duration) bool { return u.Followed || u.Ago < idle }

// Watched reports whether the name is worth a watch of its own, which costs less than renewals.
func (u Use) Watched(idle time.Duration) bool { return u.Followed || u.Returned && u.Ago < idle }

// A Step is the next thing to do for a name.
type Step uint8

// Only Renew is paid from the budget of a sweep.
const (
	None      Step = iota
	Wait           // look again later
	Queue          // leave it to the sweep, which keeps out of the clients' way
	PeerFetch      // take the copy of another member, which asks no registry for that
	Fetch          // ask the owner, the parent or the registry now
	Renew          // fetch it when the budget allows
)

// An Entry describes what memory holds of a name when its TTL is about to end.
type Entry struct {
	Role      Role
	InUse     bool
	Unsettled bool // the registry has yet to confirm its last answer
	Doubted   bool // something other than its age speaks against it
	Watched   bool // a live watch confirms it
}

// Next returns None, Wait, Queue or Fetch.
func (e Entry) Next() Step {
	switch {
	case e.Unsettled:
		return Fetch
	case e.InUse, e.Role == Pinned:
	case e.Role == Spare && e.Doubted:
		return Queue
	default:
		return None
	}
	switch {
	case e.Watched:
		return Wait
	case e.InUse:
		return Fetch
	}
	return Queue
}
